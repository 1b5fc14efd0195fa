import { bootstrap, type Peer } from './bootstrap.ts';
import { type AnyConfChange, toConfChangeV2 } from './conf-change.ts';
import { encodeAnyConfChange } from './conf-change-codec.ts';
import { type RaftConfig, resolveConfig } from './core/config.ts';
import { hup } from './core/election.ts';
import { applyConfChange } from './core/membership.ts';
import { proposePayloads } from './core/propose.ts';
import { Raft } from './core/raft.ts';
import { queueReadIndex } from './core/read-index.ts';
import {
  storageAppendMessage,
  storageAppendResponse,
  storageApplyMessage,
  storageApplyResponse,
} from './core/storage-messages.ts';
import { validateMessage } from './core/validate.ts';
import { type Entry, type EntryInit, EntryType, entriesSize } from './entry.ts';
import { proposalDropped, type RaftError, stepLocalMessage, stepPeerNotFound } from './errors.ts';
import { fatal } from './fatal.ts';
import {
  completeMessage,
  createMessage,
  isLocalMessage,
  isResponseMessage,
  type Message,
  type MessageInit,
  MessageType,
} from './message.ts';
import type { Ready } from './ready.ts';
import {
  type ConfState,
  emptyHardState,
  type HardState,
  isEmptyHardState,
  isLocalTarget,
  type ReadState,
  type SoftState,
  StateType,
} from './state.ts';
import { type BasicStatus, basicStatusOf, type Inspection, inspectionOf, type Status, statusOf } from './status.ts';
import type { Progress } from './tracker/progress.ts';

const noReadStates: readonly ReadState[] = Object.freeze([]);

/** The messages that raft steps when the accepted Ready is done. */
interface AdvancePlan {
  /** Acknowledgements. Those to the node itself are stepped; the others were sent with the Ready. */
  readonly acknowledgements: readonly Message[];
  readonly appended: Message | undefined;
  readonly applied: Message | undefined;
}

/**
 * A Raft node as a plain state machine: it accepts messages, ticks and proposals, and returns a {@link Ready}. It never
 * waits, has no clock and does no I/O. Methods that can fail return a {@link RaftError}, or undefined on success.
 */
export class RawNode {
  private readonly raft: Raft;
  private readonly asyncStorageWrites: boolean;
  /** Tells whether a Ready may contain committed entries that are not stored yet. */
  private readonly allowsUnstable: boolean;
  private previousSoftState: SoftState;
  private previousHardState: HardState;
  /** The plan of the accepted Ready until that is done; undefined when there is nothing to step. */
  private plan: AdvancePlan | undefined = undefined;

  /**
   * Creates a follower with the state of the storage. It does nothing until it gets ticks or messages.
   * @throws {RaftError} raft/invalid-config
   * @throws {InvariantError} when the storage contradicts itself, for example with a commit index outside its log
   */
  constructor(config: RaftConfig) {
    this.raft = new Raft(config);
    this.asyncStorageWrites = config.asyncStorageWrites ?? false;
    this.allowsUnstable = !this.asyncStorageWrites || this.raft.settings.applyUnstable;
    this.previousSoftState = this.raft.softState();
    this.previousHardState = this.raft.hardState();
  }

  /**
   * Initializes a member of a new cluster. The log begins with a committed change for each member, in the given order,
   * which must be the same on all members. The changes are in force at once; the application also gets them as
   * committed entries. Do not call this method for a node that joins later or restarts.
   * @throws {RaftError} raft/bootstrap without peers, or with a storage that is not empty
   */
  bootstrap(peers: readonly Peer[]): void {
    bootstrap(this.raft, peers);
    // This makes the first Ready contain the whole state.
    this.previousHardState = emptyHardState;
  }

  // Input.

  /** Advances the clock by one tick, the unit of elections and heartbeats; see `RaftConfig.electionTick`. */
  tick(): void {
    this.raft.tick();
  }

  /** Advances only the election clock and never starts an election, for raft groups that are idle. */
  tickQuiesced(): void {
    this.raft.electionElapsed++;
  }

  /**
   * Starts an election now; with `preVote` the election begins with a pre-election. Nothing happens on a leader, on a
   * learner, on a node outside its own configuration, while a snapshot is being restored, or while a committed
   * configuration change is not applied.
   */
  campaign(): void {
    hup(this.raft, this.raft.settings.preVote ? 'pre-election' : 'election');
  }

  /**
   * Proposes one entry: a leader appends it, and a follower sends it to the leader. The data is not copied. An accepted
   * entry is not committed yet: the entry may be lost when the leader changes or when the message is lost.
   * @returns raft/proposal-dropped when the entry was not accepted
   */
  propose(data: Uint8Array): RaftError | undefined {
    return proposePayloads(this.raft, [data]);
  }

