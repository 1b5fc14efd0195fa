import { allocateUnsafe } from './bytes.ts';
import type { DiskFile } from './disk.ts';

const bufferBytes = 1024 * 1024;
/**
 * One sync of a whole large file would delay the syncs of the log on the same disk for longer than an election timeout.
 */
const unsyncedBytesMax = 4 * bufferBytes;

/**
 * Writes a large file from front to back, and syncs it in steps. The caller fills one buffer while the disk gets the
 * other.
 */
export class SequentialWriter {
  private readonly file: DiskFile;
  private position: number;
  private unsyncedBytes = 0;
  private buffer: Uint8Array = allocateUnsafe(bufferBytes);
  private length = 0;
  private writingBuffer: Uint8Array | undefined;
  private writing: Promise<void> | undefined;

  private constructor(file: DiskFile, position: number) {
    this.file = file;
    this.position = position;
  }

  /**
   * Writes what `produce` appends, from `position` on. No write is running when this ends, also after a failure. The
   * caller syncs the rest.
   * @returns the result of `produce`
   */
  static async run<Result>(
    file: DiskFile,
    position: number,
    produce: (writer: SequentialWriter) => Promise<Result>,
  ): Promise<Result> {
    const writer = new SequentialWriter(file, position);
    try {
      const result = await produce(writer);
      if (writer.length > 0) await writer.flush();
      return result;
    } finally {
      await writer.writing;
    }
  }

  /** Copies the bytes. Only one call may run at a time. */
  async append(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      const part = bytes.subarray(at, at + bufferBytes - this.length);
      this.buffer.set(part, this.length);
      this.length += part.length;
      at += part.length;
      if (this.length === bufferBytes) await this.flush();
    }
  }

  private async flush(): Promise<void> {
    await this.writing;
    const { buffer, length } = this;
    this.buffer = this.writingBuffer ?? allocateUnsafe(bufferBytes);
    this.writingBuffer = buffer;
    this.length = 0;
    this.writing = this.write(buffer.subarray(0, length));
    // The next flush, or the end of the run, gets the failure.
    this.writing.catch(() => undefined);
  }

  private async write(bytes: Uint8Array): Promise<void> {
    await this.file.write([bytes], this.position);
    this.position += bytes.length;
    this.unsyncedBytes += bytes.length;
    if (this.unsyncedBytes < unsyncedBytesMax) return;
    await this.file.datasync();
    this.unsyncedBytes = 0;
  }
}
