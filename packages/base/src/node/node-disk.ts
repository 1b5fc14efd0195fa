import fs from 'node:fs';
import fsPromises from 'node:fs/promises';
import path from 'node:path';
import {
  type Disk,
  type DiskFile,
  hasCode,
  type LockScope,
  lacksSpace,
  type OpenOptions,
  type VolumeSpace,
} from '@quorate/base';
import {
  acquireLock,
  isLockedElsewhere,
  type LockTarget,
  type NodeLock,
  type NodeLockOptions,
} from '@quorate/file-lock';
import { descriptorsOf } from './descriptors-of.ts';
import { DirectReader } from './direct-reader.ts';
import { diskError, syncError } from './node-disk-error.ts';

export type NodeDiskOptions = Partial<NodeLockOptions> & {
  /** Disables all syncs: a crash of the machine may lose acknowledged data. */
  readonly unsafeNoSync?: boolean;
  /** New files and directories get this owner, if the process may give them away. */
  readonly owner?: { readonly uid: number; readonly gid: number } | undefined;
};

/** Elsewhere, O_DSYNC may leave the data in the disk's own cache. */
const canSyncWrites = process.platform === 'linux';

interface Locks extends NodeLockOptions {
  /** The locks of all files of one disk. */
  readonly held: Set<NodeLock>;
}

/**
 * Every change of a file begins with this, because the files may belong to another program once a lock is lost.
 * @returns undefined if the change need not wait, which is the normal case
 */
function confirmLocks({ held }: Locks): Promise<unknown> | undefined {
  let all: Promise<unknown> | undefined;
  for (const lock of held) {
    const confirming = confirmLock(lock);
    if (confirming !== undefined) all = Promise.all([all, confirming]);
  }
  return all;
}

function confirmLock(lock: NodeLock | undefined): Promise<void> | undefined {
  const confirming = lock?.confirm?.();
  return confirming && withDiskErrors(confirming);
}

/** Gives access to the files of the machine. */
export class NodeDisk implements Disk {
  readonly isWindows = process.platform === 'win32';
  private readonly locks: Locks;
  private readonly syncs: boolean;
  private readonly owner: NodeDiskOptions['owner'];

  constructor(options: NodeDiskOptions = {}) {
    this.owner = options.owner;
    this.syncs = options.unsafeNoSync !== true;
    this.locks = {
      flockProgram: options.flockProgram ?? 'flock',
      procLocks: options.procLocks ?? '/proc/locks',
      held: new Set(),
    };
  }

  async open(name: string, options: OpenOptions = {}): Promise<DiskFile> {
    let flags = options.write === true ? fs.constants.O_RDWR : fs.constants.O_RDONLY;
    if (options.create === true) {
      flags |= fs.constants.O_CREAT;
      if (options.exclusive === true) flags |= fs.constants.O_EXCL;
    }
    const syncsWrites = options.syncsWrites === true && this.syncs && canSyncWrites;
    if (syncsWrites) flags |= fs.constants.O_DSYNC;
    const fd = await promiseOf<number>((done) => fs.open(name, flags, options.mode ?? 0o600, done));
    if (options.create === true && this.owner !== undefined && fs.fstatSync(fd).size === 0) await this.giveAway(name);
    let syncFd: number | undefined;
    if (options.survivesNoSpace === true && this.syncs) {
      syncFd = await promiseOf<number>((done) => fs.open(name, fs.constants.O_RDWR, done)).catch(async (error) => {
        await promiseOf<void>((done) => fs.close(fd, done));
        throw error;
      });
    }
    return new NodeFile(name, fd, this.locks, {
      syncFd,
      syncs: this.syncs,
      syncsWrites,
      isLockFile: options.isLockFile === true,
    });
  }

