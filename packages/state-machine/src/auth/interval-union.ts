import type { KeyRange } from '@quorate/api';
import { compareBytes, latin1FromBytes, lowerBound } from '@quorate/base';
import { GrantTree } from './grant-tree.ts';
import type { Interval } from './interval.ts';

/**
 * Returns whether a grant permits any key. Old releases of etcd have stored other grants too. They take an empty key
 * for a key after all others, so such a grant permits nothing, whatever its end is.
 */
export function isValidGrant({ key, rangeEnd }: KeyRange): boolean {
  return key.length > 0 && (rangeEnd.length === 0 || isOpen(rangeEnd) || compareBytes(key, rangeEnd) < 0);
}

/**
 * Represents a set of keys, built from intervals in the API's (key, range_end) form. It merges overlapping and adjacent
 * intervals, so that one request can use the permissions of several grants.
 */
export class IntervalUnion {
  /** The intervals are in ascending order, with gaps between them. */
  readonly intervals: readonly Interval[];
  private readonly ranges: readonly KeyRange[];
  private readonly ordersByEnd: boolean;
  /** The first check of an inverted interval creates the tree. */
  private tree: GrantTree | undefined = undefined;
  /** The starts and the ends of the intervals alternate, as latin1 strings. The first call of {@link has} sets them. */
  private bounds: readonly string[] | undefined = undefined;

  /** @param ordersByEnd see {@link GrantTree} */
  constructor(ranges: readonly KeyRange[], ordersByEnd = true) {
    this.ranges = ranges;
    this.ordersByEnd = ordersByEnd;
    const sorted = ranges
      .filter(isValidGrant)
      .map(intervalOf)
      .sort((a, b) => compareBytes(a.start, b.start));
    const merged: Interval[] = [];
    for (const next of sorted) {
      const last = merged.at(-1);
      if (last === undefined || (last.end !== undefined && compareBytes(last.end, next.start) < 0)) merged.push(next);
      else merged[merged.length - 1] = { start: last.start, end: laterEnd(last.end, next.end) };
    }
    this.intervals = merged;
  }

  /** Returns whether the set has every key of the interval. As in etcd, the start of an inverted interval decides. */
  covers(key: Uint8Array, rangeEnd: Uint8Array): boolean {
    if (rangeEnd.length > 0 && !isOpen(rangeEnd) && compareBytes(rangeEnd, key) <= 0) {
      this.tree ??= new GrantTree(this.ranges.map(intervalOf), this.ordersByEnd);
      return this.tree.findsGrant(key, rangeEnd);
    }
    const around = this.intervalContaining(key);
    if (around === undefined) return false;
    if (rangeEnd.length === 0 || around.end === undefined) return true;
    return !isOpen(rangeEnd) && compareBytes(rangeEnd, around.end) <= 0;
  }

  /** Does the same for one latin1 key. */
  has(key: string): boolean {
    this.bounds ??= this.intervals.flatMap(({ start, end }) =>
      (end === undefined ? [start] : [start, end]).map((bound) => latin1FromBytes(bound)),
    );
    const below = lowerBound(this.bounds, key);
    return (this.bounds[below] === key ? below + 1 : below) % 2 === 1;
  }

  private intervalContaining(key: Uint8Array): Interval | undefined {
    let low = 0;
    let high = this.intervals.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes((this.intervals[middle] as Interval).start, key) <= 0) low = middle + 1;
      else high = middle;
    }
    const found = this.intervals[low - 1];
    return found === undefined || (found.end !== undefined && compareBytes(key, found.end) >= 0) ? undefined : found;
  }
}

function intervalOf({ key, rangeEnd }: KeyRange): Interval {
  if (isOpen(rangeEnd)) return { start: key, end: undefined };
  if (rangeEnd.length > 0) return { start: key, end: rangeEnd };
  const end = new Uint8Array(key.length + 1);
  end.set(key);
  return { start: key, end };
}

/** Returns whether range_end is the single byte 0, which means that there is no end. */
function isOpen(rangeEnd: Uint8Array): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0;
}

function laterEnd(a: Uint8Array | undefined, b: Uint8Array | undefined): Uint8Array | undefined {
  if (a === undefined || b === undefined) return undefined;
  return compareBytes(a, b) < 0 ? b : a;
}
