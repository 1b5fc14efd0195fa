import type { etcdserverpb } from '@quorate/api';
import { type Interval, IntervalTree, latin1FromBytes, latin1ToBytes, openEnd, type Steps } from '@quorate/base';
import { clientKeysFrom } from './interval.ts';
import { openEnd as openKeyEnd } from './key-index/index.ts';
import { recordLengthOf } from './key-value.ts';
import type { MvccStore } from './store.ts';
import { recordOverheadBytes } from './superseded-records.ts';

/** A number of keys, and the bytes that their current records take in the database. History does not count. */
export interface KeysSize {
  readonly keys: number;
  readonly bytes: number;
}

interface TrackedRange extends Interval {
  keys: number;
  bytes: number;
  /** The size includes only the keys before this key, until the first scan is complete. */
  countedEnd: string;
  isTracked: boolean;
}

const keysPerStep = 1024;

/**
 * Keeps the size of some ranges of keys up to date. It counts a new range once, in slices, and then follows the changes
 * of the store. The size of a range is too low until that count is complete.
 */
export class RangeSizes {
  private readonly store: MvccStore;
  private readonly onDelete: ((id: number) => void) | undefined;
  private readonly tree = new IntervalTree<TrackedRange>();
  private ranges = new Map<string, TrackedRange>();
  private readonly found: TrackedRange[] = [];

  /**
   * A store can have only one such object.
   * @param onDelete receives the id of each deleted key, while any range is tracked
   */
  constructor(store: MvccStore, onDelete?: (id: number) => void) {
    this.store = store;
    this.onDelete = onDelete;
  }

  /**
   * Tracks these ranges instead of the previous ranges. A range that stays is not counted again.
   * @returns a size for each range, which changes with the store
   */
  track(intervals: readonly Interval[]): KeysSize[] {
    const previous = this.ranges;
    this.ranges = new Map();
    const sizes = intervals.map((interval) => {
      const name = JSON.stringify([interval.key, interval.end]);
      const range = this.ranges.getOrInsertComputed(name, () => previous.get(name) ?? this.add(interval));
      return range;
    });
    for (const [name, range] of previous) {
      if (this.ranges.has(name)) continue;
      range.isTracked = false;
      this.tree.remove(range);
    }
    this.store.superseded.onResize = sizes.length === 0 ? undefined : this.resized;
    return sizes;
  }

  private add({ key, end }: Interval): TrackedRange {
    const range = { key, end, keys: 0, bytes: 0, countedEnd: key, isTracked: true };
    this.tree.insert(range);
    void this.store.slices.finishSteps(this.count(range));
    return range;
  }

  private *count(range: TrackedRange): Steps<void> {
    const { index, superseded } = this.store;
    const end = range.end === openEnd ? openKeyEnd : latin1ToBytes(range.end);
    while (range.isTracked && range.countedEnd !== range.end) {
      const next = index.scanBatch(clientKeysFrom(latin1ToBytes(range.countedEnd)), end, keysPerStep, (id) => {
        if (!index.isLive(id)) return;
        range.keys++;
        range.bytes += superseded.liveBytes(id);
      });
      range.countedEnd = next === undefined ? range.end : latin1FromBytes(next);
      yield;
    }
  }

  private readonly resized = (id: number, previousBytes: number, bytes: number): void => {
    if (bytes === previousBytes) return;
    if (bytes === 0) this.onDelete?.(id);
    const { found } = this;
    const key = this.store.index.keyText(id);
    this.tree.collect(key, found);
    for (let range = found.pop(); range !== undefined; range = found.pop()) {
      if (key >= range.countedEnd) continue;
      range.keys += Math.sign(bytes) - Math.sign(previousBytes);
      range.bytes += bytes - previousBytes;
    }
  };
}

/** Describes what a put would add to the size of its range. */
export interface Growth extends KeysSize {
  /** The id of the existing key in the index, or 0 for a new key. */
  readonly id: number;
  /** The size of the existing key's record. */
  readonly previousBytes: number;
}

/**
 * Returns what a put would add to the size of its range now. The bytes are negative if the value gets shorter. They do
 * not include that the revisions and the lease in an existing record can get longer, so a value of the same length
 * always adds nothing.
 */
export function growthOf(store: MvccStore, put: etcdserverpb.PutRequest): Growth {
  const { index, superseded } = store;
  const { key, value } = put;
  const id = store.liveId(key, 0, key.length);
  if (id === 0) {
    const revision = store.currentRevision + 1;
    const length = recordLengthOf(key.length, revision, revision, 1, value.length, put.lease);
    return { keys: 1, bytes: recordOverheadBytes + length, id, previousBytes: 0 };
  }
  const previousBytes = superseded.liveBytes(id);
  if (put.ignoreValue) return { keys: 0, bytes: 0, id, previousBytes };
  const lease = store.leaseOf(id);
  const length = recordLengthOf(key.length, index.create(id), index.main(id), index.version(id), value.length, lease);
  return { keys: 0, bytes: recordOverheadBytes + length - previousBytes, id, previousBytes };
}
