import { type DifferenceId, etcdserverpb, knownDifferences, mayHaveDifference } from '@quorate/api';
import type { Steps } from '@quorate/base';
import { changesAuth, type Identity, namesIn, timelessAuthRevision } from '../auth/index.ts';
import { withNestedTxns } from '../mvcc/nested-txns.ts';
import type { MvccStore } from '../mvcc/store.ts';
import { writesIgnoringReads } from '../mvcc/txn.ts';
import type { EntryChecks, EntryChecksDeps } from './entry-checks.ts';
import { outerTxnCost } from './quota.ts';

const { AlarmAction, AlarmType } = etcdserverpb;
type InternalRaftRequest = etcdserverpb.InternalRaftRequest;
type RequestOp = etcdserverpb.RequestOp;
type TxnRequest = etcdserverpb.TxnRequest;

/** Lists differences of which one is enough to miss a check. No release misses the check if the list is empty. */
type Cause = readonly DifferenceId[];

/** Describes an entry that some releases of etcd apply differently from this member. */
export interface Divergence {
  /** Has one element for each reason of this member's result. A release diverges if it has a difference of each. */
  readonly causes: readonly Cause[];
  /** The keys, or the name of the user, role, lease or member, that the entry is about. */
  readonly keys: readonly (Uint8Array | string)[];
  /** If it is set, only this member can diverge. */
  readonly memberId?: bigint;
}

/** Returns the divergence of an entry that a single difference causes. */
export function divergenceBy(id: DifferenceId, key: Uint8Array | string): Divergence {
  return { causes: [[id]], keys: [key] };
}

/** Finds the requests that a release of etcd in this cluster may apply differently. */
export class DivergenceFinder {
  private readonly deps: EntryChecksDeps;
  private readonly checks: EntryChecks;

  constructor(deps: EntryChecksDeps, checks: EntryChecks) {
    this.deps = deps;
    this.checks = checks;
  }

  /** Examines a request that has passed {@link EntryChecks}, before it is applied. Transactions are not examined. */
  ofAccepted(request: InternalRaftRequest, identity: Identity): Divergence | undefined {
    const { auth } = this.deps;
    const { alarm, leaseRevoke } = request;
    let id: DifferenceId | undefined;
    if (alarm !== undefined) {
      if (alarm.action === AlarmAction.ACTIVATE && alarm.alarm === AlarmType.NONE) id = 'alarm-without-type';
    } else if (leaseRevoke !== undefined) {
      if (auth.permissions.revokesWithOldToken(identity, leaseRevoke.id)) id = 'root-lease-revision';
    } else id = auth.differenceOf(request);
    if (id === undefined || knownDifferences[id].handling === 'avoid') return undefined;
    return this.isPossible([[id]]) ? divergenceBy(id, keyOf(request)) : undefined;
  }

  /** Examines the auth revision of an entry. No member that agrees with this one can know a higher revision. */
  ofAuthRevision(request: InternalRaftRequest, { authRevision }: Identity): Divergence | undefined {
    const isAhead = authRevision > this.deps.auth.revision && authRevision !== timelessAuthRevision;
    return isAhead && this.isPossible([['auth-replay']]) ? divergenceBy('auth-replay', keyOf(request)) : undefined;
  }

  /** Examines a request that has failed without a change, by {@link EntryChecks} or by a read of its transaction. */
  *ofRefused(store: MvccStore, request: InternalRaftRequest, identity: Identity): Steps<Divergence | undefined> {
    const { txn } = request;
    const causes = this.alarmCauses(request);
    // Since 3.7, all releases check permissions and reads alike.
    if (!this.isPossible(causes.length > 0 ? causes : [['skipped-reads']])) return undefined;
    causes.push(...this.authCauses(request, identity));
    if (!this.isPossible(causes)) return undefined;
    if (txn === undefined) return causes.length > 0 ? { causes, keys: [keyOf(request)] } : undefined;
    const { keys, hasFailedRead } = yield* writesIgnoringReads(store, txn);
    if (hasFailedRead) causes.push(['skipped-reads']);
    return keys.length > 0 && causes.length > 0 && this.isPossible(causes) ? { causes, keys } : undefined;
  }

