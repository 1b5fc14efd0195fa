import {
  type Entry,
  type Message,
  MessageType,
  type RawNode,
  type Ready,
  type Snapshot,
  toConfState,
} from '@quorate/raft';
import type { PeerTransport } from '@quorate/rafthttp';
import { ApplyQueue } from './apply-queue.ts';
import { Candidacy } from './candidacy.ts';
import {
  defaultLimits,
  type ReplicaDeps,
  type ReplicaLimits,
  type ReplicaOptions,
  type RoleStatus,
} from './contract.ts';
import { Failover } from './failover.ts';
import { Inbox } from './inbox.ts';
import { LeaderConfirmation } from './leader-confirmation.ts';
import { LeaderContact } from './leader-contact.ts';
import { LogWriter } from './log-writer.ts';
import { noPeers } from './no-peers.ts';
import type { Failures } from './outcomes.ts';
import { PendingReads } from './pending-reads.ts';
import { Priorities } from './priorities.ts';
import type { Proposer } from './proposer.ts';
import { QueueLimits } from './queue-limits.ts';
import { sortMessages } from './ready-messages.ts';
import { ReplicaRole } from './replica-role.ts';
import { SnapshotRestore } from './snapshot-restore.ts';
import { Successors } from './successors.ts';
import { Ticker } from './ticker.ts';
import { WorkingVoters, withFitness } from './working-voters.ts';
import { WriteTurns } from './write-turns.ts';

const readRetryMs = 500;
const resolved = Promise.resolve();

export interface ConfirmedIndex {
  readonly index: number;
  readonly atMs: number;
}

/**
 * Drives raft. All requests and messages of one turn of the event loop form one batch. `turn` then processes raft's
 * `Ready`: send, persist and apply. No step waits for a sync of an earlier `Ready`.
 */
export class ReplicaLoop<Result, Failure, Author> {
  readonly candidacy: Candidacy;
  readonly priorities: Priorities;
  readonly confirmation: LeaderConfirmation;
  /** These functions are called when the role, the leader or the term has changed. */
  readonly roleListeners = new Set<() => void>();
  /** The transport delivers to the replica, so it is created later. Its creator sets it once, before {@link start}. */
  network: PeerTransport = noPeers;
  protected readonly deps: ReplicaDeps<Result, Failure, Author>;
  private readonly options: ReplicaOptions;
  private readonly limits: ReplicaLimits;
  protected readonly failures: Failures<Failure>;
  protected readonly proposer: Proposer<Result, Failure, Author>;
  protected readonly queueLimits: QueueLimits;
  protected readonly turns: WriteTurns<Result, Failure, Author>;
  protected readonly ticker: Ticker;
  /**
   * A read runs only when `machine.appliedIndex` has reached its read index, and never during the installation of a
   * snapshot.
   */
  protected readonly reads: PendingReads<Failure>;
  /** Only this queue changes the state machine. Everything in it is committed. */
  private readonly applying: ApplyQueue<Result>;
  /** It is refreshed after every input that can change raft's role, before the replica proposes or sends. */
  protected readonly role: ReplicaRole;
  protected readonly restore: SnapshotRestore;
  protected readonly voters: WorkingVoters;
  protected readonly leaderContact: LeaderContact;
  protected readonly successors: Successors;
  protected readonly writer: LogWriter;
  protected readonly failover: Failover;
  protected readonly inbox: Inbox;
  protected readonly id: bigint;
  /** While `scheduled`, one turn is deferred. `stopped` is final: nothing is sent or applied after it. */
  protected state: 'idle' | 'scheduled' | 'stopped' = 'idle';
  /** The commit index of the last `Ready`. It never decreases, and no entry after it is in {@link applying}. */
  protected commitIndex: number;
  /**
   * The term of the last applied entry. Once it is a leader's term, {@link commitIndex} covers all acknowledged
   * entries.
   */
  protected appliedTerm = 0;
  /** The latest commit index that a quorum has confirmed for a read of this member. */
  protected confirmed: ConfirmedIndex = { index: 0, atMs: Number.NEGATIVE_INFINITY };
  /** The next turn asks the leader for a read index, even if no read is queued. */
  protected needsReadIndex = false;
  /** The number of entries that were last committed together. */
  private lastBatchEntries = 0;
  private readonly nextTurn = () => this.turn();

