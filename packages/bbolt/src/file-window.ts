import { allocateUnsafe, type DiskFile } from '@quorate/base';

export const windowBytes = 1024 * 1024;
/** Reading this many bytes that are not needed costs about as much as a further read. */
const gapBytesMax = 128 * 1024;

/** Reads a file in large, mostly sequential pieces, asynchronously. */
export class FileWindow {
  private readonly file: DiskFile;
  private bytes = allocateUnsafe(windowBytes);
  private start = 0;
  private length = 0;

  constructor(file: DiskFile) {
    this.file = file;
  }

  /**
   * Returns the bytes at `position` if they are loaded; they are valid until the next {@link load}. Only at the end of
   * the file there are fewer than `length`.
   */
  view(position: number, length: number): Uint8Array | undefined {
    const offset = position - this.start;
    if (offset < 0 || offset + length > this.length) return undefined;
    return this.bytes.subarray(offset, offset + length);
  }

  /** Returns the bytes at `position`, and loads up to `loadBytes` from there for the next calls of {@link view}. */
  async load(position: number, length: number, loadBytes = windowBytes): Promise<Uint8Array> {
    if (length > this.bytes.length) this.bytes = allocateUnsafe(length);
    this.start = position;
    this.length = 0;
    const end = Math.max(length, loadBytes);
    while (this.length < length) {
      const count = await this.file.read(this.bytes.subarray(this.length, end), position + this.length);
      if (count === 0) break;
      this.length += count;
    }
    return this.bytes.subarray(0, Math.min(length, this.length));
  }
}

/**
 * Returns the size of a read that begins at page `id`, and includes the pages of the level that follow closely.
 * Branches are spread over the whole file, so a whole window for each branch would read the file once more.
 */
export function bytesToLoad(level: { has(id: number): boolean }, id: number, pageSize: number): number {
  let last = id;
  for (let next = id + 1; (next - id) * pageSize < windowBytes && (next - last) * pageSize <= gapBytesMax; next++) {
    if (level.has(next)) last = next;
  }
  return (last - id + 1) * pageSize;
}
