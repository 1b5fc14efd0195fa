import type { ConfChange, ConfState } from '@quorate/raft';
import { Fitness } from './candidacy.ts';
import type { Connection } from './fair-queue.ts';
import type { PendingRead, ProposalOutcome } from './outcomes.ts';
import { type ConfirmedIndex, ReplicaLoop } from './replica-loop.ts';
import type { OwnDelays } from './speed-meter.ts';
import type { WriteTurnsStatus } from './write-turns.ts';

/** Adds to the loop what an application calls: proposals, reads and the state of raft. */
export class Replica<Result, Failure, Author = never> extends ReplicaLoop<Result, Failure, Author> {
  /** The number of proposals without a result. */
  get pendingProposals(): number {
    return this.proposer.pending + this.turns.status.delayedRequests;
  }

  get admissionStatus(): WriteTurnsStatus {
    return this.turns.status;
  }

  /** The current raft configuration. */
  get configuration(): ConfState {
    return this.role.confState;
  }

  /**
   * Tells whether this member is the only voter, and does not list the other one. The only voter knows every member, so
   * the other one belongs to a cluster that this member has founded and then forgotten.
   */
  hasForgotten(id: bigint): boolean {
    const { voters, learners } = this.configuration;
    return this.role.isSoleVoter() && !voters.includes(id) && !learners.includes(id);
  }

  get leader(): bigint {
    return this.role.leader;
  }

  get lastIndex(): number {
    return this.deps.node.lastIndex();
  }

  /** The log is on disk up to this index. Committed and applied entries may follow. */
  get syncedIndex(): number {
    return Math.min(this.deps.raftStorage.lastIndex(), this.writer.firstUnsyncedIndex - 1);
  }

  get isLeader(): boolean {
    return this.role.isLeader;
  }

  /**
   * Tells whether this member leads and has applied an entry of its own term, and with it all entries that earlier
   * leaders have committed.
   */
  get isEstablishedLeader(): boolean {
    return this.role.isLeader && this.appliedTerm === this.role.term;
  }

  /** Tells whether a snapshot of the leader is replacing the state of this member, or is queued for that. */
  get isRestoring(): boolean {
    return this.restore.isActive;
  }

  /**
   * Returns the connected voters that can take over the leadership, the best first. Only the leader knows how fit its
   * followers are.
   */
  successorsAmong(voters: readonly bigint[] = this.configuration.voters): bigint[] {
    return this.successors.among(voters);
  }

  /** Returns since when another member is connected, or undefined if it does not respond, store entries or vote. */
  workingSince(id: bigint): number | undefined {
    return this.voters.workingSince(id);
  }

  /** Tells whether this member or another member responds, stores entries and may vote, as far as this member knows. */
  isWorking(id: bigint): boolean {
    return id === this.id ? this.candidacy.fitness !== Fitness.unfit : this.workingSince(id) !== undefined;
  }

  /** Records what another member says about itself. */
  learnFitness(id: bigint, isUnfit: boolean): void {
    this.voters.learnFitness(id, isUnfit);
  }

  /** Tells whether another member has lost its log, and waits until all other members run. */
  hasLostLog(id: bigint): boolean {
    return this.voters.hasLostLog(id);
  }

  /** Tells whether this member knows no leader, and no normal election explains that. */
  get isLeaderLost(): boolean {
    return this.leaderContact.isLost;
  }

  /** The time since the last message of a leader. On a leader, a quorum's responses count instead. */
  get leaderSilenceMs(): number {
    return this.leaderContact.silenceMs;
  }

  /** Tells whether a follower or the leader of this member has reported neither an obstacle nor a slow disk. */
  isFit(id: bigint): boolean {
    return this.voters.fitnessOf(id) === Fitness.fit;
  }

  /** Tells whether a member has neither reported an obstacle nor waits for a snapshot. */
  canLead(id: bigint): boolean {
    return this.successors.canTakeOver(id);
  }

  /** Starts a transfer of the leadership. Returns false if the member cannot take over now. */
  transferLeadership(to: bigint): boolean {
    if (!this.canLead(to)) return false;
    this.withNode((node) => node.transferLeader(to));
    return true;
  }

  get term(): number {
    return this.role.term;
  }

  get committedIndex(): number {
    return this.commitIndex;
  }

  /** Tells whether this leader has asked another member to take over during its term. */
  get hasOfferedLeadership(): boolean {
    return this.deps.node.hasOfferedLeadership;
  }

