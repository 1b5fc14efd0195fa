import { etcdserverpb } from '@quorate/api';
import { latin1FromBytes, openEnd } from '@quorate/base';
import { intervalEnd } from './interval.ts';
import { hasRevisionFilter } from './range-reader.ts';
import type { MvccStore } from './store.ts';

const { CompareTarget, SortTarget } = etcdserverpb;

/** What the reads and deletes of a write will cost when it is applied. All later writes wait for them. */
export interface WriteEstimate {
  /** The keys that it visits in both branches, including deleted keys that are not compacted. */
  readonly keys: number;
  /** The number of its ranges that take longer if earlier writes add keys to them. */
  readonly scans: number;
  /** The bytes that it reads in both branches. */
  readonly readBytes: number;
  /** The size of the larger response. */
  readonly responseBytes: number;
  /** The memory that its deletes need until they are in the database file. */
  readonly deleteBytes: number;
  /** It reads the store several times over, which no client needs. */
  readonly isExcessive: boolean;
}

/** A range is counted exactly up to this number of keys. The rest of a longer range is estimated. */
const exactKeysMax = 1024;
/** After this number of keys of all its ranges, a transaction gets only a small sample of each further range. */
const exactKeysPerTxnMax = 32 * 1024;
const sampledKeysMin = 8;
/** A write may read this many times the store, and the fixed amounts below in addition. */
const passesMax = { keys: 4, bytes: 2 };
const spareKeys = 200_000;
const spareBytes = 200_000_000;
/** The size of a key-value without its key and its value. */
const metadataBytes = 32;
/** A deleted key needs this much besides its bytes: for its tombstone, and for its last revision in the index. */
const deletedKeyBytes = 100;

interface Keys {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** How an operation uses the keys of its range. */
interface Use {
  /** It reads all values, to compare or sort them. */
  readonly readsValues?: boolean;
  readonly returns?: 'keys' | 'values' | undefined;
  readonly deletes?: boolean;
  /** It returns at most this many keys. */
  readonly limit?: number;
  /** It visits no keys after the limit. */
  readonly endsAtLimit?: boolean;
}

/** Estimates a transaction from the key index. It reads no record, and takes a few milliseconds at most. */
export function estimateWrite(store: MvccStore, request: etcdserverpb.TxnRequest): WriteEstimate {
  const estimator = new Estimator(store);
  const responseBytes = estimator.txn(request);
  const { keyCount, liveCount } = store.index;
  const { longRanges, longValueRanges } = estimator;
  const storeBytes = store.backend.sizeInUse();
  // Nobody knows where the deleted keys and the long values are, but ranges that do not overlap cannot share them.
  const keys = estimator.keys + overlapOf(longRanges) * (keyCount - liveCount);
  const readBytes = estimator.readBytes + overlapOf(longValueRanges) * storeBytes;
  const isExcessive =
    keys > passesMax.keys * keyCount + spareKeys || readBytes > passesMax.bytes * storeBytes + spareBytes;
  // No key is deleted twice.
  const deleteBytes = estimator.deleteBytes * Math.min(1, liveCount / Math.max(estimator.deletedKeys, 1));
  const { scans } = estimator;
  return { keys, scans, readBytes: readBytes + responseBytes, responseBytes, deleteBytes, isExcessive };
}

class Estimator {
  keys = 0;
  scans = 0;
  readBytes = 0;
  /** These fields count only the deletes of long ranges. */
  deletedKeys = 0;
  deleteBytes = 0;
  /** The ranges that are not counted exactly, and those of them whose values are all read. */
  readonly longRanges: Keys[] = [];
  readonly longValueRanges: Keys[] = [];
  private readonly store: MvccStore;

  constructor(store: MvccStore) {
    this.store = store;
  }

  /** This method and the following ones return the size of the response. */
  txn({ compare, success, failure }: etcdserverpb.TxnRequest): number {
    for (const one of compare) {
      const readsValues = one.target === CompareTarget.VALUE;
      if (readsValues || one.rangeEnd.length > 0) this.visit(one, { readsValues });
    }
    return Math.max(this.operations(success), this.operations(failure));
  }