  constructor(deps: ReplicaDeps<Result, Failure, Author>, options: ReplicaOptions) {
    const { clock, logger, log, machine, metrics, proposer, node, snapshotter } = deps;
    this.deps = deps;
    this.options = options;
    this.limits = { ...defaultLimits, ...options.limits };
    this.proposer = proposer;
    this.failures = proposer.failures;
    const applyGap = () => this.commitIndex - machine.appliedIndex;
    const unsyncedBytes = () => this.writer.unsyncedBytes;
    const queueLimits = new QueueLimits({ machine, proposer, applyGap, unsyncedBytes }, { ...options, ...this.limits });
    this.queueLimits = queueLimits;
    const isApplying = () => this.applying.isBusy;
    const onWork = () => this.schedule();
    const onRequest = () => this.scheduleProposal();
    const isAlone = () => this.role.isAlone;
    this.turns = new WriteTurns(
      { ...deps, queueLimits, isApplying, isAlone, onWork, onRequest },
      { ...options, ...this.limits },
    );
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
    this.confirmation = new LeaderConfirmation(clock);
    this.role = this.makeRole();
    const voters = new WorkingVoters(
      { node, role: this.role, activeSince: (id) => this.network.activeSince(id) },
      options,
    );
    const priorities = new Priorities(this.id, options.priority);
    this.voters = voters;
    this.leaderContact = new LeaderContact({ role: this.role, voters }, options);
    this.priorities = priorities;
    this.successors = new Successors({ node, voters, priorities });
    this.applying = this.makeQueue();
    this.restore = new SnapshotRestore({ node, snapshotter, isApplying }, this.limits.installBacklogBytesMax);
    const { role, restore, leaderContact, successors } = this;
    const onFatal = (error: unknown) => this.fail(error);
    const deliver = (messages: readonly Message[]) => this.deliver(messages);
    this.writer = new LogWriter({ clock, log, deliver, onSynced: this.handleSynced.bind(this), onFatal });
    const candidacy = new Candidacy(
      {
        clock,
        campaignsLast: () => priorities.own === 0 && role.confState.voters.some((id) => priorities.of(id) > 0),
        isRestoring: () => restore.isActive,
        leaderlessSinceMs: () => role.leaderlessSinceMs,
      },
      options.electionMs,
    );
    this.candidacy = candidacy;
    const run = (action: () => void) => this.afterMessages(action);
    const failover = new Failover({ clock, logger, node, role, candidacy, priorities, run }, options);
    this.failover = failover;
    this.inbox = new Inbox(
      { logger, node, role, restore, voters, leaderContact, successors, failover, candidacy, queueLimits },
      this.limits.receivedMessagesMax,
    );
    this.ticker = this.makeTicker();
  }