  /** The previous leader, if that member has asked this leader to take over, and no term lies between theirs. */
  get predecessor(): bigint | undefined {
    const { offer } = this.inbox;
    return this.isLeader && offer?.term === this.term - 1 ? offer.from : undefined;
  }

  /** The last time at which this member has reached a quorum again. An election then begins before its timeout. */
  get quorumReturnedMs(): number {
    return this.failover.quorumReturnedMs;
  }

  get delays(): OwnDelays {
    return this.ticker.delays();
  }

  /** The time when the sync in flight began; undefined when there is none. */
  get syncSinceMs(): number | undefined {
    return this.writer.syncSinceMs;
  }

  /** The latest commit index of the cluster that this member has learned for a read, or by {@link probeCommitIndex}. */
  get confirmedIndex(): ConfirmedIndex {
    return this.confirmed;
  }

  /** Asks the leader for its commit index. A follower that gets no entries would not learn it otherwise. */
  probeCommitIndex(): void {
    this.needsReadIndex = true;
    this.schedule();
  }

  /** Fails the waiting reads, and the proposals that raft does not have. None of them has had an effect. */
  failUnstarted(failure: Failure): void {
    this.turns.failUnproposed(failure);
    this.reads.failAll(failure);
  }

  /** Returns the last index that a member has stored, as far as this leader knows. */
  matchOf(id: bigint): number | undefined {
    return this.deps.node.status().progress.get(id)?.match;
  }

  /** Resolves when all entries that are applied now are durable on this member. */
  whenLogDurable(): Promise<void> {
    return this.deps.log.sync();
  }

  /**
   * Proposes a request. `request` is copied before this returns. The requests of each `connection` keep their order,
   * and take turns with those of other connections.
   * @param extraBytes the request takes as long to apply as a request that is this much larger
   */
  propose(
    kind: number,
    request: Uint8Array,
    call: ProposalOutcome<Result, Failure>,
    author?: Author,
    connection?: Connection,
    extraBytes = 0,
  ): void {
    if (connection === undefined) this.turns.add(kind, request, call, author);
    else this.turns.addFairly(connection, kind, request, call, author, extraBytes);
  }

  /**
   * Proposes a request that this member makes by itself as the leader. It fails when this member is no longer the
   * leader, or leads in another term, by the time raft receives it: a leader that was blocked by its disk must not
   * forward old decisions to the next leader.
   */
  proposeAsLeader(kind: number, request: Uint8Array, call: ProposalOutcome<Result, Failure>, author?: Author): void {
    const { isLeader, term } = this.role;
    if (isLeader) this.turns.add(kind, request, call, author, term);
    else call.failed(this.failures.dropped);
  }

  /** Proposes an entry that the encoder cannot build. `encode` builds its data around the request id. */
  proposeEntry(encode: (requestId: bigint) => Uint8Array, call: ProposalOutcome<Result, Failure>): void {
    this.turns.addEntry(encode, call);
  }

  /**
   * Proposes a membership change. It has no timeout here, and no result when raft ignores it because another change is
   * pending. With `term` it fails unless this member leads in that term when raft receives it.
   * @returns a function that stops waiting for the result.
   */
  proposeConfChange(change: Omit<ConfChange, 'id'>, call: ProposalOutcome<Result, Failure>, term?: number): () => void {
    return this.turns.addConfChange(change, call, term);
  }

  /** Runs `read` once this member has applied everything that was committed before this call. */
  linearizableRead(read: PendingRead<Failure>): void {
    if (this.state === 'stopped') {
      read.failed(this.failures.stopped);
      return;
    }
    if (this.isReadable()) {
      read.readable();
      return;
    }
    if (this.queueLimits.refusesRead(this.reads.size)) {
      read.failed(this.failures.overloaded);
      return;
    }
    this.turns.readQueued();
    this.reads.add(read, this.ticker.lastTickMs);
    this.schedule();
  }

  /**
   * Returns whether a linearizable read may run at once. A leader that is the only voter is its own quorum, so its
   * commit index is the read index. After a restart that index may be lower than what was acknowledged before, until an
   * entry of the new term is committed (Raft thesis, section 6.4).
   */
  isReadable(): boolean {
    return (
      this.role.isSoleVotingLeader && this.isEstablishedLeader && this.commitIndex <= this.deps.machine.appliedIndex
    );
  }

  /** Lets the election timer run ahead, unless this member must not campaign. */
  advanceTicks(ticks: number): void {
    this.ticker.advance(ticks);
    this.schedule();
  }
}
