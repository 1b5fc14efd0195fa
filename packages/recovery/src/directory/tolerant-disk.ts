import { type Disk, type DiskFile, hasCode, type OpenOptions } from '@quorate/base';

/** The system reads and fails in blocks of this size. */
const blockBytes = 4096;

/** Tells whether the device has failed. File systems with checksums of their own use these codes too. */
export const isUnreadable = (error: unknown): boolean =>
  ['io/EIO', 'io/EBADMSG', 'io/EILSEQ'].some((code) => hasCode(error, code));

/** Reads files, and gives zeros for the blocks that the device cannot read. It changes no file. */
export class TolerantDisk implements Disk {
  readonly isWindows: boolean;
  /** The numbers of the unreadable blocks of each file. */
  readonly failures = new Map<string, Set<number>>();
  readonly list: Disk['list'];
  readonly exists: Disk['exists'];
  readonly makeDirectory = refuse;
  readonly rename = refuse;
  readonly remove = refuse;
  readonly removeAll = refuse;
  readonly syncDirectory = refuse;
  private readonly disk: Disk;

  constructor(disk: Disk) {
    this.disk = disk;
    this.isWindows = disk.isWindows === true;
    this.list = (path) => disk.list(path);
    this.exists = (path) => disk.exists(path);
  }

  hasFailed(path: string, position: number, length: number): boolean {
    const blocks = this.failures.get(path);
    for (let block = Math.floor(position / blockBytes); blocks && block * blockBytes < position + length; block++)
      if (blocks.has(block)) return true;
    return false;
  }

  async open(path: string, options?: OpenOptions): Promise<DiskFile> {
    if (options?.write === true) return refuse();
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
    for (let at = 0; at < length; ) {
      const block = Math.floor((position + at) / blockBytes);
      const part = target.subarray(at, Math.min(length, (block + 1) * blockBytes - position));
      try {
        if (this.hasFailed(file.path, position + at, 1)) part.fill(0);
        else file.readSync(part, position + at);
      } catch (error) {
        if (!isUnreadable(error)) throw error;
        part.fill(0);
        this.failures.set(file.path, (this.failures.get(file.path) ?? new Set<number>()).add(block));
      }
      at += part.length;
    }
    return length;
  }
}

const refuse = (): Promise<never> => Promise.reject(new Error('this disk changes no file'));