  async readFile(name: string): Promise<Uint8Array> {
    const bytes = await withDiskErrors(fsPromises.readFile(name));
    return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  async list(name: string): Promise<string[]> {
    return (await withDiskErrors(fsPromises.readdir(name))).sort();
  }

  async exists(name: string): Promise<boolean> {
    return (await statIfExists(name)) !== undefined;
  }

  isLink(name: string): Promise<boolean> {
    return fsPromises.lstat(name).then(
      (found) => found.isSymbolicLink(),
      () => false,
    );
  }

  /**
   * Creates one level after the other. Node's own recursive mkdir never returns when a parent directory reports ENOENT
   * for a new child, as /proc does.
   */
  async makeDirectory(name: string, mode = 0o700): Promise<void> {
    const parent = path.dirname(name);
    if (parent !== name && !(await this.exists(parent))) await this.makeDirectory(parent, mode);
    try {
      await fsPromises.mkdir(name, { mode });
      await this.giveAway(name);
    } catch (error) {
      const hasName = (error as NodeJS.ErrnoException).code === 'EEXIST';
      if (!hasName || !(await withDiskErrors(fsPromises.stat(name))).isDirectory()) throw diskError(error);
    }
  }

  /** It follows no link, because the owner may have put one there. */
  private async giveAway(name: string): Promise<void> {
    try {
      if (this.owner !== undefined) await fsPromises.lchown(name, this.owner.uid, this.owner.gid);
    } catch {
      // Some file systems and containers allow no change of the owner.
    }
  }

  async rename(from: string, to: string): Promise<void> {
    await confirmLocks(this.locks);
    return withDiskErrors(fsPromises.rename(from, to));
  }

  async remove(name: string): Promise<void> {
    await confirmLocks(this.locks);
    return withDiskErrors(fsPromises.unlink(name));
  }

  async removeAll(name: string): Promise<void> {
    await confirmLocks(this.locks);
    return withDiskErrors(fsPromises.rm(name, { recursive: true, force: true }));
  }

  async syncDirectory(name: string): Promise<void> {
    if (!this.syncs) return;
    try {
      // Windows syncs only what is open for writing.
      const directory = await this.open(name === '' ? '.' : name, { write: this.isWindows });
      await directory.sync().finally(() => directory.close());
    } catch (error) {
      // There a user may create a directory in one that cannot be opened so, such as the root of a drive.
      if (!this.isWindows || !hasCode(error, 'io/EPERM')) throw error;
    }
  }

  async space(name: string): Promise<VolumeSpace | undefined> {
    try {
      const stats = await fsPromises.statfs(name);
      // The counts are in fragments. Their size differs from `bsize` on some mounts, and only a recent Node.js has it.
      const { blocks, bavail, files, ffree, frsize: unit = stats.bsize } = stats as typeof stats & { frsize?: number };
      return blocks === 0
        ? undefined
        : { totalBytes: blocks * unit, availableBytes: bavail * unit, lacksInodes: files > 0 && ffree === 0 };
    } catch {
      // Some file systems and runtimes lack this call.
      return undefined;
    }
  }
}

interface FileOptions {
  /**
   * A second descriptor of the file. Linux reports a failed write-back once to each descriptor, so a sync of this one
   * still fails after a write has taken the error.
   */
  readonly syncFd: number | undefined;
  readonly isLockFile: boolean;
  /** False disables all syncs. */
  readonly syncs: boolean;
  /** The system makes each write durable before the call returns (O_DSYNC). */
  readonly syncsWrites: boolean;
}

class NodeFile implements DiskFile {
  readonly path: string;
  private readonly fd: number;
  private readonly locks: Locks;
  private readonly options: FileOptions;
  /** The working directory when the file was opened. A program that embeds a member may change it later. */
  private readonly base: string;
  private lock: NodeLock | undefined;
  private direct: Promise<DirectReader | undefined> | undefined;
  /** The device and the inode of an open file never change, so they are read only once. */
  private identity: fs.BigIntStats | undefined;
  /** It stays rejected, because the system reports a failure only once. */
  private writeBackChecked: Promise<void> | undefined;
  private closed = false;

  constructor(name: string, fd: number, locks: Locks, options: FileOptions) {
    this.path = name;
    this.base = path.isAbsolute(name) ? '' : process.cwd();
    this.fd = fd;
    this.locks = locks;
    this.options = options;
  }

