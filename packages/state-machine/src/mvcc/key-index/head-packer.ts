import type { KeyBatch } from './key-batch.ts';

/** A packed head stands for at most this many bytes of a key. */
const windowBytes = 12;
/** A symbol is 0 after the end of a key, and otherwise the byte plus 1. So a key precedes the keys that continue it. */
const symbols = 257;

/**
 * Packs as many bytes of a key into a 32-bit head as the keys of a group allow. The packer first collects the symbols
 * that occur at each offset. It then makes each offset one digit of the head, whose base is the number of these
 * symbols. So a head holds nine decimal or eight hexadecimal characters, and most keys need no second pass.
 */
export class HeadPacker {
  private readonly prefix: number;
  /**
   * Has an element for each offset and symbol. It is 1 if the symbol occurs, and later what the symbol adds to a head.
   */
  private readonly table = new Int32Array(windowBytes * symbols);
  /** Keys with equal heads have equal symbols at this many offsets. */
  width = windowBytes;

  /** @param prefix the number of bytes with which all keys begin */
  constructor(prefix: number) {
    this.prefix = prefix;
  }

  collect({ refs, lengths, count, slab }: KeyBatch): void {
    const { table, prefix, width } = this;
    for (let i = 0; i < count; i++) {
      const ref = refs[i] as number;
      const chunk = slab.chunkOf(ref);
      const start = slab.positionOf(ref) + prefix;
      const length = Math.min(width, (lengths[i] as number) - prefix);
      for (let offset = 0; offset < length; offset++)
        table[offset * symbols + (chunk[start + offset] as number) + 1] = 1;
      // The key ends here, so its later offsets decide nothing.
      if (length < width) table[length * symbols] = 1;
    }
  }

  /** Lowers {@link width} to the offsets that fit into a head. More symbols can only lower it further. */
  narrow(): void {
    let heads = 1;
    for (let offset = 0; offset < this.width; offset++) {
      heads *= Math.max(
        1,
        this.rowOf(offset).reduce((sum, occurs) => sum + occurs, 0),
      );
      if (heads > 2 ** 32) this.width = offset;
    }
  }

  /** Ends the collection. */
  assignDigits(): void {
    this.narrow();
    let weight = 1;
    for (let offset = this.width - 1; offset >= 0; offset--) {
      const row = this.rowOf(offset);
      let digits = 0;
      for (let symbol = 0; symbol < symbols; symbol++) if (row[symbol] === 1) row[symbol] = weight * digits++;
      weight *= Math.max(1, digits);
    }
  }

  /** Writes the head of each key to `heads`, from `at` on. */
  pack({ refs, lengths, count, slab }: KeyBatch, heads: Uint32Array, at: number): void {
    const { table, prefix, width } = this;
    for (let i = 0; i < count; i++) {
      const ref = refs[i] as number;
      const chunk = slab.chunkOf(ref);
      const start = slab.positionOf(ref) + prefix;
      const length = Math.min(width, (lengths[i] as number) - prefix);
      let head = 0;
      for (let offset = 0; offset < length; offset++) {
        head = (head + (table[offset * symbols + (chunk[start + offset] as number) + 1] as number)) | 0;
      }
      heads[at + i] = head;
    }
  }

  private rowOf(offset: number): Int32Array {
    return this.table.subarray(offset * symbols, (offset + 1) * symbols);
  }
}
