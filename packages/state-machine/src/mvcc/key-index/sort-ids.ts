import type { Steps } from '@quorate/base';
import { HeadSorter, type SortedHeads } from './head-sorter.ts';
import type { KeyRecords } from './key-records.ts';
import { headBytes } from './key-slab.ts';

/**
 * At most this many ids are sorted at once. That takes a few milliseconds, and their keys fit into the processor's
 * cache.
 */
const groupMax = 1 << 14;
/** Smaller groups are visited together. */
const visitMin = 1 << 10;
const insertionSortMax = 12;

/**
 * Sorts ids by their keys and passes them to `visit` in groups. It sorts them by four bytes of their keys as numbers,
 * and then sorts each run of equal numbers by the next bytes.
 *
 * A comparison of two keys usually misses the processor's cache twice. This method misses it about once per key and
 * level, and the processor can wait for many of these misses at once.
 * @param prefix the number of bytes with which all keys begin
 */
export function* sortIds(
  records: KeyRecords,
  ids: Int32Array,
  visit: (sorted: Int32Array) => void,
  prefix = 0,
): Steps<void> {
  const { length } = ids;
  if (length <= groupMax) {
    sortRun(records, ids, prefix);
    visit(ids);
    yield;
    return;
  }
  const heads = new HeadSorter(length);
  const shared = yield* heads.read(records, ids, prefix);
  const next = prefix + shared;
  if (shared === headBytes) {
    const short = sortShortKeys(records, ids, next, records.headOf(ids[0] as number, prefix));
    if (short > 0) visit(ids.subarray(0, short));
    yield* sortIds(records, ids.subarray(short), visit, next);
    return;
  }
  if (shared > 0) yield* heads.read(records, ids, next);
  yield* heads.sort();
  yield* sortRuns(records, yield* heads.take(), next + headBytes, visit);
}

/** Sorts each run of ids with equal heads by the rest of their keys, after `known` bytes. */
function* sortRuns(
  records: KeyRecords,
  { ids, heads }: SortedHeads,
  known: number,
  visit: (sorted: Int32Array) => void,
): Steps<void> {
  const { length } = ids;
  let unvisited = 0;
  for (let start = 0, end = 0; start < length; start = end) {
    for (end = start + 1; end < length && heads[end] === heads[start]; ) end++;
    const run = ids.subarray(start, end);
    const rest = run.length === 1 ? run : run.subarray(sortShortKeys(records, run, known, heads[start] as number));
    if (rest.length > groupMax) {
      visit(ids.subarray(unvisited, end - rest.length));
      yield* sortIds(records, rest, visit, known);
      unvisited = end;
      continue;
    }
    sortRun(records, rest, known);
    if (end - unvisited < visitMin && end < length) continue;
    visit(ids.subarray(unvisited, end));
    unvisited = end;
    yield;
  }
}

function sortRun(records: KeyRecords, ids: Int32Array, prefix: number): void {
  const { length } = ids;
  if (length <= insertionSortMax) {
    insertionSort(records, ids, prefix);
    return;
  }
  // A head and a position fit into one exact float together.
  const packed = new Float64Array(length);
  const shared = readHeads(records, ids, prefix, packed);
  const next = prefix + shared;
  if (shared === headBytes) {
    const head = records.headOf(ids[0] as number, prefix);
    sortRun(records, ids.subarray(sortShortKeys(records, ids, next, head)), next);
    return;
  }
  if (shared > 0) readHeads(records, ids, next, packed);
  packed.sort();
  const before = ids.slice();
  let runStart = 0;
  let runHead = -1;
  for (let i = 0; i <= length; i++) {
    const code = i < length ? (packed[i] as number) : Number.POSITIVE_INFINITY;
    const head = Math.floor(code / groupMax);
    if (i < length) ids[i] = before[code - head * groupMax] as number;
    if (head === runHead) continue;
    if (i - runStart > 1) {
      const run = ids.subarray(runStart, i);
      sortRun(records, run.subarray(sortShortKeys(records, run, next + headBytes, runHead)), next + headBytes);
    }
    runStart = i;
    runHead = head;
  }
}

/**
 * Packs the heads after the prefix, with their positions.
 * @returns the number of bytes that all heads have in common
 */
function readHeads(records: KeyRecords, ids: Int32Array, prefix: number, packed: Float64Array): number {
  let different = 0;
  const first = records.headOf(ids[0] as number, prefix);
  for (let i = 0; i < ids.length; i++) {
    const head = records.headOf(ids[i] as number, prefix);
    different |= head ^ first;
    packed[i] = head * groupMax + i;
  }
  return Math.clz32(different) >> 3;
}

/**
 * Moves the keys that have at most `length` bytes to the front, in order. All keys have the same first `length` bytes,
 * where a short key counts as filled with zeros, so that it comes before all longer ones.
 * @param head the last four of these bytes. If they do not end in a zero, there is no short key.
 * @returns the number of these keys, which is small because their lengths differ
 */
function sortShortKeys(records: KeyRecords, ids: Int32Array, length: number, head: number): number {
  if ((head & 0xff) !== 0) return 0;
  let count = 0;
  for (let i = 0; i < ids.length; i++) {
    const id = ids[i] as number;
    if (records.keyLength(id) > length) continue;
    ids[i] = ids[count] as number;
    ids[count++] = id;
  }
  insertionSort(records, ids.subarray(0, count), 0);
  return count;
}

function insertionSort(records: KeyRecords, ids: Int32Array, prefix: number): void {
  for (let i = 1; i < ids.length; i++) {
    const id = ids[i] as number;
    let at = i;
    for (; at > 0 && records.compareIds(ids[at - 1] as number, id, prefix) > 0; at--) ids[at] = ids[at - 1] as number;
    ids[at] = id;
  }
}