  size(): number {
    try {
      return fs.fstatSync(this.fd).size;
    } catch (error) {
      throw diskError(error);
    }
  }

  readSync(target: Uint8Array, position: number): number {
    try {
      let filled = 0;
      while (filled < target.length) {
        const count = fs.readSync(this.fd, target, filled, target.length - filled, position + filled);
        if (count === 0) break;
        filled += count;
      }
      return filled;
    } catch (error) {
      throw diskError(error);
    }
  }

  async read(target: Uint8Array, position: number): Promise<number> {
    let filled = 0;
    while (filled < target.length) {
      const count = await promiseOf<number>((callback) =>
        fs.read(this.fd, target, filled, target.length - filled, position + filled, callback),
      );
      if (count === 0) break;
      filled += count;
    }
    return filled;
  }

  async readUncached(target: Uint8Array, position: number): Promise<number> {
    this.direct ??= DirectReader.open(this.fd);
    const direct = await this.direct;
    return direct === undefined ? this.read(target, position) : withDiskErrors(direct.read(target, position));
  }

  write(chunks: readonly Uint8Array[], position: number): Promise<void> {
    return this.confirmLocks()?.then(() => this.startWrite(chunks, position)) ?? this.startWrite(chunks, position);
  }

  private confirmLocks(): Promise<void> | undefined {
    return confirmLocks(this.locks)?.then(() => {
      // Another file may have got the number of the descriptor during the wait.
      if (this.closed) throw diskError(Object.assign(new Error(`${this.path} is closed`), { code: 'EBADF' }));
    });
  }

