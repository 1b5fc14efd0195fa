import type { Steps } from '@quorate/base';
import { HeadSorter, insertionSortMax } from './head-sorter.ts';
import type { KeyRecords } from './key-records.ts';
import { headBytes } from './key-slab.ts';
import { firstHeadAtLeast } from './tree-node.ts';

/** The visitor gets about this many ids at once, while their keys are still in the processor's cache. */
const visitIds = 1 << 10;

/** Describes ids that are sorted by their heads, up to the position `end`. */
interface Group {
  readonly end: number;
  /** Keys with equal heads are equal in this many bytes, if a short key counts as filled with zeros. */
  readonly known: number;
}

/**
 * Sorts the ids of different keys, and passes them to `visit` in pieces. It sorts them by four bytes of their keys as
 * numbers, and then sorts each run of equal numbers by the next bytes.
 *
 * A comparison of two keys usually misses the processor's cache twice. This method misses it about once per key and
 * level, and the processor can wait for many of these misses at once.
 */
export function* sortIds(records: KeyRecords, ids: Int32Array, visit: (sorted: Int32Array) => void): Steps<void> {
  if (ids.length === 0) return;
  const sorter = new HeadSorter(records, ids);
  // Each group is a run of the group before it. Clients choose the keys, so a recursion could overflow the stack.
  const groups: Group[] = [{ end: ids.length, known: (yield* sorter.sort(0, ids.length, 0)) + headBytes }];
  let visited = 0;
  let position = 0;
  for (let group = groups.at(-1); group !== undefined; group = groups.at(-1)) {
    const { known } = group;
    position = skipSingles(sorter.heads, position, group.end, visited + visitIds);
    if (position - visited >= visitIds) {
      visit(ids.subarray(visited, position));
      visited = position;
      yield;
    } else if (position === group.end) groups.pop();
    else {
      const end = endOfRun(sorter.heads, position, group.end);
      // A key that ends before the end of its head has a zero in the last byte of the head.
      if (((sorter.heads[position] as number) & 0xff) === 0)
        position += sortShortKeys(records, ids, position, end, known);
      const length = end - position;
      if (length < 2) position = end;
      else if (length <= insertionSortMax)
        groups.push({ end, known: sorter.sortSmall(position, end, known) + headBytes });
      else {
        groups.push({ end, known: (yield* sorter.sort(position, end, known)) + headBytes });
        if (length >= visitIds) yield;
      }
    }
  }
  visit(ids.subarray(visited));
}

/** Skips the ids whose head is unique in `heads[from, to)`, because they are in place. It stops at `positionMax`. */
function skipSingles(heads: Uint32Array, from: number, to: number, positionMax: number): number {
  let position = from;
  const end = Math.min(to, positionMax);
  while (position < end && (position + 1 === to || heads[position] !== heads[position + 1])) position++;
  return position;
}

/** Returns the position after the last head that equals `heads[from]`. */
function endOfRun(heads: Uint32Array, from: number, to: number): number {
  const head = heads[from] as number;
  const near = Math.min(to, from + insertionSortMax);
  for (let end = from + 1; end < near; end++) if (heads[end] !== head) return end;
  return firstHeadAtLeast(heads, near, to, head + 1);
}

/**
 * Moves the keys of a run that have at most `length` bytes to its front, in order. These keys differ only in the number
 * of zeros at their end, so a shorter key comes first.
 * @returns the number of these keys, which is at most five
 */
function sortShortKeys(records: KeyRecords, ids: Int32Array, from: number, to: number, length: number): number {
  let end = from;
  for (let i = from; i < to; i++) {
    const id = ids[i] as number;
    const keyLength = records.keyLength(id);
    if (keyLength > length) continue;
    ids[i] = ids[end] as number;
    let at = end++;
    for (; at > from && records.keyLength(ids[at - 1] as number) > keyLength; at--) ids[at] = ids[at - 1] as number;
    ids[at] = id;
  }
  return end - from;
}
