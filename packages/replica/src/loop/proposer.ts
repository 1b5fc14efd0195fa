import { type Clock, clearArray, type Logger } from '@quorate/base';
import { type ConfChange, type RawNode, StateType } from '@quorate/raft';
import type { Failures, ProposalOutcome } from './outcomes.ts';
import { type Batch, ProposalQueue } from './proposal-queue.ts';
import type { ReplicaMetrics } from './replica-metrics.ts';
import type { RequestIds } from './request-ids.ts';
import { SentProposals } from './sent-proposals.ts';
import { WaitingCalls } from './waiting-calls.ts';

/**
 * Builds the entries of an application. The replica does not interpret the `kind` of a request, below 65536, or its
 * `author`.
 */
export interface EntryEncoder<Author> {
  /** Returns the data of a new entry. The state machine must find the id in it. */
  encode(kind: number, request: Uint8Array, idHigh: number, idLow: number, author: Author | undefined): Uint8Array;
}

export interface ProposerDeps<Failure, Author> {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly logger: Logger;
  readonly metrics: Pick<ReplicaMetrics, 'requestEnded'>;
  readonly ids: RequestIds;
  readonly encoder: EntryEncoder<Author>;
  readonly failures: Failures<Failure>;
}

export interface ProposerOptions {
  readonly requestTimeoutMs: number;
  /** The size limit of an entry in bytes. */
  readonly requestBytesMax: number;
}

/** The proposals of this member, from the call that makes one until its entry is applied. */
export class Proposer<Result, Failure, Author> {
  readonly ids: RequestIds;
  readonly failures: Failures<Failure>;
  /** The sequence after that of the newest applied proposal. */
  appliedEndSequence = 0;
  private readonly deps: ProposerDeps<Failure, Author>;
  private readonly options: ProposerOptions;
  private readonly pendingCalls: WaitingCalls<Result, Failure>;
  private readonly queue = new ProposalQueue();
  private readonly sent = new SentProposals();
  /** Calls for membership changes, by the sequence of their proposal. */
  private readonly confChanges = new Map<number, ProposalOutcome<Result, Failure>>();
  /** The requests completed since the last {@link reportCompleted}: their kinds and when they were added. */
  private readonly completedKinds: number[] = [];
  private readonly completedSinceMs: number[] = [];

  constructor(deps: ProposerDeps<Failure, Author>, options: ProposerOptions) {
    this.deps = deps;
    this.ids = deps.ids;
    this.failures = deps.failures;
    this.options = options;
    this.pendingCalls = new WaitingCalls(options.requestTimeoutMs, (kind, sinceMs) =>
      deps.metrics.requestEnded(kind, deps.clock.nowMs() - sinceMs, false),
    );
  }

  /** The number of calls without a result. */
  get pending(): number {
    return this.pendingCalls.size;
  }

  /** The number of membership changes without a result. */
  get pendingChanges(): number {
    return this.confChanges.size;
  }

  /** The size of the entries that are queued for the next batch. */
  get queuedBytes(): number {
    return this.queue.bytes;
  }

  /** All calls so far have lower sequences. */
  get endSequence(): number {
    return this.pendingCalls.endSequence;
  }

  get requestTimeoutMs(): number {
    return this.options.requestTimeoutMs;
  }

  /** Returns whether raft has received all proposals. */
  get isEmpty(): boolean {
    return this.queue.isEmpty;
  }

  /** Returns whether a call on this member waits for the request with this id. */
  isAwaited(idHigh: number, idLow: number): boolean {
    return this.pendingCalls.has(this.ids.sequenceOf(idHigh, idLow));
  }

