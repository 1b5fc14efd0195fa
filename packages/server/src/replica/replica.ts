import type { Timer } from '@quorate/base';
import {
  type ConfChange,
  type ConfState,
  type Message,
  MessageType,
  type RawNode,
  type Ready,
  type Snapshot,
} from '@quorate/raft';
import type { Identity } from '@quorate/state-machine';
import { defaultLimits, type ReplicaDeps, type ReplicaLimits, type ReplicaOptions } from './contract.ts';
import { EntryQueue } from './entry-queue.ts';
import { type PendingRead, PendingReads } from './pending-reads.ts';
import type { ProposalOutcome } from './proposals.ts';
import { Proposer } from './proposer.ts';
import { noReplicaMetrics, type ReplicaMetrics } from './replica-metrics.ts';
import { ReplicaRole } from './replica-role.ts';
import { SnapshotInstaller } from './snapshot-installer.ts';
import { TurnTime } from './turn-time.ts';
import { Watchdog } from './watchdog.ts';

const readRetryMs = 500;

/**
 * Drives raft. All requests and messages of one turn of the event loop form one batch. `turn` then processes raft's `Ready`: persist, send,
 * apply, in the order that safety needs. While a sync is in flight, the next batch is collected.
 */
export class Replica<Result> {
  /** While this is false, raft gets no ticks and starts no election. */
  mayCampaign = true;
  private readonly deps: ReplicaDeps<Result>;
  private readonly options: ReplicaOptions;
  private readonly limits: ReplicaLimits;
  private readonly proposer: Proposer<Result>;
  private readonly turnTime: TurnTime;
  private readonly metrics: ReplicaMetrics;
  private readonly reads: PendingReads;
  /** True while proposals wait for the disk to catch up. */
  private isWaitingForDisk = false;
  private received: Message[] = [];
  private state: 'idle' | 'scheduled' | 'persisting' | 'stopped' = 'idle';
  private ticker: Timer | undefined;
  private persistingSinceMs = 0;
  private readonly watchdog: Watchdog;
  private readonly entries: EntryQueue<Result>;
  private readonly snapshots: SnapshotInstaller;
  private readonly role: ReplicaRole;
  private commitIndex: number;
  private appliedTerm = 0;
  private lastTickMs: number;

  constructor(deps: ReplicaDeps<Result>, options: ReplicaOptions) {
    this.deps = deps;
    this.options = options;
    this.limits = { ...defaultLimits, ...options.limits };
    const metrics = deps.metrics ?? noReplicaMetrics;
    this.metrics = metrics;
    const onCompleted = (field: number, tookMs: number) => metrics.requestEnded(field, tookMs, true);
    const onFailed = (field: number, sinceMs: number) =>
      metrics.requestEnded(field, deps.clock.nowMs() - sinceMs, false);
    this.proposer = new Proposer({ ...deps, onCompleted, onFailed }, { ...options, ...this.limits });
    this.turnTime = new TurnTime(deps.clock);
    // Contexts must be unique in the cluster, because a leader distinguishes ReadIndex requests by their context alone.
    this.reads = new PendingReads({
      timeoutMs: options.requestTimeoutMs,
      retryMs: readRetryMs,
      nextContext: () => deps.ids.nextSequence(),
      onFailed: (batches, symbol) => {
        if (symbol === 'ErrGRPCTimeout') metrics.readIndexesSlow(batches);
        else metrics.readIndexesFailed(batches);
      },
    });
    this.lastTickMs = deps.clock.nowMs();
    this.watchdog = new Watchdog({ ...options, onStall: deps.onStall ?? (() => {}) }, this.lastTickMs);
    this.commitIndex = deps.node.basicStatus().hardState.commit;
    this.role = this.makeRole();
    this.entries = this.makeQueue();
    this.snapshots = this.makeInstaller();
  }

