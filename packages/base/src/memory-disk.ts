import { assert } from './assert.ts';
import { allocateUnsafe, concatBytes } from './bytes.ts';
import type { Disk, DiskFile, OpenOptions } from './disk.ts';
import { failedChange, noSpaceInSync } from './disk.ts';
import { CodedError } from './errors.ts';
import { type InspectedFile, MemoryContent } from './memory-disk-content.ts';
import { nextBelow, type Random } from './random.ts';

/**
 * The operations that a {@link MemoryDisk} counts and can fail. `writeAndDatasync` counts as a `write` and then a
 * `datasync`.
 */
export type DiskOperation =
  | 'open'
  | 'create'
  | 'read'
  | 'write'
  | 'truncate'
  | 'datasync'
  | 'sync'
  | 'lock'
  | 'close'
  | 'list'
  | 'make-directory'
  | 'rename'
  | 'remove'
  | 'sync-directory';

/**
 * Replaces an operation with a fault:
 * - `fail` rejects with `io/EIO` and changes nothing.
 * - `no-space` rejects with `disk/no-space` and changes nothing.
 * - `no-more-blocks` does the same, but a write first fills the block in which it begins, as on a real full disk.
 * - `crash` stops the machine in the middle of the operation. A write or a change of a directory has happened but is
 *   not durable, and a sync may have made nothing durable. Every later call rejects with `io/stopped` until
 *   {@link MemoryDisk.crash}.
 */
export type DiskFault = 'fail' | 'no-space' | 'no-more-blocks' | 'crash' | Misdirection;

/**
 * Makes a write go to another position, where it is durable at once. The correct position keeps its old content, or
 * zeros when it is after the end of the file. Other operations are not affected.
 */
export interface Misdirection {
  /**
   * The distance in bytes from the correct position. A write that would begin before the file or end after it changes
   * nothing.
   */
  readonly byBytes: number;
  /** The path of the file that is written instead; undefined for the same file. */
  readonly into?: string | undefined;
}

/**
 * Selects what survives a crash:
 * - `process`: everything that was written, as when only the process is killed.
 * - `synced`: only what was synced, for each file and each directory.
 * - `torn`: the same, and in addition random sectors of unsynced writes and the first few unsynced changes of
 *   directories.
 * - `reordered`: like `torn`, but any of the unsynced changes of directories, and often whole writes.
 */
export type CrashMode = 'process' | 'synced' | 'torn' | 'reordered';

export interface MemoryDiskOptions {
  /** Applies the rules of {@link Disk.isWindows}. */
  readonly isWindows?: boolean;
  /** The disk calls it before every operation. It may return a fault. */
  readonly onOperation?: (operation: DiskOperation, path: string) => DiskFault | undefined;
  /**
   * The disk calls it after an operation has changed the content, and waits for the returned promise before the
   * operation resolves. A sync takes effect only after this wait.
   */
  readonly settle?: (operation: DiskOperation, path: string) => Promise<void> | undefined;
}

class MemoryFile {
  readonly content = new MemoryContent();
  readonly handles = new Set<MemoryHandle>();
  exclusive: MemoryHandle | undefined;
  readonly shared = new Set<MemoryHandle>();
}

class MemoryDirectory {
  readonly current = new Map<string, MemoryNode>();
  readonly durable = new Map<string, MemoryNode>();
}

type MemoryNode = MemoryFile | MemoryDirectory;

/** An unsynced change of directories: names that now refer to another node, or to none. */
type DirectoryChange = readonly {
  readonly directory: MemoryDirectory;
  readonly name: string;
  readonly node: MemoryNode | undefined;
}[];

/**
 * A disk in memory for tests and simulations. A simulated crash can lose everything that was not synced. The creation,
 * renaming or removal of a file is sure to survive {@link crash} only if the directory was synced. Data is sure to
 * survive only if the file was synced. The disk begins with an empty `/`.
 */
export class MemoryDisk implements Disk {
  readonly isWindows: boolean;
  private readonly root = new MemoryDirectory();
  private readonly options: MemoryDiskOptions;
  private readonly counts = new Map<DiskOperation, number>();
  private changes: DirectoryChange[] = [];
  private stopped = false;
  /** Counts the crashes. Handles that were opened before the last one are invalid. */
  private incarnation = 0;
  onOperation: MemoryDiskOptions['onOperation'];
  /** A sync of a file or directory whose path contains this text succeeds, but makes nothing durable. */
  ignoredSyncs: string | undefined;

