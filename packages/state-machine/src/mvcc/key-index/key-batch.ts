import { idBits, idMask, type KeyRecords, RecordInt, recordInts } from './key-records.ts';
import { headBytes, type KeySlab, unitBits, unitMask } from './key-slab.ts';

/** The number of keys in a batch. */
export const batchKeys = 128;

/**
 * Reads the keys of many ids at once, for the start of a member.
 *
 * Most reads of a record or a key miss the processor's cache. The processor waits for several misses at once only if
 * few instructions lie between them. Therefore each loop here reads one place per key and calls nothing. The loops
 * use local copies of imported constants, because V8 would load and check an import in each round.
 */
export class KeyBatch {
  private readonly records: KeyRecords;
  readonly slab: KeySlab;
  readonly refs = new Int32Array(batchKeys);
  readonly lengths = new Int32Array(batchKeys);
  count = 0;

  constructor(records: KeyRecords) {
    this.records = records;
    this.slab = records.slab;
  }

  /** Makes the keys of `ids[from, to)` the batch. */
  load(ids: Int32Array, from: number, to: number): void {
    const { refs, lengths } = this;
    const chunks = this.records.ints;
    const [bits, mask, stride] = [idBits | 0, idMask | 0, recordInts | 0];
    const { keyRef, keyLength } = RecordInt;
    const count = to - from;
    for (let i = 0; i < count; i++) {
      const id = ids[from + i] as number;
      const ints = chunks[id >>> bits] as Int32Array;
      const at = Math.imul(id & mask, stride);
      refs[i] = ints[(at + keyRef) | 0] as number;
      lengths[i] = ints[(at + keyLength) | 0] as number;
    }
    this.count = count;
  }

  /** Writes the head of each key after the prefix to `heads`, from `at` on. No key may be shorter than the prefix. */
  readHeads(prefix: number, heads: Uint32Array, at: number): void {
    const { refs, lengths, count } = this;
    const { views } = this.slab;
    const [bits, mask] = [unitBits | 0, unitMask | 0];
    for (let i = 0; i < count; i++) {
      const ref = refs[i] as number;
      heads[at + i] = (views[ref >>> bits] as DataView).getInt32((((ref & mask) << 3) + prefix) | 0);
    }
    for (let i = 0; i < count; i++) {
      const left = (lengths[i] as number) - prefix;
      if (left < 4) heads[at + i] = (heads[at + i] as number) & ~(-1 >>> (8 * left));
    }
  }

  /**
   * Returns how many of its first `lengthMax` bytes the key of `id` shares with all keys of the batch.
   * @param known all these keys have at least this many bytes, and these bytes are equal
   */
  sharedLength(id: number, known: number, lengthMax: number): number {
    const { records, slab, refs, lengths, count } = this;
    const { views } = slab;
    const [bits, mask] = [unitBits | 0, unitMask | 0];
    const ownRef = records.int(id, RecordInt.keyRef);
    const own = views[ownRef >>> bits] as DataView;
    const ownStart = slab.positionOf(ownRef);
    let length = lengthMax;
    for (let i = 0; i < count; i++) length = Math.min(length, lengths[i] as number);
    for (let offset = known; offset < length; offset += headBytes) {
      const word = own.getInt32(ownStart + offset);
      let different = 0;
      for (let i = 0; i < count; i++) {
        const ref = refs[i] as number;
        different |= word ^ (views[ref >>> bits] as DataView).getInt32((((ref & mask) << 3) + offset) | 0);
      }
      if (different !== 0) return Math.min(length, offset + (Math.clz32(different) >> 3));
    }
    return length;
  }
}
