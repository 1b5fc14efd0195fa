import type { Steps } from '@quorate/base';
import { HeadPacker } from './head-packer.ts';
import { batchKeys, KeyBatch } from './key-batch.ts';
import type { KeyRecords } from './key-records.ts';
import { headBytes } from './key-slab.ts';

/** The number of ids that a step reads or moves. */
const stepIds = 1 << 12;
/** Up to this number of ids, an insertion sort is faster than a radix sort. */
export const insertionSortMax = 48;
/** From this number of ids on, a packed head is worth the time for its table. */
const packedIdsMin = 1 << 11;
const byteValues = 256;

/** Holds ids, and the head of the key of each id. */
interface Pairs {
  readonly ids: Int32Array;
  readonly heads: Uint32Array;
}

/**
 * Sorts a group of ids by the heads of their keys. A head is a number made of the first bytes after the prefix that all
 * keys of the group share. The sort is stable, so the next pass over a part of the group reads the records in the order
 * of their addresses.
 */
export class HeadSorter implements Pairs {
  readonly ids: Int32Array;
  readonly heads: Uint32Array;
  private readonly records: KeyRecords;
  private readonly batch: KeyBatch;
  private readonly unusedHeads = new Uint32Array(batchKeys);
  /** {@link warmUp} has read the keys before this position. */
  private warmEnd = 0;
  /** The radix sort moves the pairs between this memory and the group. Keys that are in order never need it. */
  private spare: Pairs = { ids: new Int32Array(0), heads: new Uint32Array(0) };
  /** Has 256 counters for each byte of a head, beginning with the least significant byte. */
  private readonly counts = new Int32Array(headBytes * byteValues);

  constructor(records: KeyRecords, ids: Int32Array, heads: Uint32Array) {
    this.records = records;
    this.batch = new KeyBatch(records);
    this.ids = ids;
    this.heads = heads;
  }

  /**
   * Sorts the group `ids[from, to)`, which has at most {@link insertionSortMax} ids.
   * @param known the keys have at least this many bytes, and these bytes are equal
   * @returns the number of bytes in which keys with equal heads are equal
   */
  sortSmall(from: number, to: number, known: number): number {
    const { ids, heads, batch } = this;
    if (to > this.warmEnd) this.warmUp(from);
    const first = ids[from] as number;
    batch.load(ids, from, to);
    const prefix = batch.sharedLength(first, known, this.records.keyLength(first));
    batch.readHeads(prefix, heads, from);
    for (let i = from + 1; i < to; i++) {
      const id = ids[i] as number;
      const head = heads[i] as number;
      let at = i;
      for (; at > from && (heads[at - 1] as number) > head; at--) {
        ids[at] = ids[at - 1] as number;
        heads[at] = heads[at - 1] as number;
      }
      ids[at] = id;
      heads[at] = head;
    }
    return prefix + headBytes;
  }

  /** Does the same as {@link sortSmall} for a group of any size. */
  *sort(from: number, to: number, known: number): Steps<number> {
    const { ids, heads, batch } = this;
    const first = ids[from] as number;
    let prefix = this.records.keyLength(first);
    yield* inSteps(from, to, (start, end) => {
      for (let at = start; at < end && prefix > known; at += batchKeys) {
        batch.load(ids, at, Math.min(end, at + batchKeys));
        prefix = batch.sharedLength(first, known, prefix);
      }
    });
    const packer = to - from < packedIdsMin ? undefined : yield* this.makePacker(from, to, prefix);
    let isAscending = true;
    yield* inSteps(from, to, (start, end) => {
      for (let at = start; at < end; at += batchKeys) {
        batch.load(ids, at, Math.min(end, at + batchKeys));
        if (packer === undefined) batch.readHeads(prefix, heads, at);
        else packer.pack(batch, heads, at);
      }
      isAscending &&= ascends(heads, Math.max(from, start - 1), end);
    });
    if (!isAscending) yield* this.radixSort(slice(this, from, to));
    return prefix + (packer?.width ?? headBytes);
  }