  constructor(options: MemoryDiskOptions = {}) {
    this.options = options;
    this.isWindows = options.isWindows === true;
    this.onOperation = options.onOperation;
  }

  /** Returns how many operations of this kind have started, including failed operations. */
  operations(kind: DiskOperation): number {
    return this.counts.get(kind) ?? 0;
  }

  get isStopped(): boolean {
    return this.stopped;
  }

  /** Stops the simulated machine. Every call rejects with `io/stopped` until {@link crash} restarts the machine. */
  stop(): void {
    this.stopped = true;
  }

  /**
   * Restarts the machine after a crash. Open files and locks are lost, and `mode` selects which unsynced changes
   * survive.
   */
  crash(random: Random, mode: CrashMode): void {
    if (mode === 'torn') {
      const kept = nextBelow(random, this.changes.length + 1);
      for (const change of this.changes.slice(0, kept)) makeDurable(change);
    }
    if (mode === 'reordered') keepSome(this.changes, random);
    if (mode !== 'process') this.changes = [];
    this.restart(this.root, random, mode);
    this.stopped = false;
    this.incarnation++;
  }

  private restart(directory: MemoryDirectory, random: Random, mode: CrashMode): void {
    if (mode !== 'process') {
      directory.current.clear();
      for (const [name, node] of directory.durable) directory.current.set(name, node);
    }
    for (const node of directory.current.values()) {
      if (node instanceof MemoryDirectory) {
        this.restart(node, random, mode);
        continue;
      }
      node.exclusive = undefined;
      node.shared.clear();
      node.handles.clear();
      const unitBytes = mode === 'reordered' && nextBelow(random, 2) === 0 ? Number.MAX_SAFE_INTEGER : undefined;
      if (mode !== 'process') node.content.crash(mode === 'synced' ? undefined : random, unitBytes);
    }
  }

  /**
   * Inverts the bits of `mask` in one byte of a file, as a damaged disk can do ("bit rot"). The stored data changes,
   * and all readers see the change.
   */
  rot(path: string, position: number, mask: number): void {
    this.contentOf(path).rot(position, mask);
  }

  /**
   * Overwrites bytes within a file, as a damaged disk can do.
   * @param sparesCache only {@link DiskFile.readUncached} sees the change before the next power loss
   */
  damage(path: string, position: number, bytes: Uint8Array, sparesCache = false): void {
    const content = this.contentOf(path);
    if (position < content.size) content.overwrite(bytes.subarray(0, content.size - position), position, sparesCache);
  }

  /** Cuts off the end of a file, as a damaged file system can do. */
  cut(path: string, size: number): void {
    this.contentOf(path).cut(size);
  }

  /** Returns the files in a directory by their paths. It takes no time, and works on a stopped machine too. */
  inspect(path: string, suffix = ''): Map<string, InspectedFile> {
    const directory = this.find(path);
    const files = new Map<string, InspectedFile>();
    for (const [name, node] of directory instanceof MemoryDirectory ? directory.current : [])
      if (node instanceof MemoryFile && name.endsWith(suffix)) files.set(`${path}/${name}`, node.content.inspect());
    return files;
  }

  private contentOf(path: string): MemoryContent {
    const file = this.find(path);
    if (!(file instanceof MemoryFile)) throw notFound(path);
    return file.content;
  }

  /** @internal */
  ignoresSync(path: string): boolean {
    return this.ignoredSyncs !== undefined && path.includes(this.ignoredSyncs);
  }

  /** @internal */
  misdirect(file: MemoryFile, data: Uint8Array, position: number, { byBytes, into }: Misdirection): void {
    const target = into === undefined ? file : this.find(into);
    const misdirected = position + byBytes;
    if (target instanceof MemoryFile && misdirected >= 0 && misdirected + data.length <= target.content.size) {
      target.content.overwrite(data, misdirected);
    }
    file.content.lose(data, position);
  }

