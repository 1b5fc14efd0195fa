import {
  type ConfChange,
  type ConfState,
  type Message,
  MessageType,
  type RawNode,
  type Ready,
  type Snapshot,
  toConfState,
} from '@quorate/raft';
import type { PeerTransport } from '@quorate/rafthttp';
import { Admission, type AdmissionStatus } from './admission.ts';
import { ApplyQueue } from './apply-queue.ts';
import { defaultLimits, type ReplicaDeps, type ReplicaLimits, type ReplicaOptions } from './contract.ts';
import { Failover } from './failover.ts';
import type { Connection } from './fair-queue.ts';
import { Inbox } from './inbox.ts';
import { LogWriter } from './log-writer.ts';
import { LostProposals } from './lost-proposals.ts';
import { noPeers } from './no-peers.ts';
import type { Failures, PendingRead, ProposalOutcome } from './outcomes.ts';
import { PendingReads } from './pending-reads.ts';
import type { Proposer } from './proposer.ts';
import { sortMessages } from './ready-messages.ts';
import { ReplicaRole } from './replica-role.ts';
import { SnapshotRestore } from './snapshot-restore.ts';
import type { OwnDelays } from './speed-meter.ts';
import { markRestoring, Successors } from './successors.ts';
import { Ticker } from './ticker.ts';

const readRetryMs = 500;
const resolved = Promise.resolve();

/**
 * Drives raft. All requests and messages of one turn of the event loop form one batch. `turn` then processes raft's
 * `Ready`: send, persist and apply. No step waits for a sync of an earlier `Ready`.
 */
export class Replica<Result, Failure, Author = never> {
  /** While this is false, raft gets no ticks and starts no election. */
  mayCampaign = true;
  /** The transport delivers to the replica, so it is created later. Its creator sets it once, before {@link start}. */
  network: PeerTransport = noPeers;
  private readonly deps: ReplicaDeps<Result, Failure, Author>;
  private readonly options: ReplicaOptions;
  private readonly limits: ReplicaLimits;
  private readonly failures: Failures<Failure>;
  private readonly proposer: Proposer<Result, Failure, Author>;
  private readonly lostProposals: LostProposals;
  private readonly admission: Admission<Result, Failure, Author>;
  private readonly ticker: Ticker;
  /**
   * A read runs only when `machine.appliedIndex` has reached its read index, and never during the installation of a
   * snapshot.
   */
  private readonly reads: PendingReads<Failure>;
  /** Only this queue changes the state machine. Everything in it is committed. */
  private readonly applying: ApplyQueue<Result>;
  /** It is refreshed after every input that can change raft's role, before the replica proposes or sends. */
  private readonly role: ReplicaRole;
  private readonly restore: SnapshotRestore;
  private readonly successors: Successors;
  private readonly writer: LogWriter;
  private readonly failover: Failover;
  private readonly inbox: Inbox;
  private readonly id: bigint;
  /**
   * While `scheduled`, one turn is deferred. While `saving`, a snapshot from the leader is being written, and no
   * `Ready` is taken. `stopped` is final: nothing is sent or applied after it.
   */
  private state: 'idle' | 'scheduled' | 'saving' | 'stopped' = 'idle';
  /** The commit index of the last `Ready`. It never decreases, and no entry after it is in {@link applying}. */
  private commitIndex: number;
  /**
   * The term of the last applied entry. Once it is a leader's term, {@link commitIndex} covers all acknowledged
   * entries.
   */
  private appliedTerm = 0;
  private readonly nextTurn = () => this.turn();

  constructor(deps: ReplicaDeps<Result, Failure, Author>, options: ReplicaOptions) {
    const { clock, metrics, proposer, node, snapshotter } = deps;
    this.deps = deps;
    this.options = options;
    this.limits = { ...defaultLimits, ...options.limits };
    this.proposer = proposer;
    this.failures = proposer.failures;
    this.lostProposals = new LostProposals((id) => this.network.activeSince(id), 2 * options.heartbeatMs);
    this.admission = this.makeAdmission();
    // Contexts must be unique in the cluster, because a leader distinguishes ReadIndex requests by their context alone.
    this.reads = new PendingReads({
      timeoutMs: options.readTimeoutMs,
      retryMs: readRetryMs,
      nextContext: () => proposer.ids.nextSequence(),
      onFailed: (batches, failure) => {
        if (failure === this.failures.timeout) metrics.readIndexesSlow(batches);
        else metrics.readIndexesFailed(batches);
      },
    });
    this.id = node.basicStatus().id;
    this.commitIndex = node.basicStatus().hardState.commit;
    this.successors = new Successors(node);
    this.role = this.makeRole();
    this.applying = this.makeQueue();
    this.restore = new SnapshotRestore(
      { node, snapshotter, applying: this.applying },
      this.limits.installBacklogBytesMax,
    );
    const { role, restore, successors } = this;
    const { logger, log } = deps;
    const onFatal = (error: unknown) => this.fail(error);
    const deliver = (messages: readonly Message[]) => this.deliver(messages);
    this.writer = new LogWriter({ clock, log, deliver, onSynced: (tookMs) => this.handleSynced(tookMs), onFatal });
    const mayCampaign = () => this.mayCampaign && !restore.isActive;
    const run = (action: () => void) => this.afterMessages(action);
    const failover = new Failover({ clock, logger, node, role, mayCampaign, run }, options);
    this.failover = failover;
    this.inbox = new Inbox(
      { logger, node, role, restore, successors, failover, isLogBehind: () => this.isLogBehind },
      this.limits.receivedMessagesMax,
    );
    this.ticker = this.makeTicker();
  }