  /**
   * Queues a request, whose bytes are copied, or fails the call. Returns false when the call has failed. With `term`,
   * raft receives the proposal only while this member is the leader in that term.
   */
  add(
    kind: number,
    request: Uint8Array,
    call: ProposalOutcome<Result, Failure>,
    nowMs: number,
    author?: Author,
    term?: number,
  ): boolean {
    const { ids } = this;
    const { requestBytesMax } = this.options;
    if (request.length <= requestBytesMax) {
      const sequence = ids.nextSequence();
      const entry = this.deps.encoder.encode(kind, request, ids.high(sequence), ids.low(sequence), author);
      if (entry.length <= requestBytesMax) {
        this.pendingCalls.add(sequence, call, nowMs, kind);
        if (term === undefined) this.queue.add(sequence, entry);
        else this.queue.addLeaderProposal({ sequence, entry, term });
        return true;
      }
    }
    call.failed(this.failures.tooLarge);
    return false;
  }

  /** Queues an entry that `encode` builds around the request id. Such entries are small, so their size has no limit. */
  addEntry(encode: (id: bigint) => Uint8Array, call: ProposalOutcome<Result, Failure>, nowMs: number): void {
    const sequence = this.ids.nextSequence();
    this.pendingCalls.add(sequence, call, nowMs);
    this.queue.add(sequence, encode(this.idOf(sequence)));
  }

  private idOf(sequence: number): bigint {
    const { ids } = this;
    return (BigInt(ids.high(sequence)) << 32n) | BigInt(ids.low(sequence));
  }

  /**
   * Queues a membership change.
   * @returns a function that stops waiting for the result
   */
  addConfChange(change: Omit<ConfChange, 'id'>, call: ProposalOutcome<Result, Failure>, term?: number): () => void {
    const sequence = this.ids.nextSequence();
    this.confChanges.set(sequence, call);
    this.queue.addConfChange(sequence, { ...change, id: this.idOf(sequence) }, term);
    return () => this.confChanges.delete(sequence);
  }

  /**
   * Proposes all queued entries whose callers still wait. The calls fail when raft rejects them. The entries stay
   * queued while those of an earlier term may have to be proposed again, because the writes of a connection keep their
   * order.
   */
  proposeAll(node: RawNode): void {
    const { term } = node.basicStatus().hardState;
    if (term !== this.sent.term && this.hasSent) return;
    const { endSequence } = this.pendingCalls;
    const batch = this.queue.drainEntries(this.isWanted);
    this.sent.add(term, batch, endSequence);
    this.proposeBatch(node, batch);
    this.proposeAsLeader(node);
    for (const { sequence, change, term } of this.queue.drainConfChanges()) {
      const call = this.confChanges.get(sequence);
      if (call === undefined) continue;
      if ((term === undefined || leadsIn(node, term)) && node.proposeConfChange(change) === undefined) continue;
      this.confChanges.delete(sequence);
      call.failed(this.failures.dropped);
    }
  }

  private readonly isWanted = (sequence: number): boolean => {
    const call = this.pendingCalls.get(sequence);
    if (call?.isCancelled !== true) return call !== undefined;
    this.pendingCalls.fail(sequence, this.failures.notProposed);
    return false;
  };

  /** Tells whether a call waits for a proposal that raft has received. */
  private get hasSent(): boolean {
    return this.pendingCalls.oldestSequence < this.sent.endSequence;
  }

  private proposeBatch(node: RawNode, { entries, sequences }: Batch): void {
    const refused = node.proposeBatch(entries);
    if (refused === undefined) return;
    this.deps.logger.debug('proposals dropped', { reason: refused.message });
    for (const sequence of sequences) this.pendingCalls.fail(sequence, this.failures.dropped);
  }

  /** Proposes the leader's own proposals. Those of an earlier term fail: no other leader may receive them. */
  private proposeAsLeader(node: RawNode): void {
    const proposals = this.queue.drainLeaderProposals();
    if (proposals.length === 0) return;
    const batch: Batch = { entries: [], sequences: [] };
    for (const { sequence, entry, term } of proposals) {
      if (!this.pendingCalls.has(sequence)) continue;
      if (leadsIn(node, term)) {
        batch.entries.push(entry);
        batch.sequences.push(sequence);
      } else this.pendingCalls.fail(sequence, this.failures.dropped);
    }
    this.proposeBatch(node, batch);
  }

