import { type Disk, type DiskFile, isUnreadable, type OpenOptions, type VolumeSpace } from '@quorate/base';

/** The system reads and fails in blocks of this size. */
const blockBytes = 4096;

export interface TolerantDiskOptions {
  /** An unreadable block consists of this byte. The default is 0. */
  readonly filler?: number;
  /** By default the disk changes no file. A file that is open for writing is never tolerant. */
  readonly isWritable?: boolean;
}

/** Reads files, and fills the blocks that the device cannot read. */
export class TolerantDisk implements Disk {
  readonly isWindows: boolean;
  /** The numbers of the unreadable blocks of each file. */
  readonly failures = new Map<string, Set<number>>();
  readonly list: Disk['list'];
  readonly exists: Disk['exists'];
  readonly makeDirectory: Disk['makeDirectory'] = (...given) => this.writer?.makeDirectory(...given) ?? refuse();
  readonly remove: Disk['remove'] = (path) => this.writer?.remove(path) ?? refuse();
  readonly removeAll: Disk['removeAll'] = (path) => this.writer?.removeAll(path) ?? refuse();
  readonly syncDirectory: Disk['syncDirectory'] = (path) => this.writer?.syncDirectory(path) ?? refuse();
  private readonly disk: Disk;
  private readonly writer: Disk | undefined;
  private readonly filler: number;

  constructor(disk: Disk, { filler = 0, isWritable = false }: TolerantDiskOptions = {}) {
    this.disk = disk;
    this.writer = isWritable ? disk : undefined;
    this.filler = filler;
    this.isWindows = disk.isWindows === true;
    this.list = (path) => disk.list(path);
    this.exists = (path) => disk.exists(path);
  }

  async space(path: string): Promise<VolumeSpace | undefined> {
    return this.disk.space?.(path);
  }

  hasFailed(path: string, position: number, length: number): boolean {
    const blocks = this.failures.get(path);
    for (let block = Math.floor(position / blockBytes); blocks && block * blockBytes < position + length; block++)
      if (blocks.has(block)) return true;
    return false;
  }

  async rename(from: string, to: string): Promise<void> {
    await (this.writer?.rename(from, to) ?? refuse());
    for (const path of [from, to]) this.failures.delete(path);
  }

  async open(path: string, options?: OpenOptions): Promise<DiskFile> {
    if (options?.write === true) return this.writer?.open(path, options) ?? refuse();
    const file = await this.disk.open(path, options);
    // A failing device needs seconds for each attempt, so no block is tried again.
    const isKnown = (target: Uint8Array, position: number) => this.hasFailed(path, position, target.length);
    const retry = (error: unknown, target: Uint8Array, position: number) => {
      if (!isUnreadable(error)) throw error;
      return this.readBlocks(file, target, position);
    };
    return {
      path: file.path,
      size: () => file.size(),
      readSync: (target, position) => {
        try {
          return isKnown(target, position) ? this.readBlocks(file, target, position) : file.readSync(target, position);
        } catch (error) {
          return retry(error, target, position);
        }
      },
      read: async (target, position) =>
        isKnown(target, position)
          ? this.readBlocks(file, target, position)
          : file.read(target, position).catch((error: unknown) => retry(error, target, position)),
      write: refuse,
      writeAndDatasync: refuse,
      datasync: refuse,
      sync: refuse,
      truncate: refuse,
      tryLock: (kind) => file.tryLock(kind),
      isLockedElsewhere: (lockOptions) => file.isLockedElsewhere(lockOptions),
      close: () => file.close(),
    };
  }

  readFile(path: string): Promise<Uint8Array> {
    return this.disk.readFile(path).catch(async (error: unknown) => {
      if (!isUnreadable(error)) throw error;
      const file = await this.open(path);
      const bytes = new Uint8Array(file.size());
      await file.read(bytes, 0).finally(() => file.close());
      return bytes;
    });
  }

  private readBlocks(file: DiskFile, target: Uint8Array, position: number): number {
    const length = Math.max(0, Math.min(target.length, file.size() - position));
    for (let at = 0; at < length;) {
      const block = Math.floor((position + at) / blockBytes);
      const part = target.subarray(at, Math.min(length, (block + 1) * blockBytes - position));
      try {
        if (this.hasFailed(file.path, position + at, 1)) part.fill(this.filler);
        else file.readSync(part, position + at);
      } catch (error) {
        if (!isUnreadable(error)) throw error;
        part.fill(this.filler);
        this.failures.set(file.path, (this.failures.get(file.path) ?? new Set<number>()).add(block));
      }
      at += part.length;
    }
    return length;
  }
}

const refuse = (): Promise<never> => Promise.reject(new Error('this disk changes no file'));