  /**
   * Does the same as {@link propose} with one entry for each payload, in order. Either all or none are accepted. This
   * is the cheapest way to propose.
   * @returns raft/proposal-dropped when the entries were not accepted
   */
  proposeBatch(payloads: readonly Uint8Array[]): RaftError | undefined {
    return payloads.length === 0 ? undefined : proposePayloads(this.raft, payloads);
  }

  /**
   * Does the same as {@link proposeBatch} with entries of any type.
   * @returns raft/proposal-dropped, or raft/invalid-conf-change for a malformed change
   */
  proposeEntries(entries: readonly EntryInit[]): RaftError | undefined {
    return entries.length === 0 ? undefined : this.raft.propose(entries);
  }

  /**
   * Proposes a configuration change. Only one change may be pending. If another change is not applied yet, or the
   * change does not fit the current joint configuration, the log gets an empty entry instead (chapter 4 of the thesis).
   * @returns raft/proposal-dropped when the change was not accepted
   */
  proposeConfChange(change: AnyConfChange): RaftError | undefined {
    return this.raft.propose([encodeAnyConfChange(change)]);
  }

  /**
   * Makes a committed configuration change take effect. Call this method for each change that is applied. If the
   * application ignores a change, the application must still pass the change, with all node ids set to 0. All nodes
   * must ignore the same changes.
   * @returns the configuration to store with later snapshots
   * @throws {InvariantError} when the change does not fit the configuration, for example because it removes all voters
   */
  applyConfChange(change: AnyConfChange): ConfState {
    return applyConfChange(this.raft, toConfChangeV2(change));
  }

  /**
   * Handles a message from another node, or a response from a storage thread. The node keeps a reference to the
   * message. Late, repeated and outdated messages are allowed and ignored.
   * @returns raft/step-local-message, raft/step-peer-not-found, raft/invalid-message, raft/proposal-dropped,
   * raft/invalid-conf-change. All these errors mean that the message had no effect, and that the node still works.
   * @throws {InvariantError} when the message contradicts committed entries: the node must stop
   */
  step(init: MessageInit): RaftError | undefined {
    const { type } = init;
    if (type === MessageType.MsgProp && init.term === undefined) return this.stepProposal(init);
    const message = completeMessage(init);
    const { from } = message;
    if (isLocalMessage(type) && !isLocalTarget(from)) return stepLocalMessage;
    if (isResponseMessage(type) && this.raft.tracker.find(from) === undefined && !isLocalTarget(from)) {
      return stepPeerNotFound;
    }
    return validateMessage(message) ?? this.raft.step(message);
  }

  /** Proposes local entries without creating a complete message. */
  private stepProposal(init: MessageInit): RaftError | undefined {
    const { entries = [] } = init;
    return entries.length === 0 ? proposalDropped : this.raft.propose(entries);
  }

  /**
   * Reports that the application could not send to a node. The leader then probes that node to learn which entries the
   * node has.
   */
  reportUnreachable(id: bigint): void {
    this.raft.step(createMessage({ type: MessageType.MsgUnreachable, from: id }));
  }

  /**
   * Reports the result of sending a snapshot to a node. Call this method for each MsgSnap. After a success the snapshot
   * may not be applied yet, but the leader can send entries again.
   */
  reportSnapshot(id: bigint, status: 'finished' | 'failed'): void {
    this.raft.step(createMessage({ type: MessageType.MsgSnapStatus, from: id, reject: status === 'failed' }));
  }

  /**
   * Asks the leader, if necessary through a follower, to transfer its leadership to a voter (section 3.10 of the
   * thesis). The leader drops proposals meanwhile, and aborts the transfer after an election timeout. `basicStatus`
   * shows the result.
   */
  transferLeader(transferee: bigint): void {
    this.raft.step(createMessage({ type: MessageType.MsgTransferLeader, from: transferee }));
  }

  /**
   * Tells whether this leader has asked another member to start an election (MsgTimeoutNow) during the current term.
   * That member may be elected at any time, even while the other members still receive messages from this leader.
   */
  get hasOfferedLeadership(): boolean {
    const { role } = this.raft;
    return role.state === StateType.Leader && role.isLeaseVoid;
  }

  /**
   * Makes a follower forget its leader, so that the follower can vote at once. Nothing happens without a leader, or
   * with lease-based reads.
   */
  forgetLeader(): void {
    this.raft.step(createMessage({ type: MessageType.MsgForgetLeader }));
  }

