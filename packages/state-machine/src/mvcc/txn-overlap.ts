import type { etcdserverpb } from '@quorate/api';
import { latin1FromBytes, openEnd } from '@quorate/base';

/**
 * Describes an interval [start, end) of latin1 keys. As in etcd, a delete without an upper bound does not count as an
 * overlap, so no interval represents it.
 */
interface Interval {
  readonly start: string;
  readonly end: string;
}

/** Lists the keys that one branch changes, including its nested transactions. */
interface Changes {
  readonly puts: Set<string>;
  /** The deleted keys, as intervals in ascending order that do not overlap. */
  readonly deletes: Interval[];
  /** The lowest start of a delete without an upper bound. */
  openDelete: string;
  /** The keys of the puts that keep the old value or the old lease. */
  readonly keptKeys: string[];
}

/**
 * Returns whether a branch may change a key twice: by two puts at one level, by a put and a delete at one level, or by
 * a conflict with a nested transaction. As in etcd, deletes may overlap deletes, the two branches of a nested
 * transaction may change the same keys, and a later nested delete may cover an earlier nested put.
 */
export function hasOverlap(operations: readonly etcdserverpb.RequestOp[]): boolean {
  const mayOverlap = operations.length > 1 || operations[0]?.requestTxn !== undefined;
  return mayOverlap && collectChanges(operations) === undefined;
}

/** Returns whether a valid transaction has a put inside a delete without an upper bound. */
export function putsDeletedKey({ success, failure }: etcdserverpb.TxnRequest): boolean {
  return hasPutInOpenDelete(success) || hasPutInOpenDelete(failure);
}

function hasPutInOpenDelete(operations: readonly etcdserverpb.RequestOp[]): boolean {
  const changes = operations.some(mayHaveOpenDelete) ? collectChanges(operations) : undefined;
  return changes !== undefined && [...changes.puts].some((key) => mayBeDeleted(changes, key));
}

function mayHaveOpenDelete({ requestDeleteRange, requestTxn }: etcdserverpb.RequestOp): boolean {
  return requestTxn !== undefined || requestDeleteRange?.rangeEnd[0] === 0;
}

function collectChanges(operations: readonly etcdserverpb.RequestOp[]): Changes | undefined {
  const changes: Changes = { puts: new Set(), deletes: [], openDelete: openEnd, keptKeys: [] };
  for (const { requestDeleteRange: request } of operations) {
    if (request === undefined) continue;
    const start = latin1FromBytes(request.key);
    const { rangeEnd } = request;
    if (rangeEnd.length === 1 && rangeEnd[0] === 0) changes.openDelete = lower(changes.openDelete, start);
    else addInterval(changes.deletes, { start, end: rangeEnd.length === 0 ? `${start}\0` : latin1FromBytes(rangeEnd) });
  }
  for (const { requestTxn: request } of operations) {
    if (request !== undefined && !addNested(request, changes)) return undefined;
  }
  for (const { requestPut: request } of operations) {
    if (request === undefined) continue;
    const key = latin1FromBytes(request.key);
    if (conflicts(changes, key)) return undefined;
    changes.puts.add(key);
    if (!request.ignoreValue && !request.ignoreLease) continue;
    if (mayBeDeleted(changes, key)) return undefined;
    changes.keptKeys.push(key);
  }
  return changes;
}

/** Adds the changes of both branches of a nested transaction to the earlier changes. Returns false if they conflict. */
function addNested(request: etcdserverpb.TxnRequest, earlier: Changes): boolean {
  const branches: Changes[] = [];
  for (const operations of [request.success, request.failure]) {
    const changes = collectChanges(operations);
    if (changes === undefined) return false;
    for (const key of changes.puts) if (conflicts(earlier, key)) return false;
    if (changes.keptKeys.some((key) => mayBeDeleted(earlier, key))) return false;
    branches.push(changes);
  }
  for (const { puts, deletes, openDelete, keptKeys } of branches) {
    for (const key of puts) earlier.puts.add(key);
    for (const interval of deletes) addInterval(earlier.deletes, interval);
    earlier.openDelete = lower(earlier.openDelete, openDelete);
    for (const key of keptKeys) earlier.keptKeys.push(key);
  }
  return true;
}

function conflicts({ puts, deletes }: Changes, key: string): boolean {
  return puts.has(key) || covers(deletes, key);
}

/**
 * A put may be inside a delete without an upper bound, unless it needs the old value or lease. etcd stops if the delete
 * has removed them.
 */
function mayBeDeleted({ openDelete }: Changes, key: string): boolean {
  return key >= openDelete;
}

const lower = (a: string, b: string): string => (a < b ? a : b);

function covers(intervals: readonly Interval[], key: string): boolean {
  return (intervals[firstEndingAfter(intervals, key)]?.start ?? openEnd) <= key;
}

function addInterval(intervals: Interval[], { start, end }: Interval): void {
  if (start >= end) return;
  const first = firstEndingAfter(intervals, start);
  let next = first;
  while ((intervals[next]?.start ?? openEnd) < end) next++;
  const lastEnd = next === first ? end : (intervals[next - 1] as Interval).end;
  const merged = { start: lower(start, intervals[first]?.start ?? start), end: lastEnd > end ? lastEnd : end };
  intervals.splice(first, next - first, merged);
}

function firstEndingAfter(intervals: readonly Interval[], key: string): number {
  let low = 0;
  for (let high = intervals.length; low < high;) {
    const middle = (low + high) >>> 1;
    if ((intervals[middle] as Interval).end > key) high = middle;
    else low = middle + 1;
  }
  return low;
}
