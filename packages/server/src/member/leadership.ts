import { etcdserverpb } from '@quorate/api';
import { CodedError, type Counter, delay, type Timer } from '@quorate/base';
import type { AppliedEntries, InitialElectionTickAdvanceOptions, RaftStatus, RoleStatus } from '@quorate/replica/core';
import { InitialElectionTickAdvance } from '@quorate/replica/core';
import type { Identity, LeaseCheckpoint, LeaseExpiry } from '@quorate/state-machine';
import { leaseAttributes, type RequestSpans } from '../calls/request-spans.ts';
import type { MemberPart } from '../contracts/member-part.ts';
import type { ClusterPeers } from '../membership/cluster-peers.ts';
import type { MemberReleases } from '../membership/versions/member-releases.ts';
import { type LeaderProposals, RequestField } from '../replica/proposals.ts';
import type { OpenStreams } from '../services/member-context.ts';
import { LeaderTransfer, type LeaderTransferDeps } from './leader-transfer.ts';

export interface LeadershipDeps extends LeaderTransferDeps {
  readonly expiry: LeaseExpiry;
  readonly streams: OpenStreams;
  readonly peers: ClusterPeers;
  readonly releases: Pick<MemberReleases, 'update' | 'areAllQuorate'>;
  /** Returns the last time at which this member has reached a majority again, also after its start. */
  readonly quorumReturnedMs: () => number;
  readonly advanceTicks: (ticks: number) => void;
  readonly isLeader: () => boolean;
  /** Returns for how long no leader has been heard, or 0 unless the leader is lost. */
  readonly leaderLostMs: () => number;
  readonly isSoleVoter: () => boolean;
  /** Returns the voters that can take over the leadership, the best first. */
  readonly successors: () => readonly bigint[];
  /** Returns whether this member is the only one in the configuration, learners included. */
  readonly isSoleMember: () => boolean;
}

export interface LeadershipOptions extends InitialElectionTickAdvanceOptions {
  readonly requestTimeoutMs: number;
}

/** Raft aborts a transfer after one election timeout. The new leader may need another one for its election. */
const transferElectionTimeouts = 2;
/** The number of heartbeat intervals after which all members know a new leader. */
const announceHeartbeats = 2;

/**
 * Streams with the `hasleader` metadata survive a partition for this number of election timeouts, and until the next
 * check. So they end after four election timeouts on average, as in etcd, which needs three to five.
 */
const streamElectionsMax = 3.5;

/** Starts and stops what only the leader does, ends streams when the leader is lost, and transfers the leadership. */
export class Leadership implements MemberPart {
  private readonly deps: LeadershipDeps;
  private readonly options: LeadershipOptions;
  private readonly transfer: LeaderTransfer;
  private readonly initialTickAdvance: InitialElectionTickAdvance;
  private loggedLeader = 0n;
  /** The leases have this time in addition to the election timeout, in case the former leader is etcd. */
  private etcdMarginMs = 0;
  private leaderCheck: Timer | undefined;

  constructor(deps: LeadershipDeps, options: LeadershipOptions) {
    this.deps = deps;
    this.options = options;
    this.transfer = new LeaderTransfer(deps, options.heartbeatMs);
    const { clock, logger, memberId, isSoleMember, peers } = deps;
    this.initialTickAdvance = new InitialElectionTickAdvance(
      {
        clock,
        logger,
        memberId,
        isSoleMember,
        activePeers: () => peers.activePeers(),
        hasLeader: () => deps.leader() !== 0n,
        advance: deps.advanceTicks,
      },
      options,
    );
  }

  start(): void {
    this.checkLeader();
    this.initialTickAdvance.start();
  }

  stop(): void {
    this.leaderCheck?.cancel();
    this.initialTickAdvance.stop();
    this.deps.expiry.demote();
  }

  roleChanged(role: RoleStatus): void {
    this.log(role);
    if (!role.isLeader) this.deps.expiry.demote();
    this.transfer.leaderChanged(role.leader);
    // The release of the leader decides how its failure is handled. It cannot be asked then.
    this.deps.releases.update(role.leader);
  }

  /**
   * A new leader starts to expire leases only after an entry of its own term: then it has applied all lease grants of
   * earlier terms.
   */
  entriesApplied({ appliedTerm }: AppliedEntries, { isLeader, term }: RaftStatus): void {
    const { expiry } = this.deps;
    if (!isLeader || expiry.isPrimary || appliedTerm !== term) return;
    this.etcdMarginMs = this.savedElectionMs();
    expiry.promote(this.options.electionMs + this.etcdMarginMs);
    this.dropNeedlessMargin();
  }

  /**
   * A majority that returns elects its leader early. The leases also get the time that this has saved, because a former
   * leader that is etcd may still renew them (docs/decisions/0038).
   */
  private savedElectionMs(): number {
    const { clock, isSoleVoter, quorumReturnedMs } = this.deps;
    return isSoleVoter() ? 0 : Math.max(0, quorumReturnedMs() + this.options.electionMs - clock.nowMs());
  }