  /**
   * Requests the index that a linearizable read must wait for (section 6.4 of the thesis). The result is a ReadState
   * with the same context. The result never comes if messages are lost or there is no leader. In that case, repeat the
   * request. One index is valid for all reads that were waiting when the index was requested.
   */
  readIndex(context: Uint8Array): void {
    this.raft.step(createMessage({ type: MessageType.MsgReadIndex, entries: [{ data: context }] }));
  }

  /**
   * Like {@link readIndex}, but sends no message of its own: the responses to the next heartbeats confirm the index. It
   * has an effect only on a leader that has committed an entry of its term.
   */
  readIndexWithNextHeartbeat(context: Uint8Array): void {
    queueReadIndex(this.raft, createMessage({ type: MessageType.MsgReadIndex, entries: [{ data: context }] }));
  }

  // Output.

  /** Tells whether {@link ready} would return any work. */
  hasReady(): boolean {
    const { raft } = this;
    const { log } = raft;
    return (
      raft.messages.length > 0 ||
      raft.messagesAfterAppend.length > 0 ||
      log.unstable.hasNextEntries() ||
      log.hasNextCommitted(this.allowsUnstable) ||
      log.unstable.nextSnapshot() !== undefined ||
      raft.readStates.length > 0 ||
      this.changedSoftState() !== undefined ||
      this.changedHardState() !== undefined
    );
  }

  /**
   * Returns the work to do now. The node assumes that the application does this work, and does not return it again.
   * Without asynchronous storage writes, {@link advance} must be called before the next `ready()`.
   * @throws {InvariantError} for a second call without `advance`, if the first Ready had something to store or apply
   */
  ready(): Ready {
    const ready = this.readyWithoutAccept();
    this.acceptReady(ready);
    return ready;
  }

  /** Returns the same as {@link ready} without changing the state. */
  readyWithoutAccept(): Ready {
    const { raft } = this;
    const { unstable } = raft.log;
    const entries = unstable.nextEntries();
    const parts = {
      softState: this.changedSoftState(),
      hardState: this.changedHardState(),
      readStates: raft.readStates.length === 0 ? noReadStates : raft.readStates,
      entries,
      snapshot: unstable.nextSnapshot(),
      committedEntries: raft.log.nextCommitted(this.allowsUnstable),
      messages: raft.messages as readonly Message[],
      mustSync:
        entries.length > 0 || raft.term !== this.previousHardState.term || raft.vote !== this.previousHardState.vote,
    };
    parts.messages = this.asyncStorageWrites ? this.messagesWithStorageWork(parts) : this.messagesToOtherNodes();
    return parts;
  }

  private messagesWithStorageWork(
    parts: Pick<Ready, 'hardState' | 'entries' | 'snapshot' | 'committedEntries'>,
  ): Message[] {
    const append = storageAppendMessage(this.raft, parts);
    const apply = storageApplyMessage(this.raft, parts);
    if (this.raft.messages.length === 0 && append !== undefined)
      return apply === undefined ? [append] : [append, apply];
    const messages = [...this.raft.messages];
    if (append !== undefined) messages.push(append);
    if (apply !== undefined) messages.push(apply);
    return messages;
  }

  /** Includes messages that depend on storage, because the application stores before it sends. */
  private messagesToOtherNodes(): readonly Message[] {
    const { messages, messagesAfterAppend, id } = this.raft;
    const own = countMessagesTo(id, messagesAfterAppend);
    if (own === messagesAfterAppend.length) return messages;
    const dependent = own === 0 ? messagesAfterAppend : messagesExceptTo(id, messagesAfterAppend);
    return messages.length === 0 ? dependent : messages.concat(dependent);
  }

  /**
   * Accepts the result of {@link readyWithoutAccept}. The node must not have been used in between.
   * @throws {InvariantError} for a second call without {@link advance}, in the same case as {@link ready}
   */
  acceptReady(ready: Ready): void {
    const { raft } = this;
    if (ready.softState !== undefined) this.previousSoftState = ready.softState;
    if (ready.hardState !== undefined) this.previousHardState = ready.hardState;
    if (ready.readStates.length > 0) raft.readStates = [];
    if (!this.asyncStorageWrites) this.planAdvance(ready);
    raft.messages = [];
    raft.messagesAfterAppend = [];
    raft.log.unstable.acceptInProgress();
    const { committedEntries } = ready;
    if (committedEntries.length > 0) {
      const last = committedEntries[committedEntries.length - 1] as Entry;
      raft.log.acceptApplying(last.index, this.applyingSize(committedEntries), this.allowsUnstable);
    }
    raft.trace('Ready');
  }

  private applyingSize(entries: readonly Entry[]): number {
    return this.raft.settings.maxCommittedSizePerReady === Number.POSITIVE_INFINITY ? 0 : entriesSize(entries);
  }