  /**
   * Notes that the entries up to one of this term are applied. No entry of an earlier term follows it, so the proposals
   * of an earlier term without a result are lost. They are queued again, unless a later one has been applied.
   * @returns the number of the proposals that are queued again
   */
  appliedThrough(term: number): number {
    const { sent, pendingCalls } = this;
    const fromSequence = Math.max(this.appliedEndSequence, pendingCalls.oldestSequence);
    sent.dropBefore(fromSequence);
    if (term <= sent.term || !this.hasSent) return 0;
    const { endSequence } = sent;
    const lost = sent.drain(fromSequence);
    const repeated = new Set(lost.sequences);
    this.queue.addFirst(lost);
    for (let sequence = pendingCalls.oldestSequence; sequence < endSequence; sequence++) {
      if (!repeated.has(sequence)) pendingCalls.fail(sequence, this.failures.timeoutAfterLeaderLoss);
    }
    return repeated.size;
  }

  /**
   * Notes that a snapshot replaces entries that this member has not applied. The proposals so far may be among them, so
   * none is proposed again.
   * @returns a function that fails those that still have no result; undefined if none waits
   */
  snapshotReceived(): (() => void) | undefined {
    const { endSequence } = this.sent;
    this.sent.dropBefore(endSequence);
    return this.hasSent ? () => this.pendingCalls.failAll(this.failures.timeout, endSequence) : undefined;
  }

  /** Fails the calls whose entries raft does not have. */
  failQueued(failure: Failure): void {
    for (const sequence of this.queue.drainEntries(this.isWanted).sequences) this.pendingCalls.fail(sequence, failure);
  }

  /** Passes the result to the call that waits for the request with this id. */
  complete(idHigh: number, idLow: number, result: Result): void {
    const sequence = this.ids.sequenceOf(idHigh, idLow);
    if (sequence < 0) return;
    const call = this.pendingCalls.remove(sequence);
    if (call === undefined) return;
    if (sequence >= this.appliedEndSequence) this.appliedEndSequence = sequence + 1;
    const { removedKind, removedSinceMs } = this.pendingCalls;
    call.applied(result);
    this.completedKinds.push(removedKind);
    this.completedSinceMs.push(removedSinceMs);
  }

  /** Passes the result to the call that waits for the membership change with this id. */
  completeConfChange(id: bigint, result: Result): void {
    const sequence = this.ids.sequenceOf(Number(id >> 32n), Number(id & 0xffff_ffffn));
    this.confChanges.get(sequence)?.applied(result);
    this.confChanges.delete(sequence);
  }

  /**
   * Reports the duration of the completed requests. Called once after each batch of entries, because all its responses
   * are sent together.
   */
  reportCompleted(nowMs: number): void {
    const { completedKinds: kinds, completedSinceMs: sinceMs } = this;
    for (let i = 0; i < kinds.length; i++)
      this.deps.metrics.requestEnded(kinds[i] as number, nowMs - (sinceMs[i] as number), true);
    clearArray(kinds);
    clearArray(sinceMs);
  }

  /** Fails the calls that have timed out. `failureOf` chooses the error of a call whose entry was proposed. */
  expire(nowMs: number, failureOf: (sinceMs: number) => Failure): void {
    this.pendingCalls.expire(nowMs, (sequence, sinceMs) =>
      this.queue.has(sequence) ? this.failures.notProposed : failureOf(sinceMs),
    );
    this.sent.dropBefore(this.pendingCalls.oldestSequence);
  }

  failAll(failure: Failure): void {
    this.pendingCalls.failAll(failure);
    for (const call of this.confChanges.values()) call.failed(failure);
    this.confChanges.clear();
  }
}

function leadsIn(node: RawNode, term: number): boolean {
  const { softState, hardState } = node.basicStatus();
  return softState.state === StateType.Leader && hardState.term === term;
}
