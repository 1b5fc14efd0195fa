import type { etcdserverpb } from '@quorate/api';
import { latin1FromBytes } from '@quorate/base';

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
  readonly deletes: Interval[];
  /** The starts of the deletes without an upper bound. */
  readonly openDeletes: string[];
  /** The keys of the puts that keep the old value or the old lease. */
  readonly keptKeys: string[];
}

/**
 * Returns whether a branch may change a key twice: by two puts at one level, by a put and a delete at one level, or by
 * a conflict with a nested transaction. As in etcd, deletes may overlap deletes, the two branches of a nested
 * transaction may change the same keys, and a later nested delete may cover an earlier nested put.
 */
export function hasOverlap(operations: readonly etcdserverpb.RequestOp[]): boolean {
  return collectChanges(operations) === undefined;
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
  const changes: Changes = { puts: new Set(), deletes: [], openDeletes: [], keptKeys: [] };
  for (const { requestDeleteRange: request } of operations) {
    if (request === undefined) continue;
    const start = latin1FromBytes(request.key);
    const { rangeEnd } = request;
    if (rangeEnd.length === 1 && rangeEnd[0] === 0) changes.openDeletes.push(start);
    else changes.deletes.push({ start, end: rangeEnd.length === 0 ? `${start}\0` : latin1FromBytes(rangeEnd) });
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
  for (const { puts, deletes, openDeletes, keptKeys } of branches) {
    for (const key of puts) earlier.puts.add(key);
    for (const interval of deletes) earlier.deletes.push(interval);
    for (const start of openDeletes) earlier.openDeletes.push(start);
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
function mayBeDeleted({ openDeletes }: Changes, key: string): boolean {
  return openDeletes.some((start) => key >= start);
}

function covers(intervals: readonly Interval[], key: string): boolean {
  for (const { start, end } of intervals) if (key >= start && key < end) return true;
  return false;
}
