import type { Steps } from '@quorate/base';
import { idBits, idMask, type KeyRecords, RecordInt, recordInts } from './key-records.ts';

const chunkBits = 14;
const chunkMask = (1 << chunkBits) - 1;
const initialBuckets = 1 << 10;
const relinksInStep = 1 << 14;

/** Computes a seeded 32-bit hash of a key. It must not be written to disk, because the seed is random. */
export function hashKey(seed: number, bytes: Uint8Array, start: number, end: number): number {
  let hash = seed ^ (end - start);
  let i = start;
  for (; i + 4 <= end; i += 4) {
    const word =
      (bytes[i] as number) |
      ((bytes[i + 1] as number) << 8) |
      ((bytes[i + 2] as number) << 16) |
      ((bytes[i + 3] as number) << 24);
    hash = Math.imul(hash ^ word, 0x85eb_ca6b);
    hash ^= hash >>> 15;
  }
  for (; i < end; i++) hash = Math.imul(hash ^ (bytes[i] as number), 0x0100_0193);
  hash = Math.imul(hash ^ (hash >>> 16), 0xc2b2_ae35);
  return hash ^ (hash >>> 13);
}

/**
 * Finds ids by key with linear hashing (Litwin 1980). The table grows by one bucket per insertion, so that it never
 * pauses to rehash. The records link the ids of a bucket.
 */
export class KeyHash {
  private readonly records: KeyRecords;
  private readonly seed: number;
  private readonly chunks: Int32Array[] = [new Int32Array(chunkMask + 1)];
  /** Counts the buckets at the start of this level. It is a power of two, and each level doubles the table. */
  private levelBuckets = initialBuckets;
  /** At this level, the buckets below it are already split. */
  private splitPointer = 0;
  count = 0;

  constructor(records: KeyRecords, seed: number) {
    this.records = records;
    this.seed = seed | 0;
  }

  hash(bytes: Uint8Array, start: number, end: number): number {
    return hashKey(this.seed, bytes, start, end);
  }

  /** Returns the id of the key, or 0 when the key is not in the table. */
  find(hash: number, bytes: Uint8Array, start: number, end: number): number {
    const { records } = this;
    const bucket = this.bucketOf(hash);
    let id = (this.chunks[bucket >>> chunkBits] as Int32Array)[bucket & chunkMask] as number;
    while (id !== 0) {
      const ints = records.ints[id >>> idBits] as Int32Array;
      const at = (id & idMask) * recordInts;
      if (
        ints[at + RecordInt.hash] === hash &&
        records.slab.equals(
          ints[at + RecordInt.keyRef] as number,
          ints[at + RecordInt.keyLength] as number,
          bytes,
          start,
          end,
        )
      ) {
        return id;
      }
      id = ints[at + RecordInt.next] as number;
    }
    return 0;
  }

  /** Adds a record that is not in the table yet. */
  insert(id: number, hash: number): void {
    this.link(id, this.bucketOf(hash));
    this.count += 1;
    if (this.count > this.levelBuckets + this.splitPointer) this.splitBucket();
  }

  /** Adds a record without splitting a bucket. Call {@link grow} before long when {@link isFull}. */
  insertUnsplit(id: number, hash: number): void {
    this.link(id, this.bucketOf(hash));
    this.count += 1;
  }

  get isFull(): boolean {
    return this.count > this.levelBuckets + this.splitPointer;
  }

  /**
   * Doubles the table and links all records again. They are read in order, so this is much faster than to split one
   * bucket after the other. Nothing else may use the table before the last step.
   */
  *grow(): Steps<void> {
    const { records, chunks } = this;
    this.levelBuckets *= 2;
    this.splitPointer = 0;
    for (const chunk of chunks) {
      chunk.fill(0);
      yield;
    }
    while (chunks.length << chunkBits < this.levelBuckets) {
      chunks.push(new Int32Array(chunkMask + 1));
      yield;
    }
    for (let id = 1; id < records.idEnd; id++) {
      if (id % relinksInStep === 0) yield;
      if (records.isUsed(id)) this.link(id, this.bucketOf(records.int(id, RecordInt.hash)));
    }
  }

  /**
   * Reads everything that {@link find} needs for the hashes of these records. Unlike the reads of `find`, these do not
   * depend on each other, so the processor waits for many of them at once, and finds them in its cache later.
   */
  warmUp(ids: Int32Array, count: number): void {
    const { records } = this;
    let read = 0;
    for (let i = 0; i < count; i++) {
      const bucket = this.bucketOf(records.int(ids[i] as number, RecordInt.hash));
      const first = (this.chunks[bucket >>> chunkBits] as Int32Array)[bucket & chunkMask] as number;
      read ^= records.int(first, RecordInt.hash);
    }
    // This cannot be true. Without a use of the result, the compiler could leave out the reads.
    if (read > 0xffff_ffff) throw new Error('not an integer');
  }

  remove(id: number): void {
    const { records } = this;
    const bucket = this.bucketOf(records.int(id, RecordInt.hash));
    const next = records.int(id, RecordInt.next);
    const chunk = this.chunks[bucket >>> chunkBits] as Int32Array;
    this.count -= 1;
    let at = chunk[bucket & chunkMask] as number;
    if (at === id) {
      chunk[bucket & chunkMask] = next;
      return;
    }
    for (;;) {
      const following = records.int(at, RecordInt.next);
      if (following === id) break;
      at = following;
    }
    (records.ints[at >>> idBits] as Int32Array)[(at & idMask) * recordInts + RecordInt.next] = next;
  }

  private bucketOf(hash: number): number {
    const bucket = hash & (this.levelBuckets - 1);
    return bucket < this.splitPointer ? hash & (this.levelBuckets * 2 - 1) : bucket;
  }

  private link(id: number, bucket: number): void {
    const chunk = this.chunks[bucket >>> chunkBits] as Int32Array;
    const ints = this.records.ints[id >>> idBits] as Int32Array;
    ints[(id & idMask) * recordInts + RecordInt.next] = chunk[bucket & chunkMask] as number;
    chunk[bucket & chunkMask] = id;
  }

  private splitBucket(): void {
    const from = this.splitPointer;
    const to = this.levelBuckets + from;
    if (to >>> chunkBits === this.chunks.length) this.chunks.push(new Int32Array(chunkMask + 1));
    const chunk = this.chunks[from >>> chunkBits] as Int32Array;
    let id = chunk[from & chunkMask] as number;
    chunk[from & chunkMask] = 0;
    this.splitPointer += 1;
    if (this.splitPointer === this.levelBuckets) {
      this.levelBuckets *= 2;
      this.splitPointer = 0;
    }
    while (id !== 0) {
      const next = this.records.int(id, RecordInt.next);
      this.link(id, this.bucketOf(this.records.int(id, RecordInt.hash)));
      id = next;
    }
  }
}
