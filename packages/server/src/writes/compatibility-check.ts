import {
  type DifferenceId,
  decodeStored,
  errors,
  etcdserverpb,
  isUtf8Text,
  knownDifferences,
  mayHaveDifference,
  unmarshalFailed,
} from '@quorate/api';
import { assert, type Logger } from '@quorate/base';
import {
  type AlarmStore,
  type AuthStore,
  changesAuth,
  EntryChecks,
  type Identity,
  namesIn,
  timelessAuthRevision,
  withNestedTxns,
} from '@quorate/state-machine';
import type { Call } from '@quorate/transport';
import { failCall } from '../calls/responses.ts';
import type { MemberReleases } from '../membership/versions/member-releases.ts';
import type { LinearizableReads } from '../replica/member-replica.ts';
import { RequestField } from '../replica/proposals.ts';

const { InternalRaftRequest, AlarmAction, AlarmType } = etcdserverpb;
type InternalRaftRequest = etcdserverpb.InternalRaftRequest;

export interface CompatibilityCheckDeps {
  readonly logger: Logger;
  readonly auth: AuthStore;
  readonly alarms: AlarmStore;
  readonly cluster: { readonly version: string | undefined };
  readonly reads: Pick<LinearizableReads, 'linearizableRead'>;
  readonly releases: Pick<MemberReleases, 'read'>;
}

/** Describes a request of a client that is about to be proposed. */
export interface Proposal {
  readonly call: Call;
  readonly field: number;
  readonly bytes: Uint8Array;
  readonly identity: Identity;
  /** It is true if the member has applied all entries that were committed when the call arrived. */
  readonly isUpToDate: boolean;
}

const fields = new Map(InternalRaftRequest.fields.map((field) => [field.number, field]));

/**
 * Refuses the requests that another member would apply differently or stop on, before they reach the log
 * (docs/spec/etcd-releases.md). etcd 3.7 checks alarms and permissions when it applies an entry. Older releases check
 * less, so in their clusters this class makes these checks first.
 */
export class CompatibilityCheck {
  private readonly deps: CompatibilityCheckDeps;
  private readonly checks: EntryChecks;
  private version: string | undefined;
  private hasOldReleases = true;

  constructor(deps: CompatibilityCheckDeps) {
    this.deps = deps;
    this.checks = new EntryChecks({ alarms: deps.alarms, auth: deps.auth });
  }

  /** Returns whether the cluster version admits members before 3.7. */
  get admitsOldReleases(): boolean {
    const { version } = this.deps.cluster;
    if (version !== this.version) this.hasOldReleases = mayHaveDifference(version, 'skipped-reads');
    this.version = version;
    return this.hasOldReleases;
  }

  /** Returns false if all members treat every request of this type and user alike. Then `pass` is not necessary. */
  inspects(field: number, identity: Identity | undefined): boolean {
    if (field >= RequestField.authEnable) return true;
    if (identity !== undefined && !isUtf8Text(identity.username)) return true;
    return this.admitsOldReleases && (identity !== undefined || field === RequestField.alarm || this.hasAlarm());
  }

  /**
   * Calls `propose`, or fails the call. If the decision needs an up-to-date member, the check waits for that and calls
   * `repeat` instead.
   */
  pass(proposal: Proposal, propose: () => void, repeat: () => void): void {
    const { call, identity, isUpToDate } = proposal;
    const request = requestOf(proposal);
    const error =
      this.checks.check(request, identity) ??
      (this.deps.auth.isIneffectiveGrant(request) ? 'GrantHasNoEffect' : undefined);
    const isUnknownName = !namesIn(request).every((name) => isUtf8Text(name) || this.isStoredName(name));
    if (!isUpToDate && (error !== undefined || isUnknownName || this.dependsOnRecentEntries(request, identity))) {
      this.catchUp(call, repeat);
    } else if (isUnknownName) {
      // Only old releases create such names. As in etcd 3.7, other text must be UTF-8.
      const { code, message } = unmarshalFailed('string field contains invalid UTF-8');
      call.fail(code, message);
    } else if (error !== undefined) failCall(call, error);
    else this.unlessAffected(call, this.differencesOf(request, identity), propose);
  }

