import { lstat, open, realpath, rename, rm } from 'node:fs/promises';

/** These links stand for a file that the shell has opened. */
const descriptorPath = /^\/(dev\/(stdout$|stderr$|fd\/)|proc\/)/;

/**
 * Writes a file that only its owner can read. It replaces an earlier file only when it is complete, so that a failed backup leaves the last one.
 * Devices and pipes are written directly.
 */
export async function writeOutputFile(name: string, texts: AsyncIterable<string>): Promise<void> {
  const path = descriptorPath.test(name) ? name : await realpath(name).catch(() => name);
  const existing = await lstat(path).catch(() => undefined);
  const isDirect = existing !== undefined && !existing.isFile();
  const written = isDirect ? path : `${path}.part`;
  const file = await open(written, 'w', 0o600);
  try {
    for await (const text of texts) await file.writeFile(text);
    if (isDirect) return;
    await file.sync();
    await rename(written, path);
  } finally {
    await file.close();
    if (!isDirect) await rm(written, { force: true });
  }
}
