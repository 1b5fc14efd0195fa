import { readUint64BE } from '@quorate/base';
import { isRevisionKey } from '@quorate/storage';

/** The place of a record in the history: its revision, followed by 32 bits for its number within the revision. */
export type Position = bigint;

/** The positions from `from` up to, but not including, `to`. */
export interface Span {
  readonly from: Position;
  readonly to: Position;
}

/** The revisions from `first` to `last`. */
export interface Revisions {
  readonly first: number;
  readonly last: number;
}

export const positionOf = (main: number, sub = 0): Position => (BigInt(main) << 32n) + BigInt(sub);
export const mainOf = (position: Position): number => Number(position >> 32n);
export const subOf = (position: Position): number => Number(position & 0xffff_ffffn);
/** Returns the first position after a revision. */
export const after = (revision: number): Position => positionOf(revision + 1);
export const later = (a: Position, b: Position): Position => (a > b ? a : b);
export const earlier = (a: Position, b: Position): Position => (a < b ? a : b);
export const byStart = (a: Span, b: Span): number => Number(a.from - b.from);

/** Revision 1 has no records. */
export const allPositions: Span = { from: after(1), to: after(Number.MAX_SAFE_INTEGER - 1) };

export const revisionsOf = ({ from, to }: Span): Revisions => ({ first: mainOf(from), last: mainOf(to - 1n) });

/** @returns undefined if the bytes are no key of bucket `key` */
export function positionOfKey(key: Uint8Array): Position | undefined {
  if (!isRevisionKey(key, 0, key.length)) return undefined;
  return positionOf(readUint64BE(key, 0), readUint64BE(key, 9));
}

/** Tells whether a history without a compaction can have no record between these two. */
export const follows = (previous: Position, next: Position): boolean =>
  next === previous + 1n || next === after(mainOf(previous));

/** Appends revisions to an ascending list, as a part of its last element if they touch that element. */
export function appendRevisions(list: Revisions[], { first, last }: Revisions): void {
  const previous = list.at(-1);
  if (previous === undefined || first > previous.last + 1) list.push({ first, last });
  else list[list.length - 1] = { first: previous.first, last: Math.max(previous.last, last) };
}

/** Returns the index of the first element that passes a test which all later elements pass too. */
export function firstPassing<Element>(list: ArrayLike<Element>, passes: (element: Element) => boolean): number {
  let [low, high] = [0, list.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (passes(list[middle] as Element)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Tells whether a list has a revision from `first` to `last`. */
export const overlaps = (ascending: readonly Revisions[], first: number, last: number): boolean =>
  first <= last && (ascending[firstPassing(ascending, (one) => one.last >= first)]?.first ?? Number.NaN) <= last;

export const hasRevision = (ascending: readonly Revisions[], revision: number): boolean =>
  overlaps(ascending, revision, revision);
