import {
  crc32c,
  type Disk,
  type DiskFile,
  readUint32BE,
  readUint64BE,
  writeUint32BE,
  writeUint64BE,
} from '@quorate/base';

const indexBytes = 8;
const fileBytes = 12;

/**
 * Stores an index that the log has reached on disk. Damage in the middle of a log can look like a write that a crash
 * has interrupted, and this index tells the two apart. The server uses the index of its database for that. An old or
 * lost value is only a weaker check, so the file is never synced.
 *
 *     | 8: index, big-endian | 4: CRC-32C |
 */
export class AppliedIndexFile {
  /** The stored index; 0 if there is none. */
  index: number;
  private readonly file: DiskFile;
  private writing: Promise<void> | undefined;

  private constructor(file: DiskFile, index: number) {
    this.file = file;
    this.index = index;
  }

  static async open(disk: Disk, path: string): Promise<AppliedIndexFile> {
    const bytes = (await disk.exists(path)) ? await disk.readFile(path) : undefined;
    const isValid = bytes?.length === fileBytes && readUint32BE(bytes, indexBytes) === crc32c(0, bytes, 0, indexBytes);
    const file = await disk.open(path, { write: true, create: true, mode: 0o600 });
    return new AppliedIndexFile(file, isValid ? readUint64BE(bytes, 0) : 0);
  }

  /**
   * Stores the index if it is higher. While a write is in flight, it returns at once and the newest index follows that
   * write.
   */
  async raise(index: number): Promise<void> {
    if (index <= this.index) return;
    this.index = index;
    if (this.writing !== undefined) return;
    this.writing = this.writeNewest();
    await this.writing;
  }

  private async writeNewest(): Promise<void> {
    for (let written = 0; written < this.index;) {
      written = this.index;
      const bytes = new Uint8Array(fileBytes);
      writeUint64BE(written, bytes, 0);
      writeUint32BE(crc32c(0, bytes, 0, indexBytes), bytes, indexBytes);
      await this.file.write([bytes], 0);
    }
    this.writing = undefined;
  }

  /** Waits for the writes in flight. Their callers get the errors. */
  async close(): Promise<void> {
    await this.writing?.catch(() => undefined);
    await this.file.close();
  }
}
