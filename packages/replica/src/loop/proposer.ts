import type { Clock, Logger } from '@quorate/base';
import { type ConfChange, type RawNode, StateType } from '@quorate/raft';
import type { Failures, ProposalOutcome } from './outcomes.ts';
import { type Batch, ProposalQueue } from './proposal-queue.ts';
import type { ReplicaMetrics } from './replica-metrics.ts';
import type { RequestIds } from './request-ids.ts';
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
  /** The limit of proposals without a result. */
  readonly waitingCallsMax?: number;
  /** The size limit of the entries that are queued for the next batch. */
  readonly queuedBytesMax?: number;
}

const defaultLimits = { waitingCallsMax: 100_000, queuedBytesMax: 256 * 1024 * 1024 };

/**
 * The limit of waiting calls for membership changes. Such a call has no timeout of its own, only that of its client.
 */
const waitingChangesMax = 1000;

/** The proposals of this member, from the call that makes one until its entry is applied. */
export class Proposer<Result, Failure, Author> {
  readonly ids: RequestIds;
  readonly failures: Failures<Failure>;
  /** The sequence after that of the newest applied proposal. */
  appliedEndSequence = 0;
  private readonly deps: ProposerDeps<Failure, Author>;
  private readonly options: Required<ProposerOptions>;
  private readonly pendingCalls: WaitingCalls<Result, Failure>;
  private readonly queue = new ProposalQueue();
  /** Calls for membership changes, by the sequence of their proposal. */
  private readonly confChanges = new Map<number, ProposalOutcome<Result, Failure>>();
  /** The requests completed since the last {@link reportCompleted}: their kinds and when they were added. */
  private readonly completedKinds: number[] = [];
  private readonly completedSinceMs: number[] = [];

  constructor(deps: ProposerDeps<Failure, Author>, options: ProposerOptions) {
    this.deps = deps;
    this.ids = deps.ids;
    this.failures = deps.failures;
    this.options = { ...defaultLimits, ...options };
    this.pendingCalls = new WaitingCalls(options.requestTimeoutMs, (kind, sinceMs) =>
      deps.metrics.requestEnded(kind, deps.clock.nowMs() - sinceMs, false),
    );
  }

  /** The number of calls without a result. */
  get pending(): number {
    return this.pendingCalls.size;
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
    let rejection: Failure;
    if (request.length > requestBytesMax) rejection = this.failures.tooLarge;
    else if (this.isFull(request.length)) rejection = this.failures.overloaded;
    else {
      const sequence = ids.nextSequence();
      const entry = this.deps.encoder.encode(kind, request, ids.high(sequence), ids.low(sequence), author);
      if (entry.length <= requestBytesMax) {
        this.pendingCalls.add(sequence, call, nowMs, kind);
        if (term === undefined) this.queue.add(sequence, entry);
        else this.queue.addLeaderProposal({ sequence, entry, term });
        return true;
      }
      rejection = this.failures.tooLarge;
    }
    call.failed(rejection);
    return false;
  }

  /**
   * Queues an entry that `encode` builds around the request id, or fails the call. Returns false when the call has
   * failed. Such entries are few and small, so their size has no limit.
   */
  addEntry(encode: (id: bigint) => Uint8Array, call: ProposalOutcome<Result, Failure>, nowMs: number): boolean {
    if (this.isFull(0)) {
      call.failed(this.failures.overloaded);
      return false;
    }
    const sequence = this.ids.nextSequence();
    this.pendingCalls.add(sequence, call, nowMs);
    this.queue.add(sequence, encode(this.idOf(sequence)));
    return true;
  }

  private idOf(sequence: number): bigint {
    const { ids } = this;
    return (BigInt(ids.high(sequence)) << 32n) | BigInt(ids.low(sequence));
  }

  /** A request that alone exceeds the limit is accepted when the queue is empty. */
  private isFull(requestBytes: number): boolean {
    const { waitingCallsMax, queuedBytesMax } = this.options;
    const { bytes } = this.queue;
    return this.pendingCalls.size >= waitingCallsMax || (bytes > 0 && bytes + requestBytes > queuedBytesMax);
  }

  /**
   * Queues a membership change, or fails the call.
   * @returns a function that stops waiting for the result; undefined when the call has failed.
   */
  addConfChange(
    change: Omit<ConfChange, 'id'>,
    call: ProposalOutcome<Result, Failure>,
    term?: number,
  ): (() => void) | undefined {
    if (this.confChanges.size >= waitingChangesMax) {
      call.failed(this.failures.overloaded);
      return undefined;
    }
    const sequence = this.ids.nextSequence();
    this.confChanges.set(sequence, call);
    this.queue.addConfChange(sequence, { ...change, id: this.idOf(sequence) }, term);
    return () => this.confChanges.delete(sequence);
  }

  /**
   * Proposes all queued entries whose callers still wait. The calls fail when raft rejects them.
   * @returns the sequence after those of all entries that raft has received
   */
  proposeAll(node: RawNode): number {
    const { endSequence } = this.pendingCalls;
    const batch = this.queue.drainEntries((sequence) => this.pendingCalls.has(sequence));
    this.addLeaderProposals(node, batch);
    const { entries, sequences } = batch;
    const refused = node.proposeBatch(entries);
    if (refused !== undefined) {
      this.deps.logger.debug('proposals dropped', { reason: refused.message });
      for (const sequence of sequences) this.pendingCalls.fail(sequence, this.failures.dropped);
    }
    for (const { sequence, change, term } of this.queue.drainConfChanges()) {
      const call = this.confChanges.get(sequence);
      if (call === undefined) continue;
      if ((term === undefined || leadsIn(node, term)) && node.proposeConfChange(change) === undefined) continue;
      this.confChanges.delete(sequence);
      call.failed(this.failures.dropped);
    }
    return endSequence;
  }

  /** Adds the leader's own proposals to the batch. Those of an earlier term fail: no other leader may receive them. */
  private addLeaderProposals(node: RawNode, { entries, sequences }: Batch): void {
    for (const { sequence, entry, term } of this.queue.drainLeaderProposals()) {
      if (!this.pendingCalls.has(sequence)) continue;
      if (leadsIn(node, term)) {
        entries.push(entry);
        sequences.push(sequence);
      } else this.pendingCalls.fail(sequence, this.failures.dropped);
    }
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
    kinds.length = 0;
    sinceMs.length = 0;
  }

  /** Fails the calls that have timed out. `failureOf` chooses the error of a call whose entry was proposed. */
  expire(nowMs: number, failureOf: (sinceMs: number) => Failure): void {
    this.pendingCalls.expire(nowMs, (sequence, sinceMs) =>
      this.queue.has(sequence) ? this.failures.notProposed : failureOf(sinceMs),
    );
  }

  /** Fails the calls before this sequence, whose entries a former leader has received. */
  failLost(endSequence: number): void {
    this.pendingCalls.failAll(this.failures.timeoutAfterLeaderLoss, endSequence);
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
