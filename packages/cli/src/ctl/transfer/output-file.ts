import { closeSync, openSync, renameSync, rmSync } from 'node:fs';
import { lstat, open, realpath } from 'node:fs/promises';
import { ExitError, exitCodes } from '../../command-line/command.ts';

/** These links stand for a file that the shell has opened. */
const descriptorPath = /^\/(dev\/(stdout$|stderr$|fd\/)|proc\/)/;

/** Creates the partial file. Another export may be writing one with the same name. */
function createPart(path: string): string {
  for (let number = 0; ; number++) {
    const partPath = `${path}.part${number || ''}`;
    try {
      closeSync(openSync(partPath, 'wx', 0o600));
      return partPath;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
  }
}

/**
 * Writes a file that only its owner can read. It replaces an earlier file only when it is complete, so that a failed
 * backup leaves the last one. Devices and pipes are written directly.
 */
export class OutputFile {
  private readonly name: string;
  /**
   * Is set exactly while the partial file exists. The file is created and renamed synchronously, because a signal can
   * arrive at any `await`.
   */
  private partPath: string | undefined;

  constructor(name: string) {
    this.name = name;
  }

  /** @param allowsEmpty permits an empty file to replace one with content */
  async write(texts: AsyncIterable<string>, allowsEmpty: boolean): Promise<void> {
    const { name } = this;
    const path = descriptorPath.test(name) ? name : await realpath(name).catch(() => name);
    const existing = await lstat(path).catch(() => undefined);
    if (existing === undefined || existing.isFile()) {
      this.partPath = createPart(path);
    }
    const file = await (this.partPath === undefined ? open(path, 'w', 0o600) : open(this.partPath, 'r+'));
    try {
      for await (const text of texts) await file.writeFile(text);
      if (this.partPath === undefined) return;
      if (!allowsEmpty && (existing?.size ?? 0) > 0 && (await file.stat()).size === 0)
        throw new ExitError(exitCodes.failure, `no key has this prefix, so ${name} is kept; --allow-empty replaces it`);
      await file.sync();
      renameSync(this.partPath, path);
      this.partPath = undefined;
    } finally {
      await file.close();
      this.discard();
    }
  }

  /** Removes the partial file. Returns false if there is none. */
  discard(): boolean {
    if (this.partPath === undefined) return false;
    rmSync(this.partPath, { force: true });
    this.partPath = undefined;
    return true;
  }
}