  private makeAdmission(): Admission<Result, Failure, Author> {
    const applyGap = () => this.commitIndex - this.deps.machine.appliedIndex;
    const isBehind = () => this.applying.isBusy || this.isLogBehind;
    const onWork = () => this.schedule();
    return new Admission({ ...this.deps, applyGap, isBehind, onWork }, { ...this.options, ...this.limits });
  }

  private makeTicker(): Ticker {
    const { clock, logger, metrics, node } = this.deps;
    const isConnected = (id: bigint) => this.network.activeSince(id) !== undefined;
    return new Ticker(
      {
        clock,
        logger,
        metrics,
        node,
        role: this.role,
        restore: this.restore,
        mayCampaign: () => this.mayCampaign,
        syncSinceMs: () => this.writer.syncSinceMs,
        voterAhead: () => this.successors.furthestAhead(this.configuration.voters.filter(isConnected)),
        stepReceivedMessages: () => this.inbox.stepAll(),
        onTick: (nowMs) => this.expireCalls(nowMs),
        onFatal: (error) => this.fail(error),
      },
      this.options,
    );
  }

  private makeQueue(): ApplyQueue<Result> {
    const { clock, machine, slices, metrics, proposer } = this.deps;
    return new ApplyQueue(
      {
        clock,
        machine,
        slices,
        metrics,
        proposer,
        onConfState: (confState) => {
          this.role.confState = confState;
          this.role.refresh();
        },
        onApplied: (term) => this.handleApplied(term),
        onCaughtUp: () => this.schedule(),
        onFatal: (error) => this.fail(error),
      },
      this.limits.sliceMs,
    );
  }

  private makeRole(): ReplicaRole {
    const { clock, node, metrics, onRoleChange: onChange } = this.deps;
    const onNewLeader = (isFirst: boolean) => {
      // Reads do not fail while there is no leader: the next leader receives their ReadIndex requests.
      if (!isFirst) this.reads.failAll(this.failures.leaderChanged);
      this.successors.clear();
      this.admission.leaderChanged();
      metrics.leaderChanged();
    };
    const activeSince = (id: bigint) => this.network.activeSince(id);
    const confState = toConfState(node.status().config);
    return new ReplicaRole({ clock, node, activeSince, onNewLeader, onChange }, confState, this.options.electionMs);
  }

  /** The number of proposals without a result. */
  get pendingProposals(): number {
    return this.proposer.pending + this.admission.status.delayedRequests;
  }

  get admissionStatus(): AdmissionStatus {
    return this.admission.status;
  }

  /** The current raft configuration. */
  get configuration(): ConfState {
    return this.role.confState;
  }

  /** Starts the ticks. A member that is the only voter starts an election at once. */
  start(): void {
    if (this.state !== 'stopped') this.ticker.start();
    this.schedule();
  }

