import type { Clock, Logger, Timer } from '@quorate/base';
import { type Message, MessageType, type RawNode, StateType } from '@quorate/raft';
import type { Candidacy } from './candidacy.ts';
import type { ReplicaOptions } from './contract.ts';
import type { Priorities } from './priorities.ts';
import type { ReplicaRole } from './replica-role.ts';
import { isTermProbe } from './working-voters.ts';

/**
 * After its last message from the leader, a follower votes for no other member for this share of the election timeout,
 * unless the leader asks for it. A leader may rely on that time.
 */
export const leaderLeaseShare = 0.1;
/** The share of the election timeout between the campaigns of two followers. */
const staggerShare = 0.02;
const campaignsMax = 4;

export interface FailoverDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly node: RawNode;
  readonly role: ReplicaRole;
  readonly candidacy: Pick<Candidacy, 'mayCampaign' | 'yieldsToOthers'>;
  readonly priorities: Pick<Priorities, 'precedes'>;
  /** Runs the action, and then processes its effects on raft. */
  readonly run: (action: () => void) => void;
}

/**
 * Begins an election before the election timeout: when the leader's process has ended, when the leader has stepped
 * down, and when a quorum is connected again. These signs can be wrong, so a member only asks for pre-votes. The
 * members that still hear from a leader ignore that request.
 */
export class Failover {
  /** The last time at which this member has reached a quorum again, also after a restart. */
  quorumReturnedMs = Number.NEGATIVE_INFINITY;
  private readonly deps: FailoverDeps;
  private readonly options: Pick<ReplicaOptions, 'electionMs' | 'preVote'>;
  private hadQuorum = false;
  /** The term in which this member led at the last tick, or 0. */
  private ledTerm = 0;
  private suspicion: { readonly leader: bigint; readonly timer: Timer } | undefined;

  constructor(deps: FailoverDeps, options: ReplicaOptions) {
    this.deps = deps;
    this.options = options;
  }

  /** All connections to this member are closed, and a new connection has failed. */
  peerRefused(id: bigint): void {
    const { logger, node, role } = this.deps;
    if (id !== role.leader || !this.options.preVote || this.suspicion?.leader === id) return;
    this.stop();
    this.after(leaderLeaseShare, id, () => {
      logger.warn('the leader has closed its connections and refuses new ones', { 'leader-member-id': id });
      node.forgetLeader();
      this.campaignInTurn(id);
    });
  }

  /** Call it after each tick of raft. */
  tick(): void {
    const { node, role, candidacy } = this.deps;
    const hasQuorum = role.leader !== 0n || role.reachesQuorum();
    // A new cluster has no clients yet, and its first election should include all members.
    const hasQuorumAgain = hasQuorum && !this.hadQuorum && role.term > 1;
    const hasSteppedDown = this.ledTerm === role.term && role.term > 0;
    this.hadQuorum = hasQuorum;
    if (hasQuorumAgain) this.quorumReturnedMs = this.deps.clock.nowMs();
    this.ledTerm = role.isLeader ? role.term : 0;
    if (role.leader !== 0n || !this.options.preVote || !candidacy.mayCampaign()) return;
    // The request tells the followers that they have no leader.
    if (hasSteppedDown) node.campaign();
    else if (hasQuorumAgain && !candidacy.yieldsToOthers()) {
      this.stop();
      this.after(leaderLeaseShare, 0n, () => this.campaignInTurn(0n));
    }
  }

  private campaignInTurn(formerLeader: bigint): void {
    const { node, role, priorities } = this.deps;
    const ownId = node.basicStatus().id;
    const followers = role.confState.voters.filter((voter) => voter !== formerLeader);
    const rank = followers.filter((voter) => priorities.precedes(voter, ownId)).length;
    if (followers.includes(ownId)) this.campaignAfter(1 + rank, followers.length, formerLeader, 0);
  }

  /** The campaign is repeated, because the other followers may notice the failure later. */
  private campaignAfter(staggers: number, followers: number, leader: bigint, campaigns: number): void {
    const { node, candidacy } = this.deps;
    this.after(staggers * staggerShare, leader, () => {
      const { softState } = node.basicStatus();
      if (softState.leader !== 0n || softState.state === StateType.Candidate) return;
      if (campaigns === campaignsMax || !candidacy.mayCampaign()) return;
      node.campaign();
      this.campaignAfter(followers * 2 ** campaigns, followers, leader, campaigns + 1);
    });
  }

  /** Runs the action after this share of the election timeout, unless the leader responds or the term ends. */
  private after(share: number, leader: bigint, action: () => void): void {
    const { clock, node, run } = this.deps;
    const { term } = node.basicStatus().hardState;
    const timer = clock.setTimer(share * this.options.electionMs, () =>
      run(() => {
        if (this.suspicion?.timer !== timer) return;
        this.suspicion = undefined;
        if (node.basicStatus().hardState.term === term) action();
      }),
    );
    this.suspicion = { leader, timer };
  }

  /** Sees each received message, and returns whether raft gets the message. */
  admits(message: Message): boolean {
    const { type, from, index, term } = message;
    if (type === MessageType.MsgPreVote && !isTermProbe(message) && this.isOfFormerLeader(from, term)) {
      this.stop();
      this.deps.node.forgetLeader();
      // The former leader gets a moment to win again, in case it receives the responses.
      this.after(leaderLeaseShare, from, () => this.campaignInTurn(from));
      return true;
    }
    if (this.suspicion === undefined) return true;
    if (from === this.suspicion.leader) this.stop();
    if (type !== MessageType.MsgPreVote) return true;
    // Two distant followers with the same log would give each other their pre-votes, and then split the votes.
    const { node, priorities } = this.deps;
    const { id, softState } = node.basicStatus();
    return !(softState.state === StateType.PreCandidate && priorities.precedes(id, from) && index === node.lastIndex());
  }

  /** A request from before the election of the leader has no higher term. */
  private isOfFormerLeader(from: bigint, preVoteTerm: number): boolean {
    const { softState, hardState } = this.deps.node.basicStatus();
    return this.options.preVote && from === softState.leader && preVoteTerm > hardState.term;
  }

  stop(): void {
    this.suspicion?.timer.cancel();
    this.suspicion = undefined;
  }
}
