import { type Clock, quorumOf } from '@quorate/base';
import { type ConfState, type RawNode, StateType } from '@quorate/raft';
import type { RoleStatus } from './contract.ts';
import type { FailureName } from './outcomes.ts';

/** The number of election timeouts for which proposals wait for a connection to the leader or for another leader. */
const disconnectedElections = 3;

export interface ReplicaRoleDeps {
  readonly clock: Clock;
  readonly node: RawNode;
  /** The member knows another leader than before. */
  readonly onNewLeader: () => void;
  /** The raft role, the leader or the term has changed. */
  readonly onChange: (status: RoleStatus) => void;
  /** Returns the time since which a member is connected; undefined while it is not. */
  readonly activeSince: (id: bigint) => number | undefined;
}

/** The raft role, leader, term and configuration as the replica last read them from raft. */
export class ReplicaRole implements RoleStatus {
  /** The current raft configuration. Call {@link refresh} after setting it. */
  confState: ConfState;
  /** Tells whether this member is the leader and the only voter. */
  isSoleVotingLeader = false;
  /** The time since which this member knows no leader; undefined while it knows one. */
  leaderlessSinceMs: number | undefined;
  private readonly deps: ReplicaRoleDeps;
  private readonly electionMs: number;
  private current: RoleStatus = { leader: 0n, isLeader: false, term: 0 };
  /** The last known leader, also while there is none. */
  private lastLeader = 0n;
  /** The time when this member last became the leader. */
  private leaderSinceMs = Number.NEGATIVE_INFINITY;
  private hasCampaigned = false;
  private transferringUntilMs = Number.NEGATIVE_INFINITY;
  /** The time when this member first found that it has no connection to the leader; undefined while it has one. */
  private disconnectedMs: number | undefined;

  constructor(deps: ReplicaRoleDeps, confState: ConfState, electionMs: number) {
    this.deps = deps;
    this.confState = confState;
    this.electionMs = electionMs;
    this.leaderlessSinceMs = deps.clock.nowMs();
  }

  get leader(): bigint {
    return this.current.leader;
  }

  get isLeader(): boolean {
    return this.current.isLeader;
  }

  /** Tells whether this member leads a cluster without other voters and without learners. */
  get isAlone(): boolean {
    return this.isSoleVotingLeader && this.confState.learners.length === 0;
  }

  get term(): number {
    return this.current.term;
  }

  /** Reads the current state from raft and reports changes. */
  refresh(): void {
    const { node, clock, onNewLeader, onChange } = this.deps;
    const status = node.basicStatus();
    const { leader } = status.softState;
    const isLeader = status.softState.state === StateType.Leader;
    const term = status.hardState.term;
    this.isSoleVotingLeader = isLeader && this.isSoleVoter();
    if (leader === this.leader && isLeader === this.isLeader && term === this.term) return;
    if (leader !== this.leader) {
      this.disconnectedMs = undefined;
      this.leaderlessSinceMs = leader === 0n ? clock.nowMs() : undefined;
    }
    if (leader !== 0n && leader !== this.lastLeader) {
      onNewLeader();
      this.lastLeader = leader;
    }
    if (isLeader && !this.isLeader) this.leaderSinceMs = clock.nowMs();
    if (this.isLeader && leader === 0n) this.transferringUntilMs = clock.nowMs() + this.electionMs;
    this.current = { leader, isLeader, term };
    onChange(this.current);
  }

  /**
   * Returns whether leadership moves from this member to another one, so that raft would drop proposals. This ends when
   * the member knows the new leader, after an election timeout at the latest.
   */
  isTransferring(): boolean {
    const { leadTransferee, softState } = this.deps.node.basicStatus();
    if (leadTransferee !== 0n) return true;
    return softState.leader === 0n && (this.isLeader || this.deps.clock.nowMs() < this.transferringUntilMs);
  }

  /**
   * Returns whether this follower has lost the connection to the leader a short time ago. A proposal would then be
   * lost, and its client would wait for the timeout if the leader stays.
   */
  isLeaderDisconnected(): boolean {
    const nowMs = this.deps.clock.nowMs();
    if (this.isLeader || this.isConnectedSince(nowMs)) {
      this.disconnectedMs = undefined;
      return false;
    }
    this.disconnectedMs ??= nowMs;
    return nowMs - this.disconnectedMs < disconnectedElections * this.electionMs;
  }

  /**
   * Starts an election without waiting for the election timeout when this member is the only voter. It does so once.
   * Returns whether it did.
   */
  campaignIfSoleVoter(): boolean {
    if (this.hasCampaigned || this.leader !== 0n || !this.isSoleVoter()) return false;
    this.hasCampaigned = true;
    this.deps.node.campaign();
    return true;
  }

  isSoleVoter(): boolean {
    const { voters, votersOutgoing } = this.confState;
    return voters.length === 1 && votersOutgoing.length === 0 && voters[0] === this.deps.node.basicStatus().id;
  }

  /**
   * Returns whether this member has been connected since `sinceMs` without a break: a leader to a quorum, a follower to
   * its leader.
   */
  isConnectedSince(sinceMs: number): boolean {
    return this.isLeader ? this.reachesQuorum(sinceMs) : this.isActiveSince(this.leader, sinceMs);
  }

  /** Returns whether this member has been connected to a quorum since `sinceMs`, or is now. */
  reachesQuorum(sinceMs = this.deps.clock.nowMs()): boolean {
    const ownId = this.deps.node.basicStatus().id;
    const { voters } = this.confState;
    return voters.filter((id) => id === ownId || this.isActiveSince(id, sinceMs)).length >= quorumOf(voters.length);
  }

  private isActiveSince(id: bigint, sinceMs: number): boolean {
    return (this.deps.activeSince(id) ?? Number.POSITIVE_INFINITY) <= sinceMs;
  }

  /** Returns the likely cause of the timeout of a call that has waited since `sinceMs`. */
  timeoutFailure(sinceMs: number): FailureName {
    const { leaderSinceMs } = this;
    if (sinceMs > leaderSinceMs - 2 * this.electionMs && sinceMs < leaderSinceMs) {
      return 'timeoutAfterLeaderLoss';
    }
    if (this.leader !== 0n && !this.isConnectedSince(sinceMs)) {
      return 'timeoutWhileDisconnected';
    }
    return 'timeout';
  }
}
