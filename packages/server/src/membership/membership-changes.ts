import { type ErrorSymbol, errors, followsDifference, mayHaveDifference } from '@quorate/api';
import { type Clock, type Counter, type Logger, type Metrics, quorumOf } from '@quorate/base';
import type { ConfChange } from '@quorate/raft';
import type { PeerClient, PeerTransport } from '@quorate/rafthttp';
import { readBarrier } from '@quorate/replica/core';
import {
  type Cluster,
  ConfChangeKind,
  checkPeerUrls,
  encodeMember,
  encodePromotion,
  isHealthyForAdd,
  isHealthyForRemove,
  isReadyToAddVoter,
  isReadyToPromote,
  isReadyToRemove,
  type MemberInfo,
  type MembershipRefusal,
  makeMemberId,
  type Sha1,
} from '@quorate/state-machine';
import { waitForApplied } from '../replica/applied-entries.ts';
import type { LinearizableReads } from '../replica/member-replica.ts';
import type { ProposalOutcome } from '../replica/proposals.ts';
import { callLeader } from './call-leader.ts';
import { isSafePeerUrl } from './safe-peer-url.ts';

/** The result of a membership change: the members after it and the id of the changed one, or an error. */
export type MembershipResult =
  | { readonly kind: 'changed'; readonly id: bigint; readonly members: readonly MemberInfo[] }
  | { readonly kind: 'failed'; readonly symbol: ErrorSymbol };

export interface MembershipChangesDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly sha1: Sha1;
  readonly memberId: bigint;
  readonly cluster: Cluster;
  readonly network: Pick<PeerTransport, 'activeSince'>;
  readonly peerClient: PeerClient;
  readonly replica: Pick<LinearizableReads, 'linearizableRead'> & {
    readonly leader: bigint;
    readonly roleListeners: Set<() => void>;
    readonly isLeader: boolean;
    readonly committedIndex: number;
    workingSince(id: bigint): number | undefined;
    isWorking(id: bigint): boolean;
    proposeConfChange(change: Omit<ConfChange, 'id'>, outcome: ProposalOutcome, term?: number): () => void;
  };
  readonly appliedIndex: () => number;
  /**
   * Returns the index up to which a member's log matches the leader's; undefined when raft does not know the member.
   */
  readonly matchOf: (id: bigint) => number | undefined;
}

export interface MembershipChangesOptions {
  readonly strictReconfigCheck: boolean;
  readonly requestTimeoutMs: number;
}

/** Registers a callback that runs when the client cancels the call. */
export type OnCancel = (callback: () => void) => void;

/** A member counts as healthy when it works and has been connected for this time. The value is the same as in etcd. */
const connectedMs = 5_000;
/** A learner may be promoted when it has this share of the leader's log. The value is the same as in etcd. */
const readyPercentThreshold = 0.9;
const retryMs = 100;

const refusalSymbols: Readonly<Record<MembershipRefusal, ErrorSymbol>> = {
  'membership/id-removed': 'ErrGRPCMemberNotFound',
  'membership/id-exists': 'ErrGRPCMemberExist',
  'membership/id-not-found': 'ErrGRPCMemberNotFound',
  'membership/peer-url-exists': 'ErrGRPCPeerURLExist',
  'membership/not-learner': 'ErrGRPCMemberNotLearner',
  'membership/too-many-learners': 'ErrGRPCTooManyLearners',
};

/** A leader rejects the promotion of a voter with these errors. */
const voterRefusals: ReadonlySet<ErrorSymbol> = new Set(['ErrGRPCMemberNotLearner', 'ErrGRPCLearnerNotReady']);

/** The names of the change types, by number. */
const changeNames: readonly (string | undefined)[] = [
  'ConfChangeAddNode',
  'ConfChangeRemoveNode',
  'ConfChangeUpdateNode',
  'ConfChangeAddLearnerNode',
];

const failed = (symbol: ErrorSymbol): MembershipResult => ({ kind: 'failed', symbol });

