import { constants } from 'node:fs';
import fsPromises, { type FileHandle } from 'node:fs/promises';

/** Direct reads must be aligned to the blocks of the device, which are no larger than this. */
const blockBytes = 4096;
const bufferBytes = 1024 * 1024;

/** Reads an open file past the cache of Linux (O_DIRECT). */
export class DirectReader {
  private readonly handle: FileHandle;
  /** V8 maps a resizable buffer at the start of a memory page. */
  private readonly buffer = new Uint8Array(new ArrayBuffer(bufferBytes, { maxByteLength: bufferBytes }));
  private last: Promise<unknown> = Promise.resolve();

  private constructor(handle: FileHandle) {
    this.handle = handle;
  }

  /** @returns undefined if the system or the file system has no direct reads */
  static async open(fd: number): Promise<DirectReader | undefined> {
    if (process.platform !== 'linux') return undefined;
    const flags = constants.O_RDONLY | constants.O_DIRECT;
    const handle = await fsPromises.open(`/proc/self/fd/${fd}`, flags).catch(() => undefined);
    if (handle === undefined) return undefined;
    const reader = new DirectReader(handle);
    const isRefused = await reader.read(new Uint8Array(1), 0).then(
      () => false,
      (error: NodeJS.ErrnoException) => error.code !== 'EIO',
    );
    if (!isRefused) return reader;
    await reader.close();
    return undefined;
  }

  /** The reads share the buffer, so they run one after the other. */
  read(target: Uint8Array, position: number): Promise<number> {
    const count = this.last.then(() => this.fill(target, position));
    this.last = count.catch(() => undefined);
    return count;
  }

  private async fill(target: Uint8Array, position: number): Promise<number> {
    let filled = 0;
    while (filled < target.length) {
      const skipped = (position + filled) % blockBytes;
      const end = Math.min(bufferBytes, skipped + target.length - filled);
      const size = Math.ceil(end / blockBytes) * blockBytes;
      const { bytesRead } = await this.handle.read(this.buffer, 0, size, position + filled - skipped);
      const bytes = this.buffer.subarray(skipped, Math.min(end, bytesRead));
      target.set(bytes, filled);
      filled += bytes.length;
      if (bytesRead < size) break;
    }
    return filled;
  }

  async close(): Promise<void> {
    await this.last;
    await this.handle.close();
  }
}