  private planAdvance(ready: Ready): void {
    const { raft } = this;
    if (this.plan !== undefined) fatal(raft.logger, 'two accepted Ready structs without call to Advance');
    const { messagesAfterAppend: acknowledgements, id } = raft;
    const appended = storageAppendResponse(raft, ready);
    const applied = storageApplyResponse(raft, ready);
    if (appended !== undefined || applied !== undefined || countMessagesTo(id, acknowledgements) > 0) {
      this.plan = { acknowledgements, appended, applied };
    }
  }

  /**
   * Reports that everything in the last Ready is stored, sent and applied. The argument is not used; callers may pass
   * the Ready.
   * @throws {InvariantError} with asynchronous storage writes, because the responses of the storage threads replace
   * this call
   */
  advance(_ready?: Ready): void {
    const applied = this.advanceStored();
    if (applied !== undefined) this.raft.step(applied);
  }

  /**
   * Reports that everything in the last Ready is stored and sent, while its committed entries are still being applied.
   * The next `ready()` is allowed.
   * @returns the message to {@link step} after the entries are applied, in the order of the Readies; undefined when the
   * Ready has no committed entries
   * @throws {InvariantError} in the same case as {@link advance}
   */
  advanceStored(): Message | undefined {
    if (this.asyncStorageWrites) fatal(this.raft.logger, 'Advance must not be called when using AsyncStorageWrites');
    const { raft, plan } = this;
    if (plan === undefined) return undefined;
    this.plan = undefined;
    for (const message of plan.acknowledgements) if (message.to === raft.id) raft.step(message);
    if (plan.appended !== undefined) raft.step(plan.appended);
    return plan.applied;
  }

  private changedSoftState(): SoftState | undefined {
    const { previousSoftState: previous, raft } = this;
    return previous.leader === raft.lead && previous.state === raft.role.state ? undefined : raft.softState();
  }

  private changedHardState(): HardState | undefined {
    const { previousHardState: previous, raft } = this;
    if (previous.term === raft.term && previous.vote === raft.vote && previous.commit === raft.log.committed) {
      return undefined;
    }
    const now = raft.hardState();
    return isEmptyHardState(now) ? undefined : now;
  }

  // Status.

  /** Returns term, vote, indexes, leader and role. This is cheap. */
  basicStatus(): BasicStatus {
    return basicStatusOf(this.raft);
  }

  /** Returns the index of the last entry, which may not be stored yet. */
  lastIndex(): number {
    return this.raft.log.lastIndex();
  }

  /**
   * Raises the commit index of a leader to an entry that the application knows to be committed. A restart can lose the
   * latest commit index, and a new leader regains it only when a majority has stored an entry of its own term. Other
   * roles ignore this call, because their entry at this index may not be the committed one.
   */
  restoreCommitIndex(index: number): void {
    if (this.raft.state === StateType.Leader) this.raft.log.commitTo(index);
  }

  /** Returns the complete status, with a copy of the progress that a leader has recorded for each node. */
  status(): Status {
    return statusOf(this.raft);
  }

  /** Returns the timers, the unstable log and the queued messages. Applications do not need them. */
  inspect(): Inspection {
    return inspectionOf(this.raft);
  }

  /**
   * Visits the progress of all nodes in ascending order of ids, without copying. The visitor must not keep or change a
   * progress object.
   */
  withProgress(visit: (id: bigint, progress: Progress) => void): void {
    for (const progress of this.raft.tracker.ordered) visit(progress.id, progress);
  }

  /** Tells whether the entry is a configuration change, which must be decoded and passed to {@link applyConfChange}. */
  static isConfChange(entry: Entry): boolean {
    return entry.type !== EntryType.Normal;
  }

  /** Sets the random election timeout, in ticks, until the next change of role or term. For tests only. */
  setRandomizedElectionTimeout(ticks: number): void {
    this.raft.randomizedElectionTimeout = ticks;
  }

  /**
   * Switches `preVote` and `checkQuorum` of a running node. For tests and demonstrations only.
   * @throws {RaftError} raft/invalid-config when lease-based reads need `checkQuorum`
   */
  setElectionOptions({ preVote, checkQuorum }: { readonly preVote: boolean; readonly checkQuorum: boolean }): void {
    const { tracer, ...settings } = this.raft.settings;
    this.raft.settings = resolveConfig({ ...settings, preVote, checkQuorum, ...(tracer && { tracer }) });
  }
}

function countMessagesTo(id: bigint, messages: readonly Message[]): number {
  let count = 0;
  for (const message of messages) if (message.to === id) count++;
  return count;
}

function messagesExceptTo(id: bigint, messages: readonly Message[]): Message[] {
  return messages.filter((message) => message.to !== id);
}