  private makeQueue(): EntryQueue<Result> {
    return new EntryQueue(
      {
        ...this.deps,
        proposer: this.proposer,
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
    const { deps, metrics } = this;
    const onNewLeader = (isFirst: boolean) => {
      // Reads do not fail while there is no leader: the next leader receives their ReadIndex requests.
      if (!isFirst) this.reads.failAll('ErrGRPCLeaderChanged');
      metrics.leaderChanged();
    };
    const { confState, electionMs } = this.options;
    return new ReplicaRole({ ...deps, onNewLeader, onChange: deps.onRoleChange }, confState, electionMs);
  }

  private makeInstaller(): SnapshotInstaller {
    return new SnapshotInstaller({
      ...this.deps,
      saveSnapshot: async (snapshot, ready) => {
        // The snapshot replaces the effect of all entries so far, so an unfinished entry must end before it is installed.
        await this.entries.whenIdle();
        await this.deps.saveSnapshot(snapshot, ready);
      },
      applyEntries: (entries) => this.entries.add(entries),
      onInstalling: (isInstalling) => this.metrics.installingSnapshot(isInstalling),
      onInstalled: (snapshot) => {
        this.appliedTerm = snapshot.metadata.term;
      },
      onDone: (remaining) => {
        if (this.state === 'stopped') return;
        this.entries.add(remaining);
        this.schedule();
      },
      onFatal: (error) => this.fail(error),
    });
  }

  /** Returns whether a call on this member waits for the request with this id. */
  isAwaited(idHigh: number, idLow: number): boolean {
    return this.proposer.isAwaited(idHigh, idLow);
  }

  /** The number of proposals without a result. */
  get pendingProposals(): number {
    return this.proposer.pending;
  }

  /** The current raft configuration. */
  get configuration(): ConfState {
    return this.role.confState;
  }

  /** Starts the ticks. A member that is the only voter starts an election at once. */
  start(): void {
    this.ticker = this.deps.clock.setTimer(this.options.heartbeatMs, () => this.tick());
    this.schedule();
  }

  /** Fails all waiting calls and leaves raft. A sync in flight completes by itself. */
  stop(): void {
    this.state = 'stopped';
    this.ticker?.cancel();
    this.entries.stop();
    this.snapshots.abandon();
    this.proposer.failAll('ErrGRPCStopped');
    this.reads.failAll('ErrGRPCStopped');
  }

  get leader(): bigint {
    return this.role.leader;
  }

  get isLeader(): boolean {
    return this.role.isLeader;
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

  /** Proposes a request, with the user who sent it if `identity` is given. `request` is copied before this returns. */
  propose(field: number, request: Uint8Array, call: ProposalOutcome<Result>, identity?: Identity): void {
    if (
      this.accepts(call, this.applyGapsFor(field)) &&
      this.proposer.add(field, request, call, this.turnTime.nowMs(), identity)
    )
      this.schedule();
  }

  /**
   * Proposes a request that this member makes by itself as the leader. It fails when this member is no longer the leader, or leads in
   * another term, by the time raft receives it: a leader that was blocked by its disk must not forward old decisions to the next leader.
   */
  proposeAsLeader(field: number, request: Uint8Array, call: ProposalOutcome<Result>, identity?: Identity): void {
    const { isLeader, term } = this.role;
    if (!isLeader) call.failed('ProposalDropped');
    else if (
      this.accepts(call, this.applyGapsFor(field)) &&
      this.proposer.add(field, request, call, this.turnTime.nowMs(), identity, term)
    )
      this.schedule();
  }

  /** Proposes an entry that is not an InternalRaftRequest. `encode` builds its data around the request id. */
  proposeEntry(encode: (requestId: bigint) => Uint8Array, call: ProposalOutcome<Result>): void {
    if (this.accepts(call, 1) && this.proposer.addEntry(encode, call, this.turnTime.nowMs())) this.schedule();
  }

  private applyGapsFor(field: number): number {
    return this.options.priorityFields?.has(field) === true ? 2 : 1;
  }

  /** Returns whether the replica accepts proposals now; otherwise fails the call. */
  private accepts(call: ProposalOutcome<Result>, gaps: number): boolean {
    if (this.state === 'stopped') call.failed('ErrGRPCStopped');
    else if (this.commitIndex > this.deps.machine.appliedIndex + gaps * this.limits.applyGapMax) {
      call.failed('ErrGRPCRequestTooManyRequests');
    } else return true;
    return false;
  }

  /**
   * Proposes a membership change. It has no timeout here, and no result when raft ignores it because another change is pending.
   * @returns a function that stops waiting for the result.
   */
  proposeConfChange(change: Omit<ConfChange, 'id'>, call: ProposalOutcome<Result>): () => void {
    if (this.state === 'stopped') {
      call.failed('ErrGRPCStopped');
      return () => {};
    }
    const cancel = this.proposer.addConfChange(change, call);
    this.schedule();
    return cancel ?? (() => {});
  }

  /** Runs `read` once this member has applied everything that was committed before this call. */
  linearizableRead(read: PendingRead): void {
    if (this.state === 'stopped') {
      read.failed('ErrGRPCStopped');
      return;
    }
    if (this.isReadable()) {
      read.readable();
      return;
    }
    if (this.reads.size >= this.limits.waitingReadsMax) {
      read.failed('ErrGRPCRequestTooManyRequests');
      return;
    }
    this.reads.add(read, this.lastTickMs);
    this.schedule();
  }

  /**
   * Returns whether a linearizable read may run at once. A leader that is the only voter is its own quorum, so its commit index is the read
   * index. After a restart that index may be lower than what was acknowledged before, until an entry of the new term is committed (Raft
   * thesis, section 6.4).
   */
  isReadable(): boolean {
    return (
      this.role.isSoleVotingLeader &&
      this.appliedTerm === this.role.term &&
      this.commitIndex <= this.deps.machine.appliedIndex
    );
  }

  /** Queues a message from another member. Returns false when the message was dropped. */
  receive(message: Message): boolean {
    if (this.state === 'stopped' || this.received.length >= this.limits.receivedMessagesMax) return false;
    this.received.push(message);
    this.schedule();
    return true;
  }

  /** Runs `action` on the raft node, and then processes its effects. */
  withNode(action: (node: RawNode) => void): void {
    action(this.deps.node);
    this.schedule();
  }

  private schedule(): void {
    if (this.state !== 'idle') return;
    this.state = 'scheduled';
    this.deps.clock.defer(() => this.turn());
  }

  private tick(): void {
    if (this.state === 'stopped') return;
    const { clock } = this.deps;
    this.ticker = clock.setTimer(this.options.heartbeatMs, () => this.tick());
    const nowMs = clock.nowMs();
    this.lastTickMs = nowMs;
    try {
      this.tickRaft(this.watchdog.tick(nowMs, this.state === 'persisting' ? this.persistingSinceMs : undefined));
      this.proposer.expire(nowMs, (sinceMs) => this.role.timeoutSymbol(sinceMs));
      for (const context of this.reads.tick(nowMs)) this.requestReadIndex(context);
    } catch (error) {
      this.fail(error);
    }
    this.schedule();
  }

  /**
   * Advances raft's logical clock. Queued messages are processed first, so that a blocked member does not count unread heartbeats as
   * missing. But a leader whose disk is stalled processes none: it then counts its followers as lost and steps down.
   */
  private tickRaft(intervals: number): void {
    const { isLeader } = this.role;
    const isPersisting = this.state === 'persisting';
    if (isPersisting && !(isLeader && this.watchdog.isDiskStalled)) this.stepReceivedMessages();
    // A member must not start an election while a snapshot replaces its state machine.
    if (this.snapshots.isBusy || !this.mayCampaign) return;
    // After the event loop was blocked, the followers may have elected another leader. So the blocked time counts too, up to the point
    // where this leader steps down.
    const { electionMs, heartbeatMs } = this.options;
    if (isLeader && intervals > 2 && !this.role.isSoleVotingLeader) this.metrics.heartbeatsLate();
    const ticks = isLeader ? Math.min(intervals, 2 * Math.ceil(electionMs / heartbeatMs)) : 1;
    for (let i = 0; i < ticks; i++) this.deps.node.tick();
    this.role.refresh();
  }

  /**
   * Processes one turn: gives raft the queued messages and proposals, then persists, sends and applies until raft has no more work or a
   * sync is in flight.
   */
  private turn(): void {
    if (this.state !== 'scheduled') return;
    this.state = 'idle';
    try {
      this.proposePending();
      const startMs = this.deps.clock.nowMs();
      while (this.isRunning() && !this.isInstallBacklogFull() && this.hasWork()) {
        this.processReady(this.deps.node.ready());
        if (this.state === 'idle' && this.deps.clock.nowMs() - startMs > this.limits.sliceMs) this.schedule();
        if (this.state !== 'idle') break;
      }
    } catch (error) {
      this.fail(error);
    }
  }

  /** Returns whether raft has a `Ready`. The only voter starts its election here, once all configuration changes are applied. */
  private hasWork(): boolean {
    const { node } = this.deps;
    return node.hasReady() || (this.mayCampaign && this.role.campaignIfSoleVoter() && node.hasReady());
  }

  private isRunning(): boolean {
    return this.state === 'idle';
  }

  /** Returns whether too many entries wait for a snapshot to be installed, so that the replica must take no more from raft. */
  private isInstallBacklogFull(): boolean {
    return this.snapshots.waitingBytes > this.limits.installBacklogBytesMax;
  }

  private proposePending(): void {
    this.stepReceivedMessages();
    // As in etcd, proposals and reads wait for a leader until they time out.
    if (this.role.leader === 0n) return;
    if (
      !this.proposer.isEmpty &&
      !this.isThrottled() &&
      !this.role.isTransferring() &&
      !this.role.isLeaderDisconnected()
    )
      this.proposer.proposeAll(this.deps.node);
    const context = this.reads.startReadIndex(this.lastTickMs);
    if (context !== undefined) this.requestReadIndex(context);
  }

  private stepReceivedMessages(): void {
    const { received } = this;
    if (received.length === 0) return;
    this.received = [];
    for (const message of received) {
      // The message waits for the new leader.
      if (message.type === MessageType.MsgProp && this.role.isTransferring()) this.received.push(message);
      else this.stepMessage(message);
    }
    // The messages may have ended the leader's term. Without this, raft would reject the next proposals instead of the replica queueing
    // them.
    this.role.refresh();
  }

  private requestReadIndex(sequence: number): void {
    const { ids, node } = this.deps;
    node.readIndex(ids.toBytes(sequence));
  }

  /**
   * Returns whether proposals must wait: for long entries that are being applied, or for the disk, because changes that are applied and not
   * yet on disk take memory. Messages and ticks are still processed. Clients see a higher latency, and beyond `queuedBytesMax` an error.
   */
  private isThrottled(): boolean {
    if (this.isWaitingForDisk || this.entries.isBusy) return true;
    const caughtUp = this.deps.machine.whenDiskCaughtUp();
    if (caughtUp === undefined) return false;
    this.isWaitingForDisk = true;
    caughtUp.then(
      () => {
        this.isWaitingForDisk = false;
        this.schedule();
      },
      (error: unknown) => this.deps.logger.debug('proposals are held for good', { error: String(error) }),
    );
    return true;
  }

  private stepMessage(message: Message): void {
    if (this.snapshots.isBusy && message.type === MessageType.MsgTimeoutNow) return;
    const refused = this.deps.node.step(message);
    if (refused !== undefined) this.deps.logger.debug('raft message refused', { reason: refused.message });
  }

  /**
   * Persists, sends and applies, in the order that raft's guarantees need:
   * - A leader may send before its own write is durable (Raft thesis, section 10.2.1). A follower's responses wait for the write.
   * - An entry is applied only when it is committed. An entry of this same `Ready` must also be durable on this member first.
   */
  private processReady(ready: Ready): void {
    const { log, raftStorage, network } = this.deps;
    if (ready.hardState) this.commitIndex = ready.hardState.commit;
    if (ready.softState || (ready.hardState && ready.hardState.term !== this.role.term)) this.role.refresh();
    for (const state of ready.readStates) this.processReadState(state.requestContext, state.index);
    if (ready.snapshot !== undefined) {
      this.processSnapshot(ready.snapshot, ready);
      return;
    }
    if (ready.hardState !== undefined || ready.entries.length > 0) log.append(ready.hardState, ready.entries);
    if (ready.hardState !== undefined) raftStorage.setHardState(ready.hardState);
    if (ready.entries.length > 0) raftStorage.append(ready.entries);
    const sendsBeforeSync = this.role.isLeader;
    if (sendsBeforeSync) network.send(ready.messages);
    if (!ready.mustSync) {
      if (!sendsBeforeSync) network.send(ready.messages);
      this.snapshots.apply(ready.committedEntries);
      this.advance(ready);
      return;
    }
    const firstNew = ready.entries[0]?.index ?? Number.POSITIVE_INFINITY;
    const appliesAfterSync = (ready.committedEntries.at(-1)?.index ?? 0) >= firstNew;
    this.startPersisting();
    log.sync().then(
      () => {
        if (this.state !== 'persisting') return;
        try {
          if (!sendsBeforeSync) network.send(ready.messages);
          if (appliesAfterSync) this.snapshots.apply(ready.committedEntries);
          this.advance(ready);
        } catch (error) {
          this.fail(error);
        }
        this.resume();
      },
      (error) => this.fail(error),
    );
    // Entries are applied while the disk works. This must come after the promise has its handlers: when both applying and the sync fail,
    // the sync's rejection would be unhandled otherwise.
    if (!appliesAfterSync) this.snapshots.apply(ready.committedEntries);
  }

  /** Tells raft that the `Ready` is stored and sent. When entries take long, raft is informed once they are applied. */
  private advance(ready: Ready): void {
    const { node } = this.deps;
    if (!this.entries.isBusy) {
      node.advance(ready);
      return;
    }
    const applied = node.advanceStored();
    if (applied !== undefined) this.entries.afterApplied(() => this.withNode(() => node.step(applied)));
  }

  /** Starts the next turn after a write is durable, unless the member has stopped meanwhile. */
  private resume(): void {
    if (this.state !== 'persisting') return;
    this.state = 'scheduled';
    this.turn();
  }

  private startPersisting(): void {
    this.state = 'persisting';
    this.persistingSinceMs = this.deps.clock.nowMs();
  }

  private processReadState(context: Uint8Array, index: number): void {
    const sequence = this.deps.ids.sequenceOfBytes(context);
    if (sequence >= 0) this.reads.confirm(sequence, index);
  }

  /**
   * Makes the snapshot durable, responds to the leader and advances raft, so that heartbeats are still answered. Meanwhile the state
   * machine is replaced, and committed entries wait for it.
   */
  private processSnapshot(snapshot: Snapshot, ready: Ready): void {
    const { node, raftStorage, network } = this.deps;
    this.startPersisting();
    this.snapshots.save(snapshot, ready).then(
      () => {
        if (this.state !== 'persisting') return;
        try {
          raftStorage.applySnapshot(snapshot);
          if (ready.hardState !== undefined) raftStorage.setHardState(ready.hardState);
          if (ready.entries.length > 0) raftStorage.append(ready.entries);
          network.send(ready.messages);
          this.role.confState = snapshot.metadata.confState;
          this.snapshots.install(snapshot);
          node.advance(ready);
        } catch (error) {
          this.fail(error);
        }
        this.resume();
      },
      (error) => this.fail(error),
    );
  }

  /** Completes reads and responses after entries were applied. `term` is the term of the last one; undefined when no entry was finished. */
  private handleApplied(term: number | undefined): void {
    const { machine } = this.deps;
    if (term !== undefined) {
      this.appliedTerm = term;
      machine.batchApplied();
    }
    this.reads.applied(machine.appliedIndex);
    this.deps.flushResponses();
    if (term !== undefined) this.proposer.reportCompleted(this.deps.clock.nowMs());
  }

  private fail(error: unknown): void {
    if (this.state === 'stopped') return;
    this.stop();
    this.deps.onFatal(error);
  }
}
