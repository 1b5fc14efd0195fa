import type { Disk } from '@quorate/base';

const pieceBytes = 256 * 1024;
const bytesMax = 32 * 1024 * 1024;
const volumeShareMax = 1 / 16;

/** Returns the size of the reserve on a volume of this size. */
export const reserveBytesFor = (totalBytes: number): number =>
  Math.min(bytesMax, Math.floor((totalBytes * volumeShareMax) / pieceBytes) * pieceBytes);

/**
 * A file that only takes space, like the ballast of CockroachDB. The member gives the space back when the disk is full.
 * The file then stays with the size 0, which tells the next start that the disk was full.
 */
export class Reserve {
  readonly path: string;
  /** The size of the file. It is undefined while the file is missing, and before the first call. */
  bytes: number | undefined;
  private readonly disk: Disk;
  private queue: Promise<unknown> = Promise.resolve();
  private interruptions = 0;

  constructor(disk: Disk, path: string) {
    this.disk = disk;
    this.path = path;
  }

  /** Reads the size of the file, which an operator may have deleted. */
  load(): Promise<void> {
    return this.enqueue(async () => {
      if (!(await this.disk.exists(this.path))) {
        this.bytes = undefined;
        return;
      }
      const file = await this.disk.open(this.path);
      this.bytes = file.size();
      await file.close();
    });
  }

  /**
   * Extends the file. After a failure the file is empty, or missing as before.
   * @returns false if the call was interrupted
   */
  fill(bytes: number): Promise<boolean> {
    const { interruptions } = this;
    return this.enqueue(async () => {
      const isNew = this.bytes === undefined;
      const file = await this.disk.open(this.path, { write: true, create: true });
      try {
        const piece = incompressibleBytes();
        // Each piece has its own sync, so that a sync of the log never waits for more than one.
        for (this.bytes = file.size(); this.bytes < bytes; this.bytes += pieceBytes) {
          if (this.interruptions !== interruptions) return false;
          await file.writeAndDatasync([piece], this.bytes);
        }
        return this.interruptions === interruptions;
      } catch (error) {
        this.bytes = isNew ? undefined : 0;
        await file.truncate(0);
        if (isNew) await this.disk.remove(this.path);
        throw error;
      } finally {
        await file.close();
      }
    });
  }

  /** Ends a running {@link fill}. */
  interrupt(): Promise<void> {
    this.interruptions++;
    return this.enqueue(async () => {});
  }

  /** Gives the space back. */
  release(): Promise<void> {
    this.interruptions++;
    return this.enqueue(async () => {
      if (this.bytes === 0 || !(await this.disk.exists(this.path))) return;
      const file = await this.disk.open(this.path, { write: true });
      try {
        await file.truncate(0);
        this.bytes = 0;
        // Some file systems reuse the blocks only after a sync.
        await file.sync();
      } finally {
        await file.close();
      }
    });
  }

  private enqueue<Result>(operation: () => Promise<Result>): Promise<Result> {
    const result = this.queue.then(operation);
    this.queue = result.catch(() => undefined);
    return result;
  }
}

/** Zeros would take no space on a file system that compresses. */
function incompressibleBytes(): Uint8Array {
  const words = new Int32Array(pieceBytes / 4);
  for (let i = 0, word = 1; i < words.length; i++) {
    word ^= word << 13;
    word ^= word >>> 17;
    word ^= word << 5;
    words[i] = word;
  }
  return new Uint8Array(words.buffer);
}