  /** Fails all waiting calls and leaves raft. A sync in flight completes by itself. */
  stop(): void {
    this.state = 'stopped';
    this.ticker.stop();
    this.failover.stop();
    this.applying.stop();
    this.admission.stop();
    this.reads.failAll(this.failures.stopped);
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
   * Returns those of these voters that can take over the leadership, the best first. Only the leader knows which
   * followers restore.
   */
  successorsAmong(voters: readonly bigint[]): bigint[] {
    return this.successors.among(voters);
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

  get delays(): OwnDelays {
    return this.ticker.delays();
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
    if (connection === undefined) this.admission.add(kind, request, call, author);
    else this.admission.addFairly(connection, kind, request, call, author, extraBytes);
  }

  /**
   * Proposes a request that this member makes by itself as the leader. It fails when this member is no longer the
   * leader, or leads in another term, by the time raft receives it: a leader that was blocked by its disk must not
   * forward old decisions to the next leader.
   */
  proposeAsLeader(kind: number, request: Uint8Array, call: ProposalOutcome<Result, Failure>, author?: Author): void {
    const { isLeader, term } = this.role;
    if (isLeader) this.admission.add(kind, request, call, author, term);
    else call.failed(this.failures.dropped);
  }

  /** Proposes an entry that the encoder cannot build. `encode` builds its data around the request id. */
  proposeEntry(encode: (requestId: bigint) => Uint8Array, call: ProposalOutcome<Result, Failure>): void {
    this.admission.addEntry(encode, call);
  }

  /**
   * Proposes a membership change. It has no timeout here, and no result when raft ignores it because another change is
   * pending. With `term` it fails unless this member leads in that term when raft receives it.
   * @returns a function that stops waiting for the result.
   */
  proposeConfChange(change: Omit<ConfChange, 'id'>, call: ProposalOutcome<Result, Failure>, term?: number): () => void {
    return this.admission.addConfChange(change, call, term);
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
    if (this.reads.size >= this.limits.waitingReadsMax) {
      read.failed(this.failures.overloaded);
      return;
    }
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

  /** Queues a message from another member. Returns false when the message was dropped. */
  receive(message: Message): boolean {
    if (this.state === 'stopped' || !this.inbox.add(message)) return false;
    // Proposals gain from a larger batch. Any other message waits only for those that were read together with it.
    if (message.type === MessageType.MsgProp || this.state !== 'idle') this.schedule();
    else {
      this.state = 'scheduled';
      void resolved.then(this.nextTurn);
    }
    return true;
  }

  /** All connections to this member are closed, and a new connection has failed. */
  peerRefused(id: bigint): void {
    if (this.state !== 'stopped') this.failover.peerRefused(id);
  }

  /** Runs the action of a timer. The messages that have arrived meanwhile come first. */
  private afterMessages(action: () => void): void {
    try {
      this.inbox.stepAll();
      action();
      this.role.refresh();
      this.schedule();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Runs `action` on the raft node, and then processes its effects. */
  withNode(action: (node: RawNode) => void): void {
    action(this.deps.node);
    this.schedule();
  }

  /** Lets the election timer run ahead, unless this member must not campaign. */
  advanceTicks(ticks: number): void {
    this.ticker.advance(ticks);
    this.schedule();
  }

  private schedule(): void {
    if (this.state !== 'idle') return;
    this.state = 'scheduled';
    this.deps.clock.defer(this.nextTurn);
  }

  /** Fails the calls that are lost or have timed out, and repeats the ReadIndex requests without a response. */
  private expireCalls(nowMs: number): void {
    const { machine, raftStorage } = this.deps;
    const log = {
      appliedTerm: this.appliedTerm,
      appliedIndex: machine.appliedIndex,
      lastIndex: raftStorage.lastIndex(),
    };
    this.proposer.failLost(this.lostProposals.tick(nowMs, log));
    this.proposer.expire(nowMs, (sinceMs) => this.failures[this.role.timeoutFailure(sinceMs)]);
    this.admission.tick(nowMs);
    for (const context of this.reads.tick(nowMs, this.failures.timeout)) this.requestReadIndex(context);
    this.schedule();
  }

  /**
   * Processes one turn: gives raft the queued messages and proposals, then sends, persists and applies until raft has
   * no more work.
   */
  private turn(): void {
    if (this.state !== 'scheduled') return;
    this.state = 'idle';
    try {
      this.proposePending();
      const startMs = this.deps.clock.nowMs();
      while (this.isRunning() && this.hasWork()) {
        this.processReady(this.deps.node.ready());
        if (this.state === 'idle' && this.deps.clock.nowMs() - startMs > this.limits.sliceMs) this.schedule();
        if (this.state !== 'idle') break;
      }
    } catch (error) {
      this.fail(error);
    }
  }

  /**
   * Returns whether raft has a `Ready`. The only voter starts its election here, once all configuration changes are
   * applied.
   */
  private hasWork(): boolean {
    const { node } = this.deps;
    return node.hasReady() || (this.mayCampaign && this.role.campaignIfSoleVoter() && node.hasReady());
  }

  private isRunning(): boolean {
    return this.state === 'idle';
  }

  private proposePending(): void {
    this.inbox.stepAll();
    // As in etcd, proposals and reads wait for a leader until they time out.
    if (this.role.leader === 0n) return;
    if (
      !this.proposer.isEmpty &&
      !this.admission.isThrottled() &&
      !this.role.isTransferring() &&
      !this.role.isLeaderDisconnected()
    )
      this.lostProposals.proposed(this.role, this.proposer.proposeAll(this.deps.node));
    const context = this.reads.startReadIndex(this.ticker.lastTickMs);
    if (context !== undefined) this.requestReadIndex(context);
  }

  private requestReadIndex(sequence: number): void {
    this.deps.node.readIndex(this.proposer.ids.toBytes(sequence));
  }

  private get isLogBehind(): boolean {
    return this.writer.unsyncedBytes > this.limits.unsyncedBytesMax;
  }

  /**
   * Sends, persists and applies. docs/decisions/0028 has the argument for this order.
   * - Entries, heartbeats and forwarded requests are sent at once.
   * - Acknowledgements, votes and vote requests wait until the log is durable. That includes the leader's own
   *   acknowledgement. So an entry is committed only when a majority has it on disk.
   * - A committed entry is applied at once, even if this member is not part of that majority. Code that makes applied
   *   state durable must first wait for the log.
   */
  private processReady(ready: Ready): void {
    const { snapshot } = ready;
    if (ready.hardState) this.commitIndex = ready.hardState.commit;
    if (ready.softState || (ready.hardState && ready.hardState.term !== this.role.term)) this.role.refresh();
    for (const state of ready.readStates) this.processReadState(state.requestContext, state.index);
    const { atOnce, afterSync, afterApply } = sortMessages(ready.messages);
    if (snapshot !== undefined) this.restore.savingStarted();
    this.send(atOnce);
    if (snapshot !== undefined) {
      this.saveSnapshot(snapshot, ready, afterSync).catch((error) => this.fail(error));
      return;
    }
    this.storeInMemory(ready);
    this.writer.write(ready, afterSync);
    this.applying.add(ready.committedEntries);
    if (afterApply === undefined) return;
    if (this.applying.isBusy) this.applying.afterApplied(() => this.withNode((node) => node.step(afterApply)));
    else this.deps.node.step(afterApply);
  }

  private send(messages: readonly Message[]): void {
    if (messages.length > 0) this.network.send(this.isRestoring ? markRestoring(messages) : messages);
  }

  /** Passes the messages for this member to raft, and sends the others. */
  private deliver(messages: readonly Message[]): void {
    if (this.state === 'stopped' || messages.length === 0) return;
    this.send(messages.filter(({ to }) => to !== this.id));
    for (const message of messages) if (message.to === this.id) this.deps.node.step(message);
  }

  private handleSynced(tookMs: number): void {
    this.ticker.meter.synced(tookMs);
    if (this.state === 'idle') this.state = 'scheduled';
    this.turn();
  }

  /** Later records of the log follow the snapshot, so the replica takes no `Ready` until the snapshot is durable. */
  private async saveSnapshot(snapshot: Snapshot, ready: Ready, afterSync: readonly Message[]): Promise<void> {
    const isStopped = () => this.state === 'stopped';
    if (!isStopped()) this.state = 'saving';
    // Entries of the previous `Ready` may still use the log and the state that this snapshot replaces.
    await this.applying.whenIdle();
    if (isStopped()) return;
    await this.deps.snapshotter.saveReceived(snapshot, ready);
    if (isStopped()) return;
    this.storeInMemory(ready);
    this.restore.installationStarted();
    this.applying.addSnapshot(snapshot);
    this.state = 'scheduled';
    this.deliver(afterSync);
    this.turn();
  }

  private storeInMemory({ snapshot, hardState, entries }: Ready): void {
    const { raftStorage } = this.deps;
    if (snapshot !== undefined) raftStorage.applySnapshot(snapshot);
    if (hardState !== undefined) raftStorage.setHardState(hardState);
    if (entries.length > 0) raftStorage.append(entries);
  }

  private processReadState(context: Uint8Array, index: number): void {
    const sequence = this.proposer.ids.sequenceOfBytes(context);
    if (sequence >= 0) this.reads.confirm(sequence, index);
  }

  /**
   * Completes reads and responses after entries were applied. `term` is the term of the last one; undefined when no
   * entry was finished.
   */
  private handleApplied(term: number | undefined): void {
    const { machine } = this.deps;
    if (term !== undefined) {
      this.appliedTerm = term;
      machine.batchApplied();
    }
    this.reads.applied(machine.appliedIndex);
    this.deps.flushResponses?.();
    if (term === undefined) return;
    const nowMs = this.deps.clock.nowMs();
    this.proposer.reportCompleted(nowMs);
    this.admission.entriesApplied(nowMs);
  }

  private fail(error: unknown): void {
    if (this.state === 'stopped') return;
    this.stop();
    this.deps.onFatal(error);
  }
}