  async open(path: string, options: OpenOptions = {}): Promise<DiskFile> {
    const existing = this.find(path);
    const creates = existing === undefined && options.create === true;
    const fault = this.begin(creates ? 'create' : 'open', path);
    if (existing === undefined && !creates) throw notFound(path);
    if (existing instanceof MemoryDirectory) throw new CodedError('io/EISDIR', `${path} is a directory`);
    if (existing !== undefined && options.create === true && options.exclusive === true) {
      throw new CodedError('disk/exists', `${path} exists`);
    }
    let file = existing;
    if (file === undefined) {
      file = new MemoryFile();
      const { directory, name } = this.parent(path);
      this.change([{ directory, name, node: file }]);
    }
    await this.end(creates ? 'create' : 'open', path, fault);
    return new MemoryHandle(this, path, file, options.write === true, this.incarnation);
  }

  async readFile(path: string): Promise<Uint8Array> {
    const fault = this.begin('read', path);
    const file = this.find(path);
    if (!(file instanceof MemoryFile)) throw notFound(path);
    const bytes = allocateUnsafe(file.content.size);
    file.content.read(bytes, 0);
    await this.end('read', path, fault);
    return bytes;
  }

  async list(path: string): Promise<string[]> {
    const fault = this.begin('list', path);
    const names = [...this.directory(path).current.keys()].sort();
    await this.end('list', path, fault);
    return names;
  }

  async exists(path: string): Promise<boolean> {
    this.checkRunning(this.incarnation);
    return this.find(path) !== undefined;
  }

  async makeDirectory(path: string, _mode?: number): Promise<void> {
    const fault = this.begin('make-directory', path);
    let directory = this.root;
    for (const name of segments(this, path)) {
      let node = directory.current.get(name);
      if (node instanceof MemoryFile) throw new CodedError('io/ENOTDIR', `${path}: ${name} is a file`);
      if (node === undefined) {
        node = new MemoryDirectory();
        this.change([{ directory, name, node }]);
      }
      directory = node;
    }
    await this.end('make-directory', path, fault);
  }

  async rename(from: string, to: string): Promise<void> {
    const fault = this.begin('rename', from);
    const node = this.find(from);
    if (node === undefined) throw notFound(from);
    const source = this.parent(from);
    const target = this.parent(to);
    const replaced = target.directory.current.get(target.name);
    const isBusy =
      replaced instanceof MemoryDirectory || isOpen(replaced) || (node instanceof MemoryDirectory && isOpen(node));
    if (this.isWindows && isBusy) throw new CodedError('io/EPERM', `rename ${from} to ${to}: operation not permitted`);
    if (replaced instanceof MemoryDirectory && replaced.current.size > 0) {
      throw new CodedError('io/ENOTEMPTY', `${to} is not empty`);
    }
    if (replaced !== node) {
      this.change([
        { ...source, node: undefined },
        { ...target, node },
      ]);
    }
    await this.end('rename', from, fault);
  }

  async remove(path: string): Promise<void> {
    const fault = this.begin('remove', path);
    const node = this.find(path);
    if (node === undefined) throw notFound(path);
    if (node instanceof MemoryDirectory) throw new CodedError('io/EISDIR', `${path} is a directory`);
    this.change([{ ...this.parent(path), node: undefined }]);
    await this.end('remove', path, fault);
  }

  async removeAll(path: string): Promise<void> {
    const fault = this.begin('remove', path);
    const node = this.find(path);
    if (node !== undefined) this.removeTree(path, node);
    await this.end('remove', path, fault);
  }

  /** Removes the content first, one name at a time, as a real disk does: a crash may leave a part of it. */
  private removeTree(path: string, node: MemoryNode): void {
    if (node instanceof MemoryDirectory) {
      for (const [name, child] of [...node.current]) this.removeTree(`${path}/${name}`, child);
    }
    const { directory, name } = this.parent(path);
    this.change([{ directory, name, node: undefined }]);
  }