  private operations(operations: readonly etcdserverpb.RequestOp[]): number {
    let bytes = 0;
    for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of operations) {
      if (requestRange !== undefined) bytes += this.range(requestRange);
      else if (requestTxn !== undefined) bytes += this.txn(requestTxn);
      else if (requestDeleteRange !== undefined)
        bytes += this.visit(requestDeleteRange, {
          deletes: true,
          returns: requestDeleteRange.prevKv ? 'values' : undefined,
        });
      else if (requestPut !== undefined && (requestPut.prevKv || requestPut.ignoreValue))
        bytes += this.single(requestPut.key, { readsValues: true, returns: requestPut.prevKv ? 'values' : undefined });
    }
    return bytes;
  }

  private range(request: etcdserverpb.RangeRequest): number {
    const { sortTarget, countOnly, keysOnly, limit, revision } = request;
    if (countOnly && revision <= 0) return 0;
    return this.visit(request, {
      readsValues: sortTarget === SortTarget.VALUE,
      returns: countOnly ? undefined : keysOnly ? 'keys' : 'values',
      limit: limit > 0 ? limit : Number.POSITIVE_INFINITY,
      endsAtLimit: sortTarget === SortTarget.KEY && revision <= 0 && !hasRevisionFilter(request),
    });
  }

  private single(key: Uint8Array, { readsValues, returns }: Use): number {
    const { store } = this;
    const id = store.liveId(key, 0, key.length);
    const bytes = id === 0 ? 0 : store.superseded.liveBytes(id);
    if (readsValues === true) this.readBytes += bytes;
    return returns === 'values' ? bytes : 0;
  }

  private visit(keys: Keys, use: Use): number {
    const end = intervalEnd(keys.rangeEnd);
    if (end === undefined) return this.single(keys.key, use);
    const { index, superseded } = this.store;
    const { readsValues = false, returns, limit = Number.POSITIVE_INFINITY, endsAtLimit = false } = use;
    const visitedMax = this.keys < exactKeysPerTxnMax ? exactKeysMax : sampledKeysMin;
    if (!endsAtLimit || !Number.isFinite(limit)) this.scans++;
    let visited = 0;
    let live = 0;
    let valueBytes = 0;
    let keyBytes = 0;
    let returnedBytes = 0;
    index.scan(keys.key, end, (id) => {
      if (++visited > visitedMax) return false;
      if (use.deletes === true) keyBytes += index.keyLength(id);
      if (!index.isLive(id)) return true;
      const bytes = superseded.liveBytes(id);
      valueBytes += bytes;
      if (++live <= limit) returnedBytes += returns === 'keys' ? index.keyLength(id) + metadataBytes : bytes;
      return !endsAtLimit || live < limit;
    });
    if (visited <= visitedMax) {
      this.keys += visited;
      if (readsValues) this.readBytes += valueBytes;
      return returns === undefined ? 0 : returnedBytes;
    }
    const count = index.countLive(keys.key, end);
    this.keys += Math.max(visited, endsAtLimit ? Math.min(count, limit) : count);
    this.longRanges.push(keys);
    if (use.deletes === true) {
      this.deletedKeys += count;
      this.deleteBytes += count * (keyBytes / visitedMax + deletedKeyBytes);
    }
    if (readsValues) this.longValueRanges.push(keys);
    if (returns === undefined || live === 0) return 0;
    const bytes = (returnedBytes / Math.min(live, limit)) * Math.min(count, limit);
    return Math.max(returnedBytes, Math.min(bytes, this.store.backend.sizeInUse()));
  }
}

/** Returns the largest number of ranges that contain the same key. */
function overlapOf(ranges: readonly Keys[]): number {
  if (ranges.length <= 1) return ranges.length;
  const starts = ranges.map(({ key }) => latin1FromBytes(key)).sort();
  const ends = ranges.map(({ rangeEnd }) => latin1FromBytes(rangeEnd).replace(/^\0$/, openEnd)).sort();
  let ended = 0;
  return starts.reduce((most, start, i) => {
    while ((ends[ended] as string) <= start) ended++;
    return Math.max(most, i + 1 - ended);
  }, 0);
}