  /** After a restart, the members report their programs only some time after the election. */
  private dropNeedlessMargin(): void {
    const { expiry, releases } = this.deps;
    if (this.etcdMarginMs === 0 || !expiry.isPrimary || !releases.areAllQuorate()) return;
    expiry.shortenEstimates(this.etcdMarginMs);
    this.etcdMarginMs = 0;
  }

  /**
   * Transfers the leadership to the voter `to`. Call it only on the leader. Resolves with whether `to` leads before the
   * request timeout.
   */
  move(to: bigint): Promise<boolean> {
    return this.transfer.move(to, this.options.requestTimeoutMs);
  }

  /**
   * Transfers the leadership before the member stops, if it is the leader and there are other voters. Resolves when the
   * other members know the new leader too, because this member's clients connect to them next.
   */
  async transferOnShutdown(): Promise<void> {
    const { logger, memberId, isLeader, isSoleVoter } = this.deps;
    const fields = { 'local-member-id': memberId, 'current-leader-member-id': this.deps.leader() };
    if (!isLeader()) logger.info('skipped leadership transfer; local server is not leader', fields);
    else if (isSoleVoter()) logger.info('skipped leadership transfer for single voting member cluster', fields);
    else if (this.deps.successors().length === 0)
      logger.warn('leadership transfer failed', { ...fields, error: 'unhealthy cluster' });
    else if (await this.moveToSuccessor()) await delay(this.deps.clock, announceHeartbeats * this.options.heartbeatMs);
  }

  /** The chosen member may begin to stop or to stall at the same time. The next one is then chosen. */
  private async moveToSuccessor(): Promise<boolean> {
    const { clock, isLeader, successors } = this.deps;
    const endMs = clock.nowMs() + transferElectionTimeouts * this.options.electionMs;
    for (let [to] = successors(); to !== undefined && isLeader() && clock.nowMs() < endMs; [to] = successors()) {
      const chosen = to;
      const isHopeless = () => isLeader() && !successors().includes(chosen);
      if (await this.transfer.move(chosen, endMs - clock.nowMs(), isHopeless)) return true;
    }
    return false;
  }

  /**
   * Checks once per election timeout whether the streams of clients that require a leader must end, and whether the
   * release of the leader is known.
   */
  private checkLeader(): void {
    const { clock, streams, leaderLostMs, leader, releases } = this.deps;
    const check = () => {
      if (leaderLostMs() >= streamElectionsMax * this.options.electionMs) streams.leaderLost();
      releases.update(leader());
      this.dropNeedlessMargin();
      this.checkLeader();
    };
    this.leaderCheck = clock.setTimer(this.options.electionMs, check, 'approximate');
  }

  /** Logs a leader change in etcd's words, because test harnesses wait for them. */
  private log(role: RoleStatus): void {
    if (role.leader === this.loggedLeader) return;
    const own = this.deps.memberId.toString(16);
    const [before, now] = [this.loggedLeader.toString(16), role.leader.toString(16)];
    this.loggedLeader = role.leader;
    let text = `raft.node: ${own} changed leader from ${before} to ${now} at term ${role.term}`;
    if (role.leader === 0n) text = `raft.node: ${own} lost leader ${before} at term ${role.term}`;
    else if (before === '0') text = `raft.node: ${own} elected leader ${now} at term ${role.term}`;
    this.deps.logger.info(text, { logger: 'raft' });
  }
}

/** Proposes checkpoints with the remaining TTL of leases, for the next leader. Resolves once they are applied. */
export function checkpointLeases(proposals: LeaderProposals, leases: readonly LeaseCheckpoint[]): Promise<void> {
  const checkpoints = leases.map((lease) => etcdserverpb.LeaseCheckpoint.create(lease));
  const request = etcdserverpb.LeaseCheckpointRequest.encode(
    etcdserverpb.LeaseCheckpointRequest.create({ checkpoints }),
  );
  return new Promise((resolve, reject) => {
    proposals.proposeAsLeader(RequestField.leaseCheckpoint, request, {
      applied: () => resolve(),
      failed: (symbol) => reject(new CodedError('member/checkpoint', symbol)),
    });
  });
}

interface RevokeDeps {
  readonly proposals: LeaderProposals;
  /** Counts the revoked leases. */
  readonly expired: Counter;
  readonly spans: RequestSpans | undefined;
}

/**
 * Proposes to revoke expired leases, as the user `identity` while authentication is enabled. The lessor retries a
 * revoke that fails.
 */
export function revokeLeases(deps: RevokeDeps, ids: readonly bigint[], identity: Identity | undefined): void {
  for (const id of ids) {
    const request = etcdserverpb.LeaseRevokeRequest.create({ id });
    const span = deps.spans?.begin(undefined, 'lease_revoke', id, leaseAttributes);
    deps.proposals.proposeAsLeader(
      RequestField.leaseRevoke,
      etcdserverpb.LeaseRevokeRequest.encode(request),
      {
        applied: (result) => {
          span?.end();
          if (result.kind === 'lease-revoke') deps.expired.add(1);
        },
        failed: () => span?.end(),
      },
      identity,
    );
  }
}