/**
 * Adds, removes, updates and promotes members: validates the change, proposes it and returns its result. Without a
 * leader a change waits for one until its caller cancels it.
 */
export class MembershipChanges {
  private readonly deps: MembershipChangesDeps;
  private readonly options: MembershipChangesOptions;
  private readonly promoted: Counter;

  constructor(deps: MembershipChangesDeps, options: MembershipChangesOptions) {
    this.deps = deps;
    this.options = options;
    this.promoted = deps.metrics.counter(
      'etcd_server_learner_promote_successes',
      'The total number of successful learner promotions while this member is leader.',
    );
  }

  add(peerUrls: readonly string[], isLearner: boolean, onCancel: OnCancel): Promise<MembershipResult> {
    const { clock, sha1, cluster } = this.deps;
    const urls = this.checkUrls(peerUrls);
    if (urls === undefined) return Promise.resolve(failed('ErrGRPCMemberBadURLs'));
    // Until the cluster has a version, the members would not agree on the limit.
    const isUndecided =
      mayHaveDifference(cluster.version, 'one-learner') && !followsDifference(cluster.version, 'one-learner');
    if (isLearner && isUndecided && cluster.members.length > cluster.voters.length) {
      return Promise.resolve(failed('ErrGRPCTooManyLearners'));
    }
    if (this.options.strictReconfigCheck) {
      const requestFields = { 'requested-member-add': urls };
      if (!isLearner && !isReadyToAddVoter(cluster.members)) {
        return Promise.resolve(failed(this.reject('add', 'ErrGRPCMemberNotEnoughStarted', requestFields)));
      }
      if (!isHealthyForAdd(cluster.members, this.workingVoters())) {
        return Promise.resolve(failed(this.reject('add', 'ErrGRPCUnhealthy', requestFields)));
      }
    }
    const id = makeMemberId(sha1, urls, '', clock.wallMs() / 1000);
    const member: MemberInfo = { id, name: '', peerUrls: urls, clientUrls: [], isLearner };
    const type = isLearner ? ConfChangeKind.addLearnerNode : ConfChangeKind.addNode;
    return this.propose({ type, nodeId: id, context: encodeMember(member) }, onCancel);
  }

  remove(id: bigint, onCancel: OnCancel): Promise<MembershipResult> {
    const rejection = this.options.strictReconfigCheck ? this.refuseRemove(id) : undefined;
    if (rejection !== undefined) return Promise.resolve(failed(rejection));
    return this.propose({ type: ConfChangeKind.removeNode, nodeId: id, context: new Uint8Array(0) }, onCancel);
  }

  /**
   * Changes the peer URLs of a member. As in etcd it does not check the cluster's health. It only rejects invalid URLs,
   * which other members could not connect to.
   */
  async update(id: bigint, peerUrls: readonly string[], onCancel: OnCancel): Promise<MembershipResult> {
    const { cluster, replica } = this.deps;
    if (this.checkUrls(peerUrls) === undefined) return failed('ErrGRPCMemberBadURLs');
    // Old patches take the role of the member from the entry. The role must be up to date, unless the member is a
    // voter.
    if (mayHaveDifference(cluster.version, 'learner-update') && cluster.member(id)?.isLearner !== false) {
      const error = await readBarrier(replica);
      if (error !== undefined) return failed(error);
    }
    const isLearner = cluster.member(id)?.isLearner ?? false;
    const context = encodeMember({ id, name: '', peerUrls, clientUrls: [], isLearner });
    return this.propose({ type: ConfChangeKind.updateNode, nodeId: id, context }, onCancel);
  }

  /** Returns the sorted URLs, or undefined if a member of this cluster could stop on one of them. */
  private checkUrls(peerUrls: readonly string[]): string[] | undefined {
    const needsPort = mayHaveDifference(this.deps.cluster.version, 'socket-url');
    return peerUrls.every((url) => isSafePeerUrl(url, needsPort)) ? checkPeerUrls(peerUrls) : undefined;
  }

