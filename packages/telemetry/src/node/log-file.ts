import { type BigIntStats, closeSync, constants, fstatSync, mkdirSync, openSync, statSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { constants as system } from 'node:os';
import { dirname, resolve } from 'node:path';
import { attempt } from '@quorate/base';
import { nonBlockingFlags, writeFileInBackground, writeSome } from './descriptor.ts';
import type { BackgroundTarget } from './line-queue.ts';

const flags = nonBlockingFlags | constants.O_APPEND | constants.O_CREAT;
const exact = { bigint: true } as const;

/**
 * Appends to the file at a path. If someone moves, deletes or replaces the file, the next write opens the path again.
 * The path may also lead to a named pipe or a device.
 */
export class LogFile implements BackgroundTarget {
  readonly path: string;
  private readonly mode: number;
  private opened: { readonly descriptor: number; readonly stats: BigIntStats } | undefined;
  private isInBackground = false;
  private isClosed = false;

  /**
   * @param makesFolder creates a missing folder at the start
   * @throws the error of the file system, unless the disk is only full
   */
  constructor(path: string, mode: number, makesFolder = false) {
    this.path = resolve(path);
    this.mode = mode;
    try {
      if (makesFolder) makeFolderOf(path);
      this.open(path);
    } catch (error) {
      const { code, errno } = error as NodeJS.ErrnoException;
      // Node.js 20 has no code for an exceeded quota.
      if (code !== 'ENOSPC' && errno !== -system.errno.EDQUOT) throw error;
    }
  }

  get isFile(): boolean {
    return this.opened?.stats.isFile() === true;
  }

  write(bytes: Uint8Array): number {
    const descriptor = this.follow(statOf(this.path));
    return descriptor === undefined ? 0 : writeSome(descriptor, bytes);
  }

  async prepare(): Promise<void> {
    this.follow(await stat(this.path, exact).catch(() => undefined));
  }

  async writeInBackground(bytes: Uint8Array): Promise<number> {
    if (this.opened === undefined) return 0;
    this.isInBackground = true;
    try {
      return await writeFileInBackground(this.opened.descriptor, bytes);
    } finally {
      this.isInBackground = false;
      if (this.isClosed) this.release();
    }
  }

  /** Returns the size of the file that gets the next write. It is 0 for a pipe or a device. */
  sizeBytes(): number {
    const descriptor = this.follow(statOf(this.path));
    return descriptor === undefined || !this.isFile ? 0 : fstatSync(descriptor).size;
  }

  /** Closes the current file. The next write opens the path again, and creates a missing folder. */
  release(): void {
    const { opened } = this;
    this.opened = undefined;
    try {
      if (opened !== undefined) closeSync(opened.descriptor);
    } catch {
      // The system has freed the descriptor even so.
    }
  }

  close(): void {
    this.isClosed = true;
    // Another file could get the number of the descriptor before the other thread has used it.
    if (!this.isInBackground) this.release();
  }

  /**
   * Returns the descriptor for the next write, or undefined for a named pipe without a reader.
   * @param found describes the file that is at the path now
   */
  private follow(found: BigIntStats | undefined): number | undefined {
    const { opened } = this;
    if (this.isClosed) return undefined;
    if (opened !== undefined && found?.ino === opened.stats.ino && found.dev === opened.stats.dev)
      return opened.descriptor;
    if (opened !== undefined && isLinked(opened.descriptor)) {
      try {
        this.open(this.path);
      } catch {
        // The moved file still takes the lines. Its folder is not created again, because the operator may be about to
        // put another folder there.
      }
    } else {
      // A deleted file takes space on the disk for as long as it is open.
      this.release();
      makeFolderOf(this.path);
      this.open(this.path);
    }
    return this.opened?.descriptor;
  }

  private open(path: string): void {
    try {
      const descriptor = openSync(path, flags, this.mode);
      this.release();
      this.opened = { descriptor, stats: fstatSync(descriptor, exact) };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENXIO' || !statOf(path)?.isFIFO()) throw error;
    }
  }
}

function makeFolderOf(path: string): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o755 });
}

/** Returns undefined if the path cannot be reached, for any reason. */
function statOf(path: string): BigIntStats | undefined {
  return attempt(() => statSync(path, exact));
}

/** Returns whether an open file still has a name. */
function isLinked(descriptor: number): boolean {
  // A network file system reports a deleted file as an error.
  return attempt(() => fstatSync(descriptor).nlink > 0) ?? false;
}
