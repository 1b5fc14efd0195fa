import { type BigIntStats, closeSync, constants, openSync, readSync } from 'node:fs';
import { constants as system } from 'node:os';
import { dirname, resolve } from 'node:path';
import { attempt } from '@quorate/base';
import { hasSize, nonBlockingFlags, writeFileInBackground, writeSome } from './descriptor.ts';
import {
  close,
  type FileCalls,
  fstat,
  makeFolder,
  open,
  orUndefined,
  runInBackground,
  runNow,
  stat,
} from './file-calls.ts';
import type { BackgroundTarget } from './line-queue.ts';

const flags = nonBlockingFlags | constants.O_APPEND | constants.O_CREAT;

function byteAt(path: string, position: number): string {
  const [descriptor, byte] = [openSync(path, 'r'), Buffer.alloc(1)];
  try {
    return byte.toString('latin1', 0, readSync(descriptor, byte, 0, 1, position));
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Appends to the file at a path. If someone moves, deletes or replaces the file, the next write opens the path again.
 * The path may also lead to a named pipe or a device.
 */
export class LogFile implements BackgroundTarget {
  readonly beginsInLine: boolean;
  protected readonly path: string;
  private readonly mode: number;
  /** It is undefined for a named pipe without a reader. Each preparation updates the `stats`. */
  private opened: { readonly descriptor: number; stats: BigIntStats } | undefined;

  /**
   * @param makesFolder creates a missing folder at the start
   * @throws the error of the file system, unless the disk is only full
   */
  constructor(path: string, mode: number, makesFolder = false) {
    this.path = resolve(path);
    this.mode = mode;
    try {
      if (makesFolder) runNow(makeFolder(dirname(path)));
      runNow(this.open(path));
    } catch (error) {
      const { code, errno } = error as NodeJS.ErrnoException;
      // Node.js has no code for an exceeded quota.
      if (code !== 'ENOSPC' && errno !== -system.errno.EDQUOT) throw error;
    }
    // The member may lack the permission to read the file.
    this.beginsInLine = this.sizeBytes > 0 && attempt(() => byteAt(path, this.sizeBytes - 1) !== '\n') === true;
  }

  get isFile(): boolean {
    return this.opened?.stats.isFile() === true;
  }

  write(bytes: Uint8Array, isPrepared = false): number {
    if (!isPrepared) runNow(this.openFor(bytes.length));
    return this.opened === undefined ? 0 : writeSome(this.opened.descriptor, bytes);
  }

  prepare(byteCount: number): Promise<void> {
    return runInBackground(this.openFor(byteCount));
  }

  async writeInBackground(bytes: Uint8Array): Promise<number> {
    return this.opened === undefined ? 0 : writeFileInBackground(this.opened.descriptor, bytes);
  }

  isUnchanged(): boolean {
    return this.opened !== undefined && hasSize(this.opened.descriptor, this.sizeBytes);
  }

  close(): Promise<void> {
    return runInBackground(this.release());
  }

  /** The size of the file at the last preparation. It is 0 for a pipe or a device. */
  protected get sizeBytes(): number {
    return this.isFile ? Number(this.opened?.stats.size) : 0;
  }

  /** Opens the file that gets the next write, unless that file is open. */
  protected *openFor(_byteCount: number): FileCalls<void> {
    const { opened, path } = this;
    if (opened !== undefined) {
      const found = yield* orUndefined(stat(path));
      const isAtPath = found?.ino === opened.stats.ino && found.dev === opened.stats.dev;
      // A network file system reports a deleted file as an error.
      const stats = isAtPath ? found : yield* orUndefined(fstat(opened.descriptor));
      if (stats !== undefined && (isAtPath || stats.nlink > 0)) {
        opened.stats = stats;
        // If this fails, the moved file still takes the lines. Its folder is not created again, because the operator
        // may be about to put another folder there.
        if (!isAtPath) yield* orUndefined(this.open(path));
        return;
      }
    }
    // A deleted file takes space on the disk for as long as it is open.
    yield* this.release();
    yield* makeFolder(dirname(path));
    yield* this.open(path);
  }

  /** Closes the current file. The next write opens the path again, and creates a missing folder. */
  protected *release(): FileCalls<void> {
    const { opened } = this;
    this.opened = undefined;
    // The system frees the descriptor even if the call fails.
    if (opened !== undefined) yield* orUndefined(close(opened.descriptor));
  }

  private *open(path: string): FileCalls<void> {
    try {
      const descriptor = yield* open(path, flags, this.mode);
      yield* this.release();
      this.opened = { descriptor, stats: yield* fstat(descriptor) };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENXIO' || !(yield* orUndefined(stat(path)))?.isFIFO()) throw error;
    }
  }
}