  /**
   * Promotes a learner to a voter. Only the leader can decide whether the learner is ready, so any other member
   * forwards the request to it.
   */
  async promote(id: bigint, authorization: string, onCancel: OnCancel): Promise<MembershipResult> {
    const { cluster, replica } = this.deps;
    const wasVoter = cluster.member(id)?.isLearner === false;
    let attempts = 0;
    const result = await this.promoteThroughLeader(id, authorization, onCancel, () => attempts++);
    if (result.kind === 'changed' || attempts === 0) return result;
    // A client takes `NoLeader` for proof that nothing has changed.
    if (result.symbol === 'ErrGRPCNoLeader') return failed('ErrGRPCTimeout');
    if (attempts === 1 || wasVoter || !voterRefusals.has(result.symbol)) return result;
    // The leader may have rejected the last attempt because an earlier attempt has promoted the learner.
    if ((await readBarrier(replica)) !== undefined) return failed('ErrGRPCTimeout');
    return cluster.member(id)?.isLearner === false ? { kind: 'changed', id, members: cluster.members } : result;
  }

  private promoteThroughLeader(
    id: bigint,
    authorization: string,
    onCancel: OnCancel,
    onAttempt: () => void,
  ): Promise<MembershipResult> {
    const { replica, peerClient } = this.deps;
    return callLeader<MembershipResult>(this.deps, {
      timeoutMs: this.options.requestTimeoutMs,
      pauseMs: retryMs,
      isLeader: () => replica.isLeader,
      runLocally: () => {
        onAttempt();
        return this.promoteAsLeader(id, onCancel);
      },
      request: async (url, timeoutMs) => {
        onAttempt();
        const result = await peerClient.promote(url, id, authorization, timeoutMs);
        switch (result.kind) {
          case 'promoted':
            return { kind: 'changed', id, members: result.members };
          case 'not-found':
            return failed('ErrGRPCMemberNotFound');
          case 'not-ready':
            return failed('ErrGRPCLearnerNotReady');
          case 'not-learner':
            return failed('ErrGRPCMemberNotLearner');
          case 'timeout':
            return failed('ErrGRPCTimeout');
          case 'retry':
            return result;
        }
      },
    });
  }

  /** Promotes a learner. Call it only on the leader. */
  async promoteAsLeader(id: bigint, onCancel: OnCancel): Promise<MembershipResult> {
    const result = await this.tryPromote(id, onCancel);
    if (result.kind === 'failed') this.countRefusal(result.symbol);
    else this.promoted.add(1);
    return result;
  }

  private countRefusal(symbol: ErrorSymbol): void {
    const help =
      'The total number of failed learner promotions (likely learner not ready) while this member is leader.';
    const labels = { Reason: errors[symbol].message };
    this.deps.metrics.counter('etcd_server_learner_promote_failures', help, labels).add(1);
  }

  private async tryPromote(id: bigint, onCancel: OnCancel): Promise<MembershipResult> {
    // The entry that adds the learner may be committed and not yet applied.
    if (!(await waitForApplied(this.deps))) return failed('ErrGRPCTimeoutWaitAppliedIndex');
    const { cluster, memberId, matchOf } = this.deps;
    const member = cluster.member(id);
    const match = matchOf(id);
    if (member === undefined || match === undefined) return failed('ErrGRPCMemberNotFound');
    // As in etcd, a voter that is behind fails with this error too.
    if (match < (matchOf(memberId) ?? 0) * readyPercentThreshold) return failed('ErrGRPCLearnerNotReady');
    if (!member.isLearner) return failed('ErrGRPCMemberNotLearner');
    if (this.options.strictReconfigCheck && !isReadyToPromote(cluster.members)) {
      const requestFields = { 'requested-member-promote-id': id };
      return failed(this.reject('promote', 'ErrGRPCMemberNotEnoughStarted', requestFields));
    }
    // A learner that has died keeps its position in the log.
    const working = [...cluster.voters, member].filter((one) => this.deps.replica.isWorking(one.id));
    if (this.options.strictReconfigCheck && working.length < quorumOf(cluster.voters.length + 1))
      return failed(this.reject('promote', 'ErrGRPCLearnerNotReady', { 'requested-member-promote-id': id }));
    return this.propose({ type: ConfChangeKind.addNode, nodeId: id, context: encodePromotion(id) }, onCancel);
  }

