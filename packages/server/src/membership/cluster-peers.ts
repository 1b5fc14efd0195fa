import { type Clock, CodedError, type Logger, type Timer } from '@quorate/base';
import type { ConfState } from '@quorate/raft';
import type { AppliedEntries, RaftStatus } from '@quorate/replica/core';
import type { ChangeOutcome, Cluster, MemberInfo } from '@quorate/state-machine';
import type { MemberPart } from '../contracts/member-part.ts';
import type { PeerNetwork } from '../replica/peer-network.ts';
import { MembershipHistory } from './membership-history.ts';

export interface ClusterPeersDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly cluster: Cluster;
  readonly replica: RaftStatus & { readonly network: PeerNetwork };
  /** The other members at a first start, which the log does not list yet. */
  readonly firstPeers: readonly MemberInfo[];
  readonly appliedIndex: () => number;
  /** The member has failed and must stop. */
  readonly onFatal: (error: unknown) => void;
}

/**
 * The time that a removed member continues to run, so that the others learn of its removal. The value is the same as in
 * etcd.
 */
const removedStopMs = 1_000;

/**
 * Applies membership changes outside of the state machine: connects to members, records the membership for snapshots,
 * and stops this member after its removal.
 */
export class ClusterPeers implements MemberPart {
  readonly history = new MembershipHistory();
  private readonly deps: ClusterPeersDeps;
  private removalTimer: Timer | undefined;

  constructor(deps: ClusterPeersDeps) {
    this.deps = deps;
  }

  /** Starts with the restored membership. Connects to all its members, and to those of the first start. */
  start(): void {
    const { replica, firstPeers, appliedIndex } = this.deps;
    this.record(replica.configuration, appliedIndex());
    for (const { id, peerUrls } of firstPeers) replica.network.setPeer(id, peerUrls);
    this.setPeers();
  }

  membershipChanged(outcome: ChangeOutcome, confState: ConfState): void {
    const { memberId, replica } = this.deps;
    this.record(confState, this.deps.appliedIndex() + 1);
    if (outcome.kind === 'refused') return;
    this.log(outcome);
    const { id, peerUrls } = outcome.member;
    if (outcome.kind !== 'removed') {
      if (id !== memberId) replica.network.setPeer(id, peerUrls);
    } else if (id === memberId) this.stopAfterRemoval(removedStopMs);
    else replica.network.removePeer(id);
  }

  /** Logs a change in etcd's words and fields, which differ for each kind. */
  private log({ kind, member }: Exclude<ChangeOutcome, { kind: 'refused' }>): void {
    const { logger, memberId, clusterId } = this.deps;
    const own = { 'cluster-id': clusterId, 'local-member-id': memberId };
    const { id, peerUrls, isLearner } = member;
    switch (kind) {
      case 'added':
        logger.info('added member', {
          ...own,
          'added-peer-id': id,
          'added-peer-peer-urls': peerUrls,
          'added-peer-is-learner': isLearner,
        });
        return;
      case 'promoted':
        logger.info('promote member', { ...own, 'promoted-member-id': id });
        return;
      case 'updated':
      case 'removed': {
        const prefix = `${kind}-remote-peer`;
        const fields = { [`${prefix}-id`]: id, [`${prefix}-urls`]: peerUrls, [`${prefix}-is-learner`]: isLearner };
        logger.info(`${kind} member`, { ...own, ...fields });
        return;
      }
      default:
        kind satisfies never;
    }
  }

  attributesChanged(): void {
    this.recordMembership();
  }

  clusterVersionChanged(): void {
    this.recordMembership();
  }

  /** Records the membership after the entry that is being applied. */
  private recordMembership(): void {
    this.record(this.deps.replica.configuration, this.deps.appliedIndex() + 1);
  }

  /** Restarts with the membership of an installed snapshot. */
  snapshotInstalled({ appliedIndex }: AppliedEntries, { configuration }: RaftStatus): void {
    const { cluster, replica } = this.deps;
    this.history.restart({ index: appliedIndex, confState: configuration, state: cluster.state });
    for (const id of cluster.removedIds) replica.network.removePeer(id);
    this.setPeers();
  }

  /** Stops this member after a delay, because it was removed from the cluster. */
  stopAfterRemoval(delayMs: number): void {
    const { clock, onFatal } = this.deps;
    this.removalTimer ??= clock.setTimer(delayMs, () =>
      onFatal(new CodedError('member/removed', 'the member has been permanently removed from the cluster')),
    );
  }

  /** Returns the number of other members that are connected. */
  activePeers(): number {
    const { cluster, memberId, replica } = this.deps;
    return cluster.members.filter(({ id }) => id !== memberId && replica.network.activeSince(id) !== undefined).length;
  }

  stop(): void {
    this.removalTimer?.cancel();
  }

  private record(confState: ConfState, index: number): void {
    this.history.add({ index, confState, state: this.deps.cluster.state });
  }

  private setPeers(): void {
    const { cluster, memberId, replica } = this.deps;
    for (const { id, peerUrls } of cluster.members) if (id !== memberId) replica.network.setPeer(id, peerUrls);
  }
}