  /**
   * Makes the changes of this directory durable. Earlier changes of other directories also become durable if these
   * changes depend on them. An example is the other directory of a rename.
   */
  async syncDirectory(path: string): Promise<void> {
    const fault = this.begin('sync-directory', path);
    const directories = new Set([this.directory(path)]);
    const count = this.changes.length;
    await this.end('sync-directory', path, fault);
    if (this.ignoresSync(path)) return;
    const synced: DirectoryChange[] = [];
    const unsynced = this.changes.slice(count).reverse();
    for (const change of this.changes.slice(0, count).reverse()) {
      if (change.some((part) => directories.has(part.directory))) {
        for (const part of change) directories.add(part.directory);
        synced.push(change);
      } else {
        unsynced.push(change);
      }
    }
    for (const change of synced.reverse()) makeDurable(change);
    this.changes = unsynced.reverse();
  }

  /** Counts the operation and calls `onOperation`. @internal */
  begin(operation: DiskOperation, path: string, incarnation: number = this.incarnation): DiskFault | undefined {
    this.checkRunning(incarnation);
    this.counts.set(operation, this.operations(operation) + 1);
    const fault = this.onOperation?.(operation, path);
    if (fault === 'fail') {
      const isChange = !['open', 'read', 'list', 'lock', 'close'].includes(operation);
      throw new CodedError('io/EIO', `${operation} ${path}: injected failure`, isChange ? { data: failedChange } : {});
    }
    if (fault === 'no-space' || (fault === 'no-more-blocks' && operation !== 'write')) throw noSpace(operation, path);
    return fault;
  }

  /** Waits for `settle`. If the machine crashes before or during the wait, the operation fails here. @internal */
  async end(operation: DiskOperation, path: string, fault: DiskFault | undefined): Promise<void> {
    const incarnation = this.incarnation;
    if (fault === 'crash') this.stopped = true;
    this.checkRunning(incarnation);
    await this.options.settle?.(operation, path);
    this.checkRunning(incarnation);
  }

  /** @internal */
  checkRunning(incarnation: number): void {
    if (this.stopped || incarnation !== this.incarnation) throw new CodedError('io/stopped', 'the machine has stopped');
  }

  private change(change: DirectoryChange): void {
    for (const { directory, name, node } of change) {
      if (node === undefined) directory.current.delete(name);
      else directory.current.set(name, node);
    }
    this.changes.push(change);
  }

  /** @internal */
  find(path: string): MemoryNode | undefined {
    let node: MemoryNode | undefined = this.root;
    for (const name of segments(this, path)) {
      if (!(node instanceof MemoryDirectory)) return undefined;
      node = node.current.get(name);
    }
    return node;
  }

  private directory(path: string): MemoryDirectory {
    const node = this.find(path);
    if (!(node instanceof MemoryDirectory)) throw notFound(path);
    return node;
  }

  private parent(path: string): { directory: MemoryDirectory; name: string } {
    const names = segments(this, path);
    const name = names.pop();
    assert(name !== undefined, 'the root has no parent');
    return { directory: this.directory(names.join('/')), name };
  }
}

class MemoryHandle implements DiskFile {
  readonly path: string;
  private readonly disk: MemoryDisk;
  private readonly file: MemoryFile;
  private readonly writable: boolean;
  private readonly incarnation: number;
  private closed = false;

  constructor(disk: MemoryDisk, path: string, file: MemoryFile, writable: boolean, incarnation: number) {
    this.disk = disk;
    this.path = path;
    this.file = file;
    this.writable = writable;
    this.incarnation = incarnation;
    file.handles.add(this);
  }

  size(): number {
    this.check();
    return this.file.content.size;
  }

  readSync(target: Uint8Array, position: number): number {
    this.check();
    this.disk.begin('read', this.path, this.incarnation);
    return this.file.content.read(target, position);
  }

  async read(target: Uint8Array, position: number): Promise<number> {
    const count = this.readSync(target, position);
    await this.disk.end('read', this.path, undefined);
    return count;
  }

  async readUncached(target: Uint8Array, position: number): Promise<number> {
    this.check();
    this.disk.begin('read', this.path, this.incarnation);
    const count = this.file.content.readDevice(target, position);
    await this.disk.end('read', this.path, undefined);
    return count;
  }

  async write(chunks: readonly Uint8Array[], position: number): Promise<void> {
    this.checkWritable();
    const fault = this.disk.begin('write', this.path, this.incarnation);
    const data = concatBytes(chunks);
    if (fault === 'no-more-blocks') {
      const fittingBytes = (blockBytes - (position % blockBytes)) % blockBytes;
      if (fittingBytes > 0) this.file.content.write(data.subarray(0, fittingBytes), position);
      if (fittingBytes < data.length) throw noSpace('write', this.path);
    } else if (typeof fault === 'object') this.disk.misdirect(this.file, data, position, fault);
    else this.file.content.write(data, position);
    await this.disk.end('write', this.path, fault);
  }

