import { etcdserverpb } from '@quorate/api';
import { latin1ToBytes } from '@quorate/base';
import type { KeySelector } from '../key-selector.ts';
import { bytes } from '../keys/codecs.ts';
import { type Condition, compare, compareRequests } from '../keys/compare.ts';
import { rootNamespace } from '../keys/namespace.ts';
import { rangeRequest } from '../keys/operations.ts';
import { selectorOf } from './interval.ts';
import type { ReadSet } from './read-set.ts';
import type { WriteSet } from './write-set.ts';

const { DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest } = etcdserverpb;

/** The default of `--max-txn-ops`. A client cannot learn the setting of a cluster. */
const txnOpsMax = 128;
/** A transaction of the guard has up to this number of comparisons, or of nested transactions. */
const guardWidth = 8;
/** No cluster reaches this revision. */
const futureRevision = Number.MAX_SAFE_INTEGER;

/** Returns the operations that apply the writes. @param leases has a lease for each time to live */
export function writeOperations(
  writes: WriteSet,
  leases: ReadonlyMap<number | undefined, bigint>,
): etcdserverpb.RequestOp[] {
  const deletes = writes.deletes.map((selector) =>
    RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create(rootNamespace.rangeOf(selector)) }),
  );
  const puts = Array.from(writes.puts, ([id, { value, lease, keepLease, ttlSeconds }]) => {
    const fields = { key: latin1ToBytes(id), value, lease: leases.get(ttlSeconds) ?? lease, ignoreLease: keepLease };
    return RequestOp.create({ requestPut: PutRequest.create(fields) });
  });
  return [...deletes, ...puts];
}

/**
 * Builds a transaction that applies operations only if all reads of an attempt are still true.
 *
 * A comparison of a range sees added and changed keys, but no removed key. So each key of a range needs its own
 * comparison. If these exceed `--max-txn-ops`, they form a guard: a tree of nested transactions, in which only the
 * operations along one path count towards the limit. A nested transaction cannot stop its siblings. So a leaf whose key
 * is missing reads a future revision, and the server then rejects the whole request before it writes anything.
 */
export class CommitRequest {
  /** These operations read the current revisions of all keys that the attempt depends on. */
  readonly checks: etcdserverpb.RequestOp[];
  private readonly comparisons: etcdserverpb.Compare[];
  /** One comparison for each key in a range. */
  private readonly existences: etcdserverpb.Compare[];
  private readonly operations: etcdserverpb.RequestOp[];

  constructor(reads: ReadSet, conditions: readonly etcdserverpb.Compare[], operations: etcdserverpb.RequestOp[]) {
    const unchanged = reads.intervals.map((one) => compare.modRevision(selectorOf(one), '<=', reads.revision));
    const existing: Condition<never>[] = [];
    for (const [id, revision] of reads.modRevisions) {
      if (!reads.isInRange(id)) unchanged.push(compare.modRevision(latin1ToBytes(id), '=', revision));
      else if (revision > 0) existing.push(compare.exists(latin1ToBytes(id)));
    }
    this.checks = unchanged.map(({ selector }) => checkOf(selector));
    this.comparisons = [...compareRequests(rootNamespace, bytes, unchanged), ...conditions];
    this.existences = compareRequests(rootNamespace, bytes, existing);
    this.operations = operations;
  }

  /** False if the guard would be empty. */
  get canUseGuard(): boolean {
    return this.existences.length > 0;
  }

  get needsGuard(): boolean {
    return this.canUseGuard && this.comparisons.length + this.existences.length > txnOpsMax;
  }

  build(usesGuard: boolean): etcdserverpb.TxnRequest {
    const { comparisons, existences, operations, checks: failure } = this;
    return usesGuard
      ? TxnRequest.create({ compare: comparisons, success: [...guardOf(existences), ...operations], failure })
      : TxnRequest.create({ compare: [...comparisons, ...existences], success: operations, failure });
  }
}

function checkOf(selector: KeySelector): etcdserverpb.RequestOp {
  return RequestOp.create({ requestRange: rangeRequest(rootNamespace, selector, { keysOnly: true }) });
}

/** @returns the root of the tree */
function guardOf(comparisons: readonly etcdserverpb.Compare[]): etcdserverpb.RequestOp[] {
  let level = groupsOf(comparisons).map((group) => {
    // The user may read this key, so the server's check of permissions accepts the read.
    const requestRange = RangeRequest.create({ key: group[0]?.key, revision: futureRevision });
    const requestTxn = TxnRequest.create({ compare: group, failure: [RequestOp.create({ requestRange })] });
    return RequestOp.create({ requestTxn });
  });
  while (level.length > 1)
    level = groupsOf(level).map((success) => RequestOp.create({ requestTxn: TxnRequest.create({ success }) }));
  return level;
}

function groupsOf<Item>(items: readonly Item[]): Item[][] {
  const length = Math.ceil(items.length / guardWidth);
  return Array.from({ length }, (_, i) => items.slice(i * guardWidth, (i + 1) * guardWidth));
}