  private *makePacker(from: number, to: number, prefix: number): Steps<HeadPacker> {
    const { ids, batch } = this;
    const packer = new HeadPacker(prefix);
    yield* inSteps(from, to, (start, end) => {
      for (let at = start; at < end; at += batchKeys) {
        batch.load(ids, at, Math.min(end, at + batchKeys));
        packer.collect(batch);
      }
      if (start === from) packer.narrow();
    });
    packer.assignDigits();
    return packer;
  }

  /** Loads the keys of the next groups into the cache. A small group alone would wait for each of its misses. */
  private warmUp(from: number): void {
    this.warmEnd = Math.min(this.ids.length, from + batchKeys);
    this.batch.load(this.ids, from, this.warmEnd);
    this.batch.readHeads(0, this.unusedHeads, 0);
  }

  /** Sorts by one byte after the other, beginning with the least significant byte. */
  private *radixSort(group: Pairs): Steps<void> {
    const { counts } = this;
    const { length } = group.ids;
    if (this.spare.ids.length < length) this.spare = { ids: new Int32Array(length), heads: new Uint32Array(length) };
    counts.fill(0);
    yield* inSteps(0, length, (start, end) => countBytes(group.heads, start, end, counts));
    let source = group;
    let target = this.spare;
    for (let byte = 0; byte < headBytes; byte++) {
      if (!countsToPositions(counts, byte, length)) continue;
      yield* inSteps(0, length, (start, end) => distribute(source, start, end, byte, counts, target));
      [source, target] = [target, source];
    }
    if (source === group) return;
    yield* inSteps(0, length, (start, end) => {
      group.ids.set(source.ids.subarray(start, end), start);
      group.heads.set(source.heads.subarray(start, end), start);
    });
  }
}

/** Passes [from, to) to `work` in pieces, and pauses between them. */
function* inSteps(from: number, to: number, work: (start: number, end: number) => void): Steps<void> {
  for (let start = from; start < to; start += stepIds) {
    if (start > from) yield;
    work(start, Math.min(to, start + stepIds));
  }
}

function slice({ ids, heads }: Pairs, from: number, to: number): Pairs {
  return { ids: ids.subarray(from, to), heads: heads.subarray(from, to) };
}

function ascends(heads: Uint32Array, from: number, to: number): boolean {
  for (let i = from + 1; i < to; i++) if ((heads[i - 1] as number) > (heads[i] as number)) return false;
  return true;
}

function countBytes(heads: Uint32Array, from: number, to: number, counts: Int32Array): void {
  for (let i = from; i < to; i++) {
    const head = heads[i] as number;
    (counts[head & 0xff] as number)++;
    (counts[0x100 | ((head >>> 8) & 0xff)] as number)++;
    (counts[0x200 | ((head >>> 16) & 0xff)] as number)++;
    (counts[0x300 | (head >>> 24)] as number)++;
  }
}

/**
 * Replaces each counter of a byte with the position of the first pair that has its value.
 * @returns false if the byte is equal in all `length` heads, so that no pair has to move
 */
function countsToPositions(counts: Int32Array, byte: number, length: number): boolean {
  let position = 0;
  for (let i = byte * byteValues; position < length; i++) {
    const count = counts[i] as number;
    if (count === length) return false;
    counts[i] = position;
    position += count;
  }
  return true;
}

function distribute(source: Pairs, from: number, to: number, byte: number, positions: Int32Array, target: Pairs): void {
  const { ids, heads } = source;
  const { ids: targetIds, heads: targetHeads } = target;
  const first = byte * byteValues;
  const shift = 8 * byte;
  for (let i = from; i < to; i++) {
    const head = heads[i] as number;
    const at = (positions[first | ((head >>> shift) & 0xff)] as number)++;
    targetIds[at] = ids[i] as number;
    targetHeads[at] = head;
  }
}