  private refuseRemove(id: bigint): ErrorSymbol | undefined {
    const { cluster, memberId, network, replica } = this.deps;
    const member = cluster.member(id);
    if (member === undefined) return 'ErrGRPCMemberNotFound';
    if (member.isLearner) return undefined;
    if (!isReadyToRemove(cluster.members, id)) {
      return this.reject('remove', 'ErrGRPCMemberNotEnoughStarted', { 'requested-member-remove-id': id });
    }
    // Removing a member that is not connected does not reduce the number of healthy members.
    if (id !== memberId && network.activeSince(id) === undefined) return undefined;
    // The check subtracts the removed member, whether it works or not.
    const active = this.workingVoters() + Number(!replica.isWorking(id));
    if (isHealthyForRemove(cluster.members, active)) return undefined;
    return this.reject('remove', 'ErrGRPCUnhealthy', { 'requested-member-remove': id, 'active-peers': active });
  }

  /** Logs in etcd's words why a change would put the quorum at risk. */
  private reject(
    operation: 'add' | 'remove' | 'promote',
    symbol: ErrorSymbol,
    requestFields: Readonly<Record<string, unknown>>,
  ): ErrorSymbol {
    const { logger, memberId } = this.deps;
    const peers = operation === 'add' ? 'majority peers' : 'all peers';
    const reason =
      symbol === 'ErrGRPCUnhealthy'
        ? `local member has not been connected to ${peers}, reconfigure breaks active quorum`
        : 'not enough healthy members';
    const fields = { 'local-member-id': memberId, ...requestFields, error: errors[symbol].message };
    logger.warn(`rejecting member ${operation} request; ${reason}`, fields);
    return symbol;
  }

  /** Returns the number of healthy voters, of which this member may be one. */
  private workingVoters(): number {
    const { clock, cluster, memberId, replica } = this.deps;
    const sinceMs = clock.nowMs() - connectedMs;
    return cluster.voters.filter(({ id }) =>
      id === memberId ? replica.isWorking(id) : (replica.workingSince(id) ?? Infinity) <= sinceMs,
    ).length;
  }

  /**
   * Proposes a change that the caller has checked. With `term`, raft gets it only while this member leads in that term.
   * Resolves with true if it is applied within `timeoutMs`.
   */
  proposeOnce(change: Omit<ConfChange, 'id'>, term: number | undefined, timeoutMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      let cancel = () => {};
      const timer = this.deps.clock.setTimer(timeoutMs, () => {
        cancel();
        resolve(false);
      });
      const onCancel: OnCancel = (callback) => {
        cancel = callback;
      };
      void this.propose(change, onCancel, term).then(({ kind }) => {
        timer.cancel();
        resolve(kind === 'changed');
      });
    });
  }

  private propose(change: Omit<ConfChange, 'id'>, onCancel: OnCancel, term?: number): Promise<MembershipResult> {
    const { logger, memberId } = this.deps;
    return new Promise((resolve) => {
      const cancel = this.deps.replica.proposeConfChange(
        change,
        {
          applied: (result) => {
            if (result.kind !== 'membership') return;
            const { outcome, members } = result;
            logger.info('applied a configuration change through raft', {
              'local-member-id': memberId,
              'raft-conf-change': changeNames[change.type],
              'raft-conf-change-node-id': change.nodeId,
            });
            if (outcome.kind === 'refused') resolve(failed(refusalSymbols[outcome.code]));
            else resolve({ kind: 'changed', id: change.nodeId, members });
          },
          failed: (symbol) => resolve(failed(symbol)),
        },
        term,
      );
      onCancel(cancel);
    });
  }
}
