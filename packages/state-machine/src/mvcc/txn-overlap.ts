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
}

/**
 * Returns whether a branch may change a key twice: by two puts at one level, by a put and a delete at one level, or by
 * a conflict with a nested transaction. As in etcd, deletes may overlap deletes, the two branches of a nested
 * transaction may change the same keys, and a later nested delete may cover an earlier nested put.
 */
export function hasOverlap(operations: readonly etcdserverpb.RequestOp[]): boolean {
  return collectChanges(operations) === undefined;
}

function collectChanges(operations: readonly etcdserverpb.RequestOp[]): Changes | undefined {
  const ownDeletes: Interval[] = [];
  let openDeleteStarts: string[] | undefined;
  for (const { requestDeleteRange: request } of operations) {
    if (request === undefined) continue;
    const start = latin1FromBytes(request.key);
    const { rangeEnd } = request;
    if (rangeEnd.length === 1 && rangeEnd[0] === 0) {
      openDeleteStarts ??= [];
      openDeleteStarts.push(start);
    } else ownDeletes.push({ start, end: rangeEnd.length === 0 ? `${start}\0` : latin1FromBytes(rangeEnd) });
  }
  const nested: Changes = { puts: new Set(), deletes: [] };
  for (const { requestTxn: request } of operations) {
    if (request !== undefined && !addNested(request, nested, ownDeletes)) return undefined;
  }
  const puts = new Set<string>();
  for (const { requestPut: request } of operations) {
    if (request === undefined) continue;
    const key = latin1FromBytes(request.key);
    if (puts.has(key) || nested.puts.has(key) || covers(ownDeletes, key) || covers(nested.deletes, key))
      return undefined;
    // A put may be inside a delete without an upper bound, unless it needs the old value or lease, which the delete may
    // have removed.
    if ((request.ignoreValue || request.ignoreLease) && openDeleteStarts?.some((start) => key >= start))
      return undefined;
    puts.add(key);
  }
  for (const key of puts) nested.puts.add(key);
  nested.deletes.push(...ownDeletes);
  return nested;
}

/**
 * Adds the changes of both branches of a nested transaction to those of earlier ones. Returns false when they conflict.
 */
function addNested(request: etcdserverpb.TxnRequest, earlier: Changes, ownDeletes: readonly Interval[]): boolean {
  const branches: Changes[] = [];
  for (const operations of [request.success, request.failure]) {
    const changes = collectChanges(operations);
    if (changes === undefined) return false;
    for (const key of changes.puts) {
      if (earlier.puts.has(key) || covers(ownDeletes, key) || covers(earlier.deletes, key)) return false;
    }
    branches.push(changes);
  }
  for (const changes of branches) {
    for (const key of changes.puts) earlier.puts.add(key);
    earlier.deletes.push(...changes.deletes);
  }
  return true;
}

function covers(intervals: readonly Interval[], key: string): boolean {
  for (const { start, end } of intervals) if (key >= start && key < end) return true;
  return false;
}