  async writeAndDatasync(chunks: readonly Uint8Array[], position: number): Promise<void> {
    await this.write(chunks, position);
    await this.datasync();
  }

  datasync(): Promise<void> {
    return this.syncAs('datasync');
  }

  sync(): Promise<void> {
    return this.syncAs('sync');
  }

  private async syncAs(operation: 'datasync' | 'sync'): Promise<void> {
    this.check();
    const fault = this.disk.begin(operation, this.path, this.incarnation);
    const mark = this.file.content.mark;
    await this.disk.end(operation, this.path, fault);
    if (!this.disk.ignoresSync(this.path)) this.file.content.syncUpTo(mark);
  }

  async truncate(size: number): Promise<void> {
    this.checkWritable();
    const fault = this.disk.begin('truncate', this.path, this.incarnation);
    this.file.content.truncate(size);
    await this.disk.end('truncate', this.path, fault);
  }

  async tryLock(kind: 'exclusive' | 'shared'): Promise<boolean> {
    this.check();
    this.disk.begin('lock', this.path, this.incarnation);
    const { file } = this;
    if (file.exclusive !== undefined && file.exclusive !== this) return false;
    if (kind === 'exclusive') {
      for (const holder of file.shared) if (holder !== this) return false;
    }
    this.unlock();
    if (kind === 'exclusive') file.exclusive = this;
    else file.shared.add(this);
    return true;
  }

  async isLockedElsewhere(): Promise<boolean> {
    this.check();
    const { exclusive, shared } = this.file;
    if (exclusive !== undefined) return exclusive !== this;
    return shared.size > (shared.has(this) ? 1 : 0);
  }

  async isAt(path: string): Promise<boolean> {
    this.check();
    return this.disk.find(path) === this.file;
  }

  async close(): Promise<void> {
    if (this.closed) return;
    this.closed = true;
    this.file.handles.delete(this);
    // After a crash there is nothing to close, and cleanup code must not fail because of that.
    if (this.disk.isStopped) return;
    this.unlock();
  }

  private unlock(): void {
    if (this.file.exclusive === this) this.file.exclusive = undefined;
    this.file.shared.delete(this);
  }

  private check(): void {
    if (this.closed) throw new CodedError('io/EBADF', `${this.path} is closed`);
    this.disk.checkRunning(this.incarnation);
  }

  private checkWritable(): void {
    this.check();
    if (!this.writable) throw new CodedError('io/EBADF', `${this.path} is open for reading only`);
  }
}

function makeDurable(change: DirectoryChange): void {
  for (const { directory, name, node } of change) {
    if (node === undefined) directory.durable.delete(name);
    else directory.durable.set(name, node);
  }
}

/** Makes random changes durable. A change of a name is lost if an earlier change of that name is lost. */
function keepSome(changes: readonly DirectoryChange[], random: Random): void {
  const lost: DirectoryChange[number][] = [];
  for (const change of changes) {
    const follows = change.some(({ directory, name }) =>
      lost.some((part) => part.directory === directory && part.name === name),
    );
    if (follows || nextBelow(random, 3) === 0) lost.push(...change);
    else makeDurable(change);
  }
}

function isOpen(node: MemoryNode | undefined): boolean {
  return node instanceof MemoryDirectory ? node.current.values().some(isOpen) : (node?.handles.size ?? 0) > 0;
}

function segments({ isWindows }: Disk, path: string): string[] {
  return path.split(isWindows ? /[/\\]/ : '/').filter((name) => name !== '' && name !== '.');
}

function notFound(path: string): CodedError {
  return new CodedError('disk/not-found', `${path}: no such file or directory`);
}

const blockBytes = 4096;

function noSpace(operation: DiskOperation, path: string): CodedError {
  const message = `${operation} ${path}: no space (injected)`;
  return operation.includes('sync') ? noSpaceInSync(message) : new CodedError('disk/no-space', message);
}
