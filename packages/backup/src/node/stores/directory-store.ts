import { randomBytes } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import type { Stats } from 'node:fs';
import fs from 'node:fs/promises';
import path from 'node:path';
import { CodedError, type Disk, type DiskFile, hasCode, type Logger, messageOf } from '@quorate/base';
import type { BackupStore, StoredFile, StoreErrorCode } from '../../backup-store.ts';
import { chunksOf } from './chunks-of.ts';
import { closedError } from './store-error.ts';

/** The random part keeps two jobs that write the same name apart. */
const unfinishedSuffix = /\.[0-9a-f]{16}\.unfinished$/;
/** A file that has not grown for this long belongs to no running write. */
const unfinishedAgeMs = 3_600_000;
const readChunkBytes = 256 * 1024;
/** Another job may remove an empty folder between its creation and the creation of a file in it. */
const createAttemptsMax = 10;
/** A plain retry does not help against these codes. */
const targetCodes = ['EACCES', 'EPERM', 'ENOTDIR', 'ELOOP', 'ENAMETOOLONG'];

/** Keeps a backup in a directory, which other jobs may use at the same time. */
export class DirectoryStore implements BackupStore {
  readonly location: string;
  private readonly disk: Disk;
  private readonly logger: Logger;
  private readonly closing = new AbortController();
  private readonly runningWrites = new Set<string>();

  constructor(deps: { readonly disk: Disk; readonly logger: Logger }, options: { readonly directory: string }) {
    this.disk = deps.disk;
    this.logger = deps.logger;
    this.location = path.resolve(options.directory);
    setMaxListeners(0, this.closing.signal);
  }

  list(folder: string): Promise<{ files: StoredFile[]; folders: string[] }> {
    return this.step('list', folder, async () => {
      const files: StoredFile[] = [];
      const folders: string[] = [];
      for (const { name, stats } of await this.entriesOf(folder)) {
        if (stats.isDirectory()) folders.push(path.posix.basename(name));
        else if (stats.isFile() && !unfinishedSuffix.test(name)) files.push({ name, bytes: stats.size });
      }
      return { files, folders };
    });
  }

  async *read(name: string): AsyncGenerator<Uint8Array> {
    const file = await this.step('read', name, () => this.disk.open(this.pathOf(name)));
    try {
      const bytes = await this.step('read', name, async () => file.size());
      for (let position = 0; position < bytes; position += readChunkBytes) {
        const chunk = new Uint8Array(Math.min(readChunkBytes, bytes - position));
        await this.step('read', name, async () => {
          if ((await file.read(chunk, position)) < chunk.length) throw new Error('the file has become shorter');
        });
        yield chunk;
      }
    } finally {
      await file.close().catch(() => {});
    }
  }

  async write(name: string, content: Uint8Array | AsyncIterable<Uint8Array>): Promise<void> {
    const temporary = this.pathOf(`${name}.${randomBytes(8).toString('hex')}.unfinished`);
    const step = <T>(run: () => Promise<T>): Promise<T> => this.step('write', name, run);
    let opened: DiskFile | undefined;
    this.runningWrites.add(temporary);
    try {
      const file = await step(() => this.createFile(temporary));
      opened = file;
      let position = 0;
      for await (const chunk of chunksOf(content, this.closing.signal)) {
        await step(() => file.write([chunk], position));
        position += chunk.length;
      }
      await step(() => file.sync());
      await step(() => file.close());
      await step(() => this.disk.rename(temporary, this.pathOf(name)));
    } catch (error) {
      await opened?.close().catch(() => {});
      await this.disk.remove(temporary).catch(() => {});
      await this.removeEmptyFolders([name]);
      throw error;
    } finally {
      this.runningWrites.delete(temporary);
    }
    // Another write may have created one of the folders without having synced its parent yet.
    for (const folder of [...foldersAbove(name), '']) await step(() => this.disk.syncDirectory(this.pathOf(folder)));
  }

  async remove(names: readonly string[]): Promise<void> {
    this.closing.signal.throwIfAborted();
    for (const name of names) await this.step('remove', name, () => unlessMissing(this.disk.remove(this.pathOf(name))));
    await this.removeEmptyFolders(names);
  }