  /**
   * Returns the identity for the entry that revokes a lease. Old patches refuse a revocation of an administrator after
   * a change of users, and later patches apply it. With the highest auth revision, all of them apply it.
   */
  revokerOf(identity: Identity | undefined): Identity | undefined {
    if (identity === undefined || !this.admits('root-lease-revision')) return identity;
    const isAdmin = this.deps.auth.permissions.checkAdmin(identity) === undefined;
    return isAdmin ? { username: identity.username, authRevision: timelessAuthRevision } : identity;
  }

  /** Fails the call if another member has one of the differences, and calls `propose` otherwise. */
  unlessAffected(call: Call, differences: readonly DifferenceId[], propose: () => void): void {
    const possible = differences.filter((id) => mayHaveDifference(this.deps.cluster.version, id));
    if (possible.length === 0) {
      propose();
      return;
    }
    void this.deps.releases.read().then((members) => {
      const difference = possible.find((id) => members.some((member) => member.has(id)));
      if (difference === undefined) {
        if (!call.cancelled) propose();
        return;
      }
      const affected = members.filter((member) => member.has(difference)).map(({ description }) => description);
      this.deps.logger.warn('refused a request that is not safe for another member', { difference, members: affected });
      const { sentCode, message } = errors.NotSafeForMember;
      call.fail(sentCode, `${message}: ${affected[0]} ${knownDifferences[difference].behaviour}`);
    });
  }

  /** Runs `then` when this member is up to date. A change of the leader does not fail the call, which is a write. */
  private catchUp(call: Call, then: () => void): void {
    this.deps.reads.linearizableRead({
      readable: () => {
        if (!call.cancelled) then();
      },
      failed: (symbol) => {
        if (symbol === 'ErrGRPCLeaderChanged' && !call.cancelled) this.catchUp(call, then);
        else failCall(call, symbol);
      },
    });
  }

  /**
   * Returns whether an entry that this member has not applied yet could make the members disagree on the request. For
   * most requests it cannot, because all releases refuse an entry whose auth revision is old.
   */
  private dependsOnRecentEntries(request: InternalRaftRequest, identity: Identity): boolean {
    const { auth } = this.deps;
    if (request.authRoleGrantPermission !== undefined) return true;
    // A member that lags would accept a revoked token, with which the caller could create another administrator.
    if (!this.admitsOldReleases) return auth.isEnabled && changesAuth(request);
    if (changesAuth(request) || (this.hasAlarm() && this.admits('two-alarms'))) return true;
    if (!auth.isEnabled) return false;
    if (identity.authRevision > auth.revision) return true;
    // The permission for a lease depends on its keys.
    const { txn } = request;
    return txn !== undefined && auth.permissions.checkAdmin(identity) !== undefined && attachesLease(txn);
  }

  private differencesOf(request: InternalRaftRequest, identity: Identity): DifferenceId[] {
    const { alarm, authUserAdd, authUserChangePassword } = request;
    const password = (authUserAdd ?? authUserChangePassword)?.password ?? '';
    const differences: DifferenceId[] = [];
    if (![identity.username, password, ...namesIn(request)].every(isUtf8Text)) differences.push('invalid-text');
    const isKnownAlarm = alarm?.alarm === AlarmType.NOSPACE || alarm?.alarm === AlarmType.CORRUPT;
    if (alarm?.action === AlarmAction.ACTIVATE && !isKnownAlarm) differences.push('unknown-alarm');
    const ofAuth = this.deps.auth.differenceOf(request);
    return ofAuth === undefined ? differences : [...differences, ofAuth];
  }

  private admits(id: DifferenceId): boolean {
    return mayHaveDifference(this.deps.cluster.version, id);
  }

  private hasAlarm(): boolean {
    return this.deps.alarms.hasNoSpace || this.deps.alarms.hasCorrupt;
  }

  private isStoredName(name: string): boolean {
    const { records } = this.deps.auth;
    return (records.user(name) ?? records.role(name)) !== undefined;
  }
}

function requestOf({ field, bytes }: Proposal): InternalRaftRequest {
  const { key, message } = fields.get(field) ?? {};
  assert(key !== undefined && message !== undefined, `field ${field} is a request`);
  return InternalRaftRequest.create({ [key]: decodeStored(message(), bytes) });
}

function attachesLease(txn: etcdserverpb.TxnRequest): boolean {
  return withNestedTxns(txn).some(({ success, failure }) =>
    [...success, ...failure].some(({ requestPut }) => requestPut !== undefined && requestPut.lease !== 0n),
  );
}
