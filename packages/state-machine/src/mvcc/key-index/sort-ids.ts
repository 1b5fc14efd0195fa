import type { Steps } from '@quorate/base';
import { HeadSorter, insertionSortMax } from './head-sorter.ts';
import type { KeyRecords } from './key-records.ts';
import { firstHeadAtLeast } from './tree-node.ts';

/** A step sorts small groups until it has passed this many ids. */
const stepIds = 1 << 10;

/** Describes ids that are sorted by their heads, up to the position `end`. */
interface Group {
  readonly end: number;
  /** Keys with equal heads are equal in this many bytes, if a short key counts as filled with zeros. */
  readonly known: number;
}

/**
 * Sorts the ids of different keys in place. It sorts them by the first bytes of their keys as numbers, and then sorts
 * each run of equal numbers by the next bytes. A comparison of two keys would usually miss the processor's cache.
 * @param heads is memory for a number per id
 * @param onProgress receives the number of ids that are in their final place
 */
export function* sortIds(
  records: KeyRecords,
  ids: Int32Array,
  heads: Uint32Array,
  onProgress: (sorted: number) => void,
): Steps<void> {
  if (ids.length === 0) return;
  const sorter = new HeadSorter(records, ids, heads);
  // Each group is a run of the group before it. Clients choose the keys, so a recursion could overflow the stack.
  const groups: Group[] = [{ end: ids.length, known: yield* sorter.sort(0, ids.length, 0) }];
  let stepEnd = stepIds;
  let position = 0;
  for (let group = groups.at(-1); group !== undefined; group = groups.at(-1)) {
    const { known } = group;
    position = skipSingles(heads, position, group.end, stepEnd);
    if (position >= stepEnd) {
      stepEnd = position + stepIds;
      onProgress(position);
      yield;
    } else if (position === group.end) groups.pop();
    else {
      const end = endOfRun(heads, position, group.end);
      // If a run has keys of fewer than `known` bytes, then their plain head ends in a zero.
      if (((heads[position] as number) & 0xff) === 0) position += sortShortKeys(records, ids, position, end, known);
      const length = end - position;
      if (length < 2) position = end;
      else if (length <= insertionSortMax) groups.push({ end, known: sorter.sortSmall(position, end, known) });
      else {
        groups.push({ end, known: yield* sorter.sort(position, end, known) });
        if (length >= stepIds) yield;
      }
    }
  }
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