  /** A commit may have thousands of writes, so each has only one promise. */
  private startWrite(chunks: readonly Uint8Array[], position: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const size = totalBytes(chunks);
      const done = (error: unknown, count: number): void => {
        if (error !== null) resolve(this.failWrite(diskError(error)));
        else resolve(count < size ? this.write(afterBytes(chunks, count), position + count) : undefined);
      };
      try {
        if (size === 0) resolve();
        else if (chunks.length === 1) fs.write(this.fd, chunks[0] as Uint8Array, 0, size, position, done);
        else fs.writev(this.fd, chunks, position, done);
      } catch (error) {
        reject(diskError(error));
      }
    });
  }

  private async failWrite(error: unknown): Promise<never> {
    if (lacksSpace(error)) await this.checkWriteBack();
    throw error;
  }

  /** Rejects if the system has ever failed to write data of this file to the device. */
  private checkWriteBack(): Promise<void> | undefined {
    const { syncFd } = this.options;
    if (syncFd === undefined) return undefined;
    const sync = () => promiseOf<void>((done) => fs.fdatasync(syncFd, done), syncError);
    this.writeBackChecked = this.writeBackChecked?.then(sync) ?? sync();
    return this.writeBackChecked;
  }

  /**
   * With `syncsWrites` this is one call to the thread pool instead of two, between which the event loop may be busy.
   */
  writeAndDatasync(chunks: readonly Uint8Array[], position: number): Promise<void> {
    const written = this.write(chunks, position);
    return this.options.syncsWrites ? written : written.then(() => this.datasync());
  }

  datasync(): Promise<void> {
    if (!this.options.syncs) return Promise.resolve();
    return promiseOf<void>((done) => fs.fdatasync(this.fd, done), syncError).then(() => this.writeBackChecked);
  }

  sync(): Promise<void> {
    if (!this.options.syncs) return Promise.resolve();
    return promiseOf<void>((done) => fs.fsync(this.fd, done), syncError).then(() => this.writeBackChecked);
  }

  async truncate(size: number): Promise<void> {
    await this.confirmLocks();
    return promiseOf<void>((done) => fs.ftruncate(this.fd, size, done));
  }

  async tryLock(kind: 'exclusive' | 'shared'): Promise<boolean> {
    const exclusive = kind === 'exclusive';
    if (this.lock?.exclusive === exclusive) return true;
    const held = this.lock;
    if (await this.replaceLock(exclusive)) return true;
    // As with flock(2), a change of the kind releases the previous lock first.
    if (held !== undefined) await this.replaceLock(held.exclusive);
    return false;
  }

  private async replaceLock(exclusive: boolean): Promise<boolean> {
    await this.releaseLock();
    const target = await this.lockTarget();
    this.lock = await withDiskErrors(acquireLock(target, exclusive, { ...this.locks, ...this.options }));
    if (this.lock !== undefined) this.locks.held.add(this.lock);
    return this.lock !== undefined;
  }

  private async releaseLock(): Promise<void> {
    const { lock } = this;
    if (lock === undefined) return;
    this.locks.held.delete(lock);
    this.lock = undefined;
    await lock.release();
  }

  private async lockTarget(): Promise<LockTarget> {
    const { dev, ino } = fs.fstatSync(this.fd, { bigint: true });
    const absolute = path.resolve(this.base, this.path);
    return { fd: this.fd, dev, ino, path: await fsPromises.realpath(absolute).catch(() => absolute) };
  }

  get lockScope(): LockScope | undefined {
    return this.lock?.scope;
  }

  async isLockedElsewhere({ quick = false } = {}): Promise<boolean> {
    return withDiskErrors(isLockedElsewhere(await this.lockTarget(), this.lock, { ...this.locks, quick }));
  }

  hasOtherHandle(): boolean {
    return descriptorsOf(this.fd).some((fd) => fd !== this.fd && fd !== this.options.syncFd);
  }

  async isAt(name: string): Promise<boolean> {
    this.identity ??= fs.fstatSync(this.fd, { bigint: true });
    const own = this.identity;
    await confirmLock(this.lock);
    // path.resolve() would cancel a symbolic link against a following `..`.
    const named = await statIfExists(this.base === '' || path.isAbsolute(name) ? name : `${this.base}/${name}`);
    // On Windows the two calls do not always report the same device.
    return named?.ino === own.ino && (named.dev === own.dev || process.platform === 'win32');
  }

  isUnlinked(): boolean {
    return fs.fstatSync(this.fd).nlink === 0;
  }

  async close(): Promise<void> {
    if (this.closed) return;
    this.closed = true;
    // This comes first: once the file is closed, a new one may get its inode.
    await this.releaseLock();
    if (this.direct !== undefined) await (await this.direct)?.close();
    const { syncFd } = this.options;
    try {
      if (syncFd !== undefined) await promiseOf<void>((done) => fs.close(syncFd, done));
    } finally {
      await promiseOf<void>((done) => fs.close(this.fd, done));
    }
  }
}

async function statIfExists(name: string): Promise<fs.BigIntStats | undefined> {
  try {
    return await fsPromises.stat(name, { bigint: true });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined;
    throw diskError(error);
  }
}

/**
 * Calls a function with a Node.js callback.
 * @returns its result as a promise, which rejects with the codes of the `Disk` interface
 */
function promiseOf<T>(
  call: (done: (error: NodeJS.ErrnoException | null, value?: T) => void) => void,
  convert = diskError,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const done = (error: NodeJS.ErrnoException | null, value?: T): void => {
      if (error === null) resolve(value as T);
      else reject(convert(error));
    };
    try {
      call(done);
    } catch (error) {
      reject(diskError(error));
    }
  });
}

function withDiskErrors<T>(promise: Promise<T>): Promise<T> {
  return promise.catch((error: unknown) => {
    throw diskError(error);
  });
}

function totalBytes(chunks: readonly Uint8Array[]): number {
  let size = 0;
  for (let i = 0; i < chunks.length; i++) size += (chunks[i] as Uint8Array).length;
  return size;
}

/** Returns the chunks without their first `count` bytes, to continue after a short write. */
function afterBytes(chunks: readonly Uint8Array[], count: number): Uint8Array[] {
  const remaining: Uint8Array[] = [];
  let skip = count;
  for (const chunk of chunks) {
    if (skip >= chunk.length) skip -= chunk.length;
    else {
      remaining.push(skip === 0 ? chunk : chunk.subarray(skip));
      skip = 0;
    }
  }
  return remaining;
}