  private makeTicker(): Ticker {
    const { clock, logger, metrics, node } = this.deps;
    return new Ticker(
      {
        clock,
        logger,
        metrics,
        node,
        role: this.role,
        candidacy: this.candidacy,
        failover: this.failover,
        voters: this.voters,
        leaderContact: this.leaderContact,
        priorities: this.priorities,
        syncSinceMs: () => this.writer.syncSinceMs,
        successors: () => this.successors.among(this.role.confState.voters),
        stepReceivedMessages: () => this.inbox.stepAll(),
        beforeHeartbeats: () => this.requestConfirmation(),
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
        onInstalled: () => this.restore.installed(),
        onConfState: (confState) => {
          this.ticker.membersChanged();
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
    const { clock, node, metrics, onRoleChange } = this.deps;
    const onChange = (status: RoleStatus) => {
      // The previous leader may never respond. The index for a later request is valid for all waiting reads.
      this.needsReadIndex ||= this.reads.hasRequests;
      this.confirmation.roleChanged(status.isLeader);
      onRoleChange(status);
      for (const listener of this.roleListeners) listener();
    };
    const onNewLeader = () => {
      this.voters.leaderChanged();
      this.turns.leaderChanged();
      metrics.leaderChanged();
    };
    const activeSince = (id: bigint) => this.network.activeSince(id);
    const confState = toConfState(node.status().config);
    return new ReplicaRole({ clock, node, activeSince, onNewLeader, onChange }, confState, this.options.electionMs);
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
    this.turns.stop();
    this.confirmation.roleChanged(false);
    this.reads.failAll(this.failures.stopped);
  }

  /** Queues a message from another member. Returns false when the message was dropped. */
  receive(message: Message): boolean {
    if (this.state === 'stopped' || !this.inbox.add(message)) return false;
    if (message.type === MessageType.MsgProp) this.scheduleProposal();
    else this.scheduleAfterRead();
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

  protected schedule(): void {
    if (this.state !== 'idle') return;
    this.state = 'scheduled';
    this.deps.clock.defer(this.nextTurn);
  }

  /** The turn waits only for the messages and requests that were read together. */
  private scheduleAfterRead(): void {
    if (this.state !== 'idle') return;
    this.state = 'scheduled';
    void resolved.then(this.nextTurn);
  }

  /** A proposal waits for those of other connections, unless proposals arrive one at a time. */
  private scheduleProposal(): void {
    if (this.lastBatchEntries === 1 && this.commitIndex === this.deps.node.lastIndex()) this.scheduleAfterRead();
    else this.schedule();
  }

  /** Fails the calls that have timed out, and asks for a read index again if a response is overdue. */
  private expireCalls(nowMs: number): void {
    this.proposer.expire(nowMs, (sinceMs) => this.failures[this.role.timeoutFailure(sinceMs)]);
    this.turns.tick(nowMs);
    if (this.reads.tick(nowMs, this.failures.timeout)) this.needsReadIndex = true;
    this.schedule();
  }

  /**
   * Processes one turn: gives raft the queued messages and proposals, then sends, persists and applies until raft has
   * no more work.
   */
  private turn(): void {
    if (this.state !== 'scheduled') return;
    this.state = 'idle';
    if (this.restore.isSaving) return;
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
    return node.hasReady() || (this.candidacy.mayCampaign() && this.role.campaignIfSoleVoter() && node.hasReady());
  }

  private isRunning(): boolean {
    return this.state === 'idle' && !this.restore.isSaving;
  }

  private proposePending(): void {
    this.inbox.stepAll();
    // As in etcd, proposals and reads wait for a leader until they time out.
    if (this.role.leader === 0n) return;
    if (
      !this.proposer.isEmpty &&
      !this.turns.isThrottled() &&
      !this.role.isTransferring() &&
      !this.role.isLeaderDisconnected() &&
      (this.role.isLeader || !this.ticker.isReconnecting()) &&
      !this.isSyncingTerm()
    )
      this.proposer.proposeAll(this.deps.node);
    const context = this.reads.startReadIndex(this.ticker.lastTickMs);
    if (context !== undefined || this.needsReadIndex)
      this.deps.node.readIndex(this.proposer.ids.toBytes(context ?? this.proposer.ids.nextSequence()));
    this.needsReadIndex = false;
  }

  /**
   * A follower gets the entries of a new leader only after it has synced the term. If that sync hangs, a write that it
   * has not proposed can still go to another member.
   */
  private isSyncingTerm(): boolean {
    return this.writer.hasUnsyncedTerm && this.role.leader !== this.id;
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
    if (ready.committedEntries.length > 0 || ready.readStates.length > 0) this.apply(ready.committedEntries);
    if (afterApply === undefined) return;
    if (this.applying.isBusy) this.applying.afterApplied(() => this.withNode((node) => node.step(afterApply)));
    else this.deps.node.step(afterApply);
  }

  /** Applies the entries, and completes the reads whose index is applied. */
  private apply(entries: readonly Entry[]): void {
    if (entries.length > 0) this.lastBatchEntries = entries.length;
    if (!this.applying.isBusy) this.deps.announceFlush?.();
    this.applying.add(entries);
  }

  private send(messages: readonly Message[]): void {
    if (messages.length > 0) this.network.send(withFitness(messages, this.candidacy.fitness));
  }

  /** Passes the messages for this member to raft, and sends the others. */
  private deliver(messages: readonly Message[]): void {
    if (this.state === 'stopped' || messages.length === 0) return;
    this.send(messages.filter(({ to }) => to !== this.id));
    for (const message of messages) if (message.to === this.id) this.deps.node.step(message);
  }

  private handleSynced(tookMs: number, waitMs: number): void {
    this.ticker.synced(tookMs, waitMs);
    if (this.state === 'idle') this.state = 'scheduled';
    this.turn();
  }

  private async saveSnapshot(snapshot: Snapshot, ready: Ready, afterSync: readonly Message[]): Promise<void> {
    const isStopped = () => this.state === 'stopped';
    const failCovered = this.proposer.snapshotReceived();
    // Entries of the previous `Ready` may still use the log and the state that this snapshot replaces.
    await this.applying.whenIdle();
    if (isStopped()) return;
    await this.deps.snapshotter.saveReceived(snapshot, ready);
    if (isStopped()) return;
    this.storeInMemory(ready);
    this.restore.installationStarted();
    this.applying.addSnapshot(snapshot);
    // A proposal that has no result when this member has caught up is in the snapshot, or lost.
    if (failCovered !== undefined)
      this.reads.add({ readable: failCovered, failed: failCovered }, this.ticker.lastTickMs);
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

  private requestConfirmation(): void {
    if (!this.options.confirmsLeader || this.appliedTerm !== this.role.term) return;
    const context = this.proposer.ids.nextSequence();
    this.confirmation.requested(context);
    this.deps.node.readIndexWithNextHeartbeat(this.proposer.ids.toBytes(context));
  }

  private processReadState(context: Uint8Array, index: number): void {
    const sequence = this.proposer.ids.sequenceOfBytes(context);
    if (sequence < 0) return;
    this.reads.confirm(sequence, index);
    this.confirmation.responded(sequence);
    this.confirmed = { index, atMs: this.ticker.lastTickMs };
  }

  /**
   * Completes reads and responses after entries were applied. `term` is the term of the last one; undefined when no
   * entry was finished.
   */
  private handleApplied(term: number | undefined): void {
    const { machine } = this.deps;
    const isNewTerm = term !== this.appliedTerm;
    if (term !== undefined) {
      this.appliedTerm = term;
      machine.batchApplied();
    }
    this.reads.applied(machine.appliedIndex);
    this.deps.flushResponses?.();
    if (term === undefined) return;
    const nowMs = this.deps.clock.nowMs();
    this.proposer.reportCompleted(nowMs);
    const repeated = this.proposer.appliedThrough(term);
    if (repeated > 0) this.deps.metrics.proposalsRepeated?.(repeated);
    this.turns.entriesApplied(nowMs);
    // The queued proposals may have waited for the results of earlier ones.
    if (isNewTerm && !this.proposer.isEmpty) this.schedule();
  }

  private fail(error: unknown): void {
    if (this.state !== 'stopped') {
      this.stop();
      this.deps.onFatal(error);
    }
    // The failure may have prevented an announced flush.
    this.deps.flushResponses?.();
  }
}
