import { assert, type Steps } from '@quorate/base';
import { batchKeys } from './key-batch.ts';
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

/** Returns the bit of a key in the filter of its bucket. The bucket depends only on lower bits of the hash. */
function filterBitOf(hash: number): number {
  return hash >>> 29;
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
  /**
   * Has a byte for each bucket, in which each key of the bucket sets one bit. So {@link insertBatch} finds that most
   * new keys are new without reading a record. {@link finishBatches} frees the filter.
   */
  private filter = new Uint8Array(initialBuckets);
  /** {@link insertBatch} uses these arrays. For each record, `mayExist` is 1 if its bucket has the same hash. */
  private readonly buckets = new Int32Array(batchKeys);
  private readonly firstIds = new Int32Array(batchKeys);
  private readonly mayExist = new Uint8Array(batchKeys);
  /** These hold the next id of each chain that the search still follows, and the place of its record in the batch. */
  private readonly chainIds = new Int32Array(batchKeys);
  private readonly chainPlaces = new Int32Array(batchKeys);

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

  get isFull(): boolean {
    return this.count > this.levelBuckets + this.splitPointer;
  }

  /**
   * Makes the table two or four times as large. The larger step saves a pass over all records.
   * @param expectedCount an estimate of the final number of keys. If it is too high, {@link finishBatches} frees the
   * memory.
   */
  grow(expectedCount: number): Steps<void> {
    return this.resize(this.levelBuckets * (expectedCount > 2 * this.levelBuckets ? 4 : 2));
  }

  /** Ends the calls of {@link insertBatch}. It halves a table that {@link grow} has made too large. */
  *finishBatches(): Steps<void> {
    const isTooLarge = this.levelBuckets > initialBuckets && 2 * this.count <= this.levelBuckets;
    if (isTooLarge) yield* this.resize(this.levelBuckets / 2);
    this.filter = new Uint8Array(0);
  }

  /**
   * Links all records again. They are read in order, so this is much faster than to split one bucket after the other.
   * Nothing else may use the table before the last step.
   */
  private *resize(buckets: number): Steps<void> {
    const { records, chunks } = this;
    this.levelBuckets = buckets;
    this.splitPointer = 0;
    this.filter = new Uint8Array(buckets);
    chunks.length = Math.min(chunks.length, Math.ceil(buckets / (chunkMask + 1)));
    for (const chunk of chunks) {
      chunk.fill(0);
      yield;
    }
    while (chunks.length << chunkBits < this.levelBuckets) {
      chunks.push(new Int32Array(chunkMask + 1));
      yield;
    }
    for (let from = 1; from < records.idEnd; from += relinksInStep) {
      this.relink(from, Math.min(records.idEnd, from + relinksInStep));
      yield;
    }
  }

  /**
   * Inserts the records `ids[from, to)` in order, at most {@link batchKeys} of them. If the table already has the key
   * of a record, the record is not inserted. The method splits no bucket, so call {@link grow} when {@link isFull}.
   * @param found receives the id under which the table has each key
   */
  insertBatch(ids: Int32Array, hashes: Int32Array, from: number, to: number, found: Int32Array): void {
    const { chunks, filter, buckets, firstIds, mayExist } = this;
    assert(filter.length === this.levelBuckets && this.splitPointer === 0, 'a batch is inserted after the load');
    const { ints: recordChunks } = this.records;
    const [bits, mask, stride] = [idBits | 0, idMask | 0, recordInts | 0];
    const { next } = RecordInt;
    const count = to - from;
    for (let i = 0; i < count; i++) buckets[i] = (hashes[from + i] as number) & (filter.length - 1);
    this.searchHashes(hashes, from, count);
    for (let i = 0; i < count; i++) {
      const id = ids[from + i] as number;
      const bucket = buckets[i] as number;
      const chunk = chunks[bucket >>> chunkBits] as Int32Array;
      const first = chunk[bucket & chunkMask] as number;
      // An earlier record of the batch may have the same key. It has then changed the first id of the bucket.
      const existing = mayExist[i] === 0 && first === firstIds[i] ? 0 : this.findKeyOf(id);
      found[from + i] = existing === 0 ? id : existing;
      if (existing !== 0) continue;
      (recordChunks[id >>> bits] as Int32Array)[(Math.imul(id & mask, stride) + next) | 0] = first;
      chunk[bucket & chunkMask] = id;
      filter[bucket] = (filter[bucket] as number) | (1 << filterBitOf(hashes[from + i] as number));
      this.count += 1;
    }
  }

  /**
   * Sets `firstIds` and `mayExist` for the buckets of a batch. It follows all chains at the same time, one link per
   * round, so that the processor waits for many cache misses at once. See KeyBatch.
   */
  private searchHashes(hashes: Int32Array, from: number, count: number): void {
    const { chunks, filter, buckets, firstIds, mayExist, chainIds, chainPlaces } = this;
    const { ints: recordChunks } = this.records;
    const [bits, mask, stride] = [idBits | 0, idMask | 0, recordInts | 0];
    const { hash, next } = RecordInt;
    const [bucketBits, bucketMask] = [chunkBits | 0, chunkMask | 0];
    for (let i = 0; i < count; i++) {
      const bucket = buckets[i] as number;
      firstIds[i] = (chunks[bucket >>> bucketBits] as Int32Array)[bucket & bucketMask] as number;
    }
    for (let i = 0; i < count; i++) chainIds[i] = filter[buckets[i] as number] as number;
    for (let i = 0; i < count; i++) {
      const isInFilter = ((chainIds[i] as number) >>> filterBitOf(hashes[from + i] as number)) & 1;
      chainIds[i] = Math.imul(firstIds[i] as number, isInFilter);
      chainPlaces[i] = i;
      mayExist[i] = 0;
    }
    for (let left = this.dropEndedChains(count); left > 0; left = this.dropEndedChains(left)) {
      for (let i = 0; i < left; i++) {
        const id = chainIds[i] as number;
        const ints = recordChunks[id >>> bits] as Int32Array;
        const at = Math.imul(id & mask, stride);
        chainIds[i] = ints[(at + next) | 0] as number;
        const place = chainPlaces[i] as number;
        if (ints[(at + hash) | 0] === hashes[from + place]) mayExist[place] = 1;
      }
    }
  }

  /** Moves the chains that have another id to the front. @returns their number */
  private dropEndedChains(count: number): number {
    const { chainIds, chainPlaces } = this;
    let kept = 0;
    for (let i = 0; i < count; i++) {
      const id = chainIds[i] as number;
      chainIds[kept] = id;
      chainPlaces[kept] = chainPlaces[i] as number;
      // This adds 1 for each id above 0. The processor could not predict a condition here.
      kept += ((0 - id) | 0) >>> 31;
    }
    return kept;
  }

  /** Returns the id under which the table has the key of a record that is not in the table, or 0. */
  private findKeyOf(id: number): number {
    const { records } = this;
    const ref = records.int(id, RecordInt.keyRef);
    const start = records.slab.positionOf(ref);
    return this.find(records.int(id, RecordInt.hash), records.slab.chunkOf(ref), start, start + records.keyLength(id));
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

  /**
   * Links the used records of [from, to) into a table without split buckets. See KeyBatch for the shape of the loop.
   */
  private relink(from: number, to: number): void {
    const { chunks, filter } = this;
    const { ints: recordChunks } = this.records;
    const [bits, mask, stride] = [idBits | 0, idMask | 0, recordInts | 0];
    const [bucketBits, bucketMask, hashMask] = [chunkBits | 0, chunkMask | 0, this.levelBuckets - 1];
    const { hash, keyLength, next } = RecordInt;
    for (let id = from; id < to; id++) {
      const ints = recordChunks[id >>> bits] as Int32Array;
      const at = Math.imul(id & mask, stride);
      if ((ints[(at + keyLength) | 0] as number) < 0) continue;
      const code = ints[(at + hash) | 0] as number;
      const bucket = code & hashMask;
      filter[bucket] = (filter[bucket] as number) | (1 << filterBitOf(code));
      const chunk = chunks[bucket >>> bucketBits] as Int32Array;
      ints[(at + next) | 0] = chunk[bucket & bucketMask] as number;
      chunk[bucket & bucketMask] = id;
    }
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