  async removeUnfinished(isOurs: (name: string) => boolean): Promise<void> {
    const folders = [''];
    for (const folder of folders) {
      const entries = await this.step('list', folder, () => this.entriesOf(folder, fs.lstat)).catch((error) => {
        // The target may hold the folders of other users.
        if (folder === '' || !hasCode(error, 'backup/target')) throw error;
        this.logger.debug('skipped a folder in the search for unfinished files', { error: messageOf(error) });
        return [];
      });
      for (const { name, stats } of entries) {
        if (stats.isDirectory()) folders.push(name);
        else if (this.isAbandoned(name, stats) && isOurs(name.replace(unfinishedSuffix, ''))) await this.remove([name]);
      }
    }
  }

  close(): void {
    this.closing.abort(closedError(this.location));
  }

  private isAbandoned(name: string, stats: Stats): boolean {
    const isOld = Date.now() - stats.mtimeMs > unfinishedAgeMs;
    return unfinishedSuffix.test(name) && isOld && !this.runningWrites.has(this.pathOf(name));
  }

  private pathOf(name: string): string {
    return path.join(this.location, name);
  }

  private async entriesOf(
    folder: string,
    stat: (file: string) => Promise<Stats> = fs.stat,
  ): Promise<{ name: string; stats: Stats }[]> {
    const entries = [];
    for (const entry of (await unlessMissing(this.disk.list(this.pathOf(folder)))) ?? []) {
      this.closing.signal.throwIfAborted();
      const name = path.posix.join(folder, entry);
      const stats = await unlessMissing(stat(this.pathOf(name)));
      if (stats !== undefined) entries.push({ name, stats });
    }
    return entries;
  }

  private async createFile(file: string): Promise<DiskFile> {
    for (let attempt = 1; ; attempt++) {
      try {
        if (attempt > 1) await this.createFolder(path.dirname(file));
        return await this.disk.open(file, { write: true, create: true, exclusive: true, mode: 0o600 });
      } catch (error) {
        if (systemCodeOf(error) !== 'ENOENT' || attempt === createAttemptsMax) throw error;
      }
    }
  }

  private async createFolder(folder: string): Promise<void> {
    const parent = path.dirname(folder);
    if (parent !== folder && !(await this.disk.exists(parent))) await this.createFolder(parent);
    await this.disk.makeDirectory(folder, 0o700);
    await this.disk.syncDirectory(parent);
  }

  private async removeEmptyFolders(names: readonly string[]): Promise<void> {
    const deepestFirst = [...new Set(names.flatMap(foldersAbove))].sort((a, b) => b.length - a.length);
    // The call fails for a folder that is not empty, which is the only check without a race.
    for (const folder of deepestFirst) await fs.rmdir(this.pathOf(folder)).catch(() => {});
  }

  /** Runs one access to the disk, and converts its failure into an error of the contract. */
  private async step<T>(action: string, name: string, run: () => Promise<T>): Promise<T> {
    this.closing.signal.throwIfAborted();
    try {
      return await run();
    } catch (error) {
      const systemCode = systemCodeOf(error);
      let code: StoreErrorCode = targetCodes.includes(systemCode) ? 'backup/target' : 'backup/store';
      if (action === 'read' && systemCode === 'ENOENT') code = 'backup/not-found';
      throw new CodedError(code, `cannot ${action} ${this.pathOf(name)}: ${messageOf(error)}`, { cause: error });
    }
  }
}

/** Returns `a/b` and `a` for `a/b/c`. */
function foldersAbove(name: string): string[] {
  const slash = name.lastIndexOf('/');
  return slash <= 0 ? [] : [name.slice(0, slash), ...foldersAbove(name.slice(0, slash))];
}

function systemCodeOf(error: unknown): string {
  const original = error instanceof CodedError ? error.cause : error;
  return (original as NodeJS.ErrnoException | undefined)?.code ?? '';
}

function unlessMissing<T>(promise: Promise<T>): Promise<T | undefined> {
  return promise.catch((error: unknown) => {
    if (systemCodeOf(error) !== 'ENOENT') throw error;
    return undefined;
  });
}
