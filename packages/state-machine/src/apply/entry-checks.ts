import { type ErrorSymbol, type etcdserverpb, followsDifference } from '@quorate/api';
import type { AuthStore, Identity } from '../auth/index.ts';
import type { AlarmStore } from './alarm-store.ts';
import { leaseCost, outerTxnCost, putCost, txnCost } from './quota.ts';

type InternalRaftRequest = etcdserverpb.InternalRaftRequest;

export interface EntryChecksDeps {
  readonly alarms: AlarmStore;
  readonly auth: AuthStore;
  /** Returns the cluster version at the applied entry. Without it, the rules of the newest etcd apply. */
  readonly clusterVersion?: () => string | undefined;
}

/**
 * Checks the alarms and the permissions for a request, without changing anything. The applier checks each entry. A
 * member also checks a request before it proposes it, if other members may check less.
 */
export class EntryChecks {
  private readonly deps: EntryChecksDeps;

  constructor(deps: EntryChecksDeps) {
    this.deps = deps;
  }

  check(request: InternalRaftRequest, identity: Identity): ErrorSymbol | undefined {
    return this.checkAlarms(this.costOf(request)) ?? this.checkAuth(request, identity);
  }

  /** Returns the size that the quota counts for a request, or undefined if no alarm concerns the request. */
  costOf(request: InternalRaftRequest): number | undefined {
    const { put, txn } = request;
    if (txn !== undefined) {
      const cost = txnCost(txn);
      const ignoresNested =
        this.deps.alarms.hasNoSpace && followsDifference(this.deps.clusterVersion?.(), 'nested-cost');
      return ignoresNested ? outerTxnCost(txn) : cost;
    }
    if (put !== undefined) return putCost(put.key.length, put.value.length);
    if (request.leaseGrant !== undefined) return leaseCost;
    return (request.deleteRange ?? request.leaseRevoke ?? request.compaction) === undefined ? undefined : 0;
  }

  /** Returns the error if an alarm forbids a write of this size. */
  checkAlarms(cost: number | undefined): ErrorSymbol | undefined {
    if (cost === undefined) return undefined;
    const { alarms } = this.deps;
    if (alarms.hasCorrupt) return 'ErrGRPCCorrupt';
    return cost > 0 && alarms.hasNoSpace ? 'ErrGRPCNoSpace' : undefined;
  }

  /** Returns the error if the user may not make the request, or if a request about users or roles is invalid. */
  checkAuth(request: InternalRaftRequest, identity: Identity): ErrorSymbol | undefined {
    const { auth } = this.deps;
    const { txn, put, deleteRange, leaseRevoke } = request;
    if ((txn ?? put ?? deleteRange ?? leaseRevoke) === undefined) return auth.check(request, identity);
    if (!auth.isEnabled) return undefined;
    const { permissions } = auth;
    if (txn !== undefined) return permissions.checkTxn(identity, txn);
    if (put !== undefined) return permissions.checkPut(identity, put);
    if (deleteRange !== undefined) return permissions.checkDeleteRange(identity, deleteRange);
    return permissions.checkLeaseKeys(identity, leaseRevoke?.id ?? 0n, 'write');
  }
}