  private isPossible(causes: readonly Cause[]): boolean {
    const version = this.deps.clusterVersion?.();
    return causes.every((cause) => cause.some((id) => mayHaveDifference(version, id)));
  }

  private alarmCauses(request: InternalRaftRequest): Cause[] {
    const error = this.checks.checkAlarms(this.checks.costOf(request));
    if (error === undefined) return [];
    const cause: DifferenceId[] = this.deps.alarms.haveOverlapped ? ['two-alarms'] : [];
    const { txn } = request;
    if (error === 'ErrGRPCNoSpace' && txn !== undefined && outerTxnCost(txn) === 0) cause.push('nested-cost');
    return [cause];
  }

  private authCauses(request: InternalRaftRequest, identity: Identity): Cause[] {
    const { auth, alarms } = this.deps;
    const error = this.checks.checkAuth(request, identity);
    if (error === undefined) return [];
    // With one of these differences, a release misses every part of the check.
    const ofWhole: DifferenceId[] = alarms.hasNoSpace || alarms.hasCorrupt ? ['alarm-permissions'] : [];
    if (error === 'ErrGRPCAuthOldRevision') ofWhole.push('auth-replay');
    if (request.txn !== undefined) {
      return partsOf(request.txn)
        .filter(([, part]) => auth.permissions.checkTxn(identity, part) !== undefined)
        .map(([cause]) => [...cause, ...ofWhole]);
    }
    if (this.checks.costOf(request) !== undefined) return [ofWhole];
    if (!changesAuth(request)) return [[]];
    const isDenied = auth.isEnabled && auth.permissions.checkAdmin(identity) !== undefined;
    const causes = isDenied ? [ofWhole] : [];
    return auth.differenceOf(request) === 'invalid-grant' ? [...causes, ['invalid-grant']] : causes;
  }
}

/**
 * Splits a transaction into the part whose permissions all releases check, and the parts that some releases skip. A
 * release that skips nested transactions also has the difference `put-permissions`. A report names the first
 * denied part, so the last part, which repeats the plain puts, is named only for a lease or a previous value.
 */
function partsOf(request: TxnRequest): (readonly [Cause, TxnRequest])[] {
  const nested = withNestedTxns(request).slice(1);
  const outer = [...request.success, ...request.failure];
  const inner = nested.flatMap(({ success, failure }) => [...success, ...failure]);
  const part = (success: RequestOp[], compare: etcdserverpb.Compare[] = []) =>
    etcdserverpb.TxnRequest.create({ compare, success });
  return [
    [[], part(plainWritesOf(outer), request.compare)],
    [['skipped-reads'], part(outer.filter(isRange))],
    [
      ['nested-permissions'],
      part(
        [...plainWritesOf(inner), ...inner.filter(isRange)],
        nested.flatMap(({ compare }) => compare),
      ),
    ],
    [['put-permissions'], part([...outer, ...inner].filter(({ requestPut }) => requestPut !== undefined))],
  ];
}

const isRange = ({ requestRange }: RequestOp): boolean => requestRange !== undefined;

/** Returns the deletes, and the puts without their leases and previous values. */
function plainWritesOf(operations: readonly RequestOp[]): RequestOp[] {
  const { RequestOp, PutRequest } = etcdserverpb;
  return operations.flatMap(({ requestPut, requestDeleteRange }) => {
    if (requestPut !== undefined) return RequestOp.create({ requestPut: PutRequest.create({ key: requestPut.key }) });
    return requestDeleteRange === undefined ? [] : RequestOp.create({ requestDeleteRange });
  });
}

/** Returns the key, or the name of the user, role, lease or member, that a request is about. */
export function keyOf(request: InternalRaftRequest): Uint8Array | string {
  const lease = request.leaseGrant ?? request.leaseRevoke;
  if (lease !== undefined) return `lease ${lease.id.toString(16)}`;
  if (request.alarm !== undefined) return `member ${request.alarm.memberId.toString(16)}`;
  return (request.put ?? request.deleteRange)?.key ?? namesIn(request).join(' ');
}
