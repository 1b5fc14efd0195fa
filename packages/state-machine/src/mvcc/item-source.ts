import { BufferPool, type BytePart, type ByteSource, JoinedSource } from '@quorate/base';

const chunkBytes = 64 * 1024;
/** All sources share it, because their readers only borrow the bytes. */
const chunks = new BufferPool(chunkBytes);

/** An item up to this size is read at once. */
export const shortItemBytes = 16 * 1024;

/** Encodes a repeated field while it is read. Between two reads it holds no value. */
export abstract class ItemSource implements ByteSource {
  readonly length: number;
  private rest: JoinedSource | undefined;

  constructor(length: number) {
    this.length = length;
  }

  abstract reopen(): ByteSource;

  read(bytesMax: number): Uint8Array {
    const { rest } = this;
    const chunk = chunks.lend(chunkBytes);
    if (rest === undefined) return chunk.subarray(0, this.writeItems(chunk, Math.min(bytesMax, chunkBytes)));
    const bytes = rest.read(bytesMax);
    if (rest.isDone) this.rest = undefined;
    return bytes;
  }

  /**
   * Writes the next whole items before `end`. It passes an item that is long or does not fit to {@link continueWith}.
   * @returns the position after the items
   */
  protected abstract writeItems(target: Uint8Array, end: number): number;

  protected continueWith(parts: readonly BytePart[]): void {
    this.rest = new JoinedSource(parts);
  }
}
