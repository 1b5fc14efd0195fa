import { BufferPool, type Clock, type Logger } from '@quorate/base';
import type { ConfChange } from '@quorate/raft';
import type { ReplicaLimits, ReplicaOptions, StateMachine } from './contract.ts';
import { type Connection, FairQueue } from './fair-queue.ts';
import type { ProposalOutcome } from './outcomes.ts';
import { ProposalWindow } from './proposal-window.ts';
import type { Proposer } from './proposer.ts';
import type { QueueLimits } from './queue-limits.ts';
import type { ReplicaMetrics } from './replica-metrics.ts';
import { TurnTime } from './turn-time.ts';

export interface WriteTurnsDeps<Result, Failure, Author> {
  readonly clock: Pick<Clock, 'nowMs' | 'defer'>;
  readonly logger: Logger;
  readonly machine: Pick<StateMachine<Result>, 'whenDiskCaughtUp'>;
  readonly metrics: Pick<ReplicaMetrics, 'requestEnded' | 'requestDelayed'>;
  readonly proposer: Proposer<Result, Failure, Author>;
  readonly queueLimits: QueueLimits;
  /** Tells whether long entries are being applied. */
  readonly isApplying: () => boolean;
  /** Tells whether the cluster has no other member, so that this member sees all calls that wait for the log. */
  readonly isAlone: () => boolean;
  /** The proposer has a new proposal for raft, or raft may receive proposals again. */
  readonly onWork: () => void;
  /** Replaces {@link onWork} for the request of a connection that has not waited. */
  readonly onRequest: () => void;
}

export type WriteTurnsOptions = Pick<ReplicaOptions, 'electionMs'> &
  Pick<ReplicaLimits, 'windowBytesMin' | 'queuedBytesMax'>;

/** The state of the turns, for metrics. */
export interface WriteTurnsStatus {
  readonly delayedRequests: number;
  readonly delayedBytes: number;
  readonly windowBytes: number;
}

interface DelayedRequest<Result, Failure, Author> {
  readonly kind: number;
  /** The first `length` bytes of this buffer are the request. The buffer belongs to the pool. */
  readonly buffer: Uint8Array;
  readonly length: number;
  /** The length of the request and its extra bytes. */
  readonly bytes: number;
  readonly call: ProposalOutcome<Result, Failure>;
  readonly author: Author | undefined;
  readonly sinceMs: number;
}

/**
 * Small requests may exceed a full window by this share of its least size. After that they may add this share to the
 * bytes of the delayed requests that are admitted.
 */
const spareShare = 1 / 8;
/** A request is small up to this share of the least size of the window. */
const smallShare = 1 / 64;
/** Bulk data needs no short queue. A request is bulk data if it has at least this share of `windowBytesMin`. */
const bulkShare = 1 / 8;
/** A wide window takes at most this share of the bytes that the proposer may queue. */
const wideShare = 1 / 16;
/** Limits the unused buffers of delayed requests. */
const freeBytesMax = 4 * 1024 * 1024;

/**
 * Decides whether and when a request becomes a proposal. While the window is full, the requests of connections wait and
 * take turns by bytes. A request without a connection never waits here.
 */
export class WriteTurns<Result, Failure, Author> {
  private readonly deps: WriteTurnsDeps<Result, Failure, Author>;
  private readonly options: WriteTurnsOptions;
  private readonly proposer: Proposer<Result, Failure, Author>;
  private readonly turnTime: TurnTime;
  private readonly window: ProposalWindow;
  private readonly delayed = new FairQueue<DelayedRequest<Result, Failure, Author>>();
  private readonly buffers = new BufferPool(freeBytesMax);
  /** The size of the delayed requests, without their extra bytes. */
  private delayedBytes = 0;
  /** The used part of the spare bytes for small requests. */
  private passedBytes = 0;
  /** True while proposals wait for the disk to catch up. */
  private isWaitingForDisk = false;
  private isStopped = false;

  constructor(deps: WriteTurnsDeps<Result, Failure, Author>, options: WriteTurnsOptions) {
    this.deps = deps;
    this.options = options;
    this.proposer = deps.proposer;
    this.turnTime = new TurnTime(deps.clock);
    this.window = new ProposalWindow(options.windowBytesMin, () =>
      deps.isAlone() ? options.queuedBytesMax * wideShare : 0,
    );
  }

  get status(): WriteTurnsStatus {
    const { delayed, delayedBytes, window } = this;
    return { delayedRequests: delayed.length, delayedBytes, windowBytes: Math.round(window.sizeBytes) };
  }

  /** Proposes a request at once. With `term`, raft receives it only while this member is the leader in that term. */
  add(kind: number, request: Uint8Array, call: ProposalOutcome<Result, Failure>, author?: Author, term?: number): void {
    this.window.narrow();
    if (
      this.accepts(call, kind) &&
      this.hasRoom(call, request.length) &&
      this.proposer.add(kind, request, call, this.turnTime.nowMs(), author, term)
    )
      this.deps.onWork();
  }

  /** Proposes a request in its turn, and after the earlier requests of its connection. */
  addFairly(
    connection: Connection,
    kind: number,
    request: Uint8Array,
    call: ProposalOutcome<Result, Failure>,
    author?: Author,
    extraBytes = 0,
  ): void {
    if (!this.accepts(call, kind)) return;
    const { delayed, options } = this;
    const nowMs = this.turnTime.nowMs();
    const bytes = request.length + extraBytes;
    if (request.length < options.windowBytesMin * bulkShare) this.window.narrow();
    if ((delayed.length === 0 && !this.window.isFull) || this.passes(connection, bytes)) {
      if (this.admit(kind, request, bytes, call, author, nowMs, nowMs)) this.deps.onRequest();
      return;
    }
    const isFull = this.deps.queueLimits.refusesDelay(delayed.length, this.delayedBytes + request.length);
    // The connections that have filled the queue must not shut out the others.
    if (isFull && (delayed.has(connection) || request.length > options.windowBytesMin * smallShare)) {
      call.failed(this.proposer.failures.overloaded);
      return;
    }
    this.delayedBytes += request.length;
    const buffer = this.buffers.acquire(request.length);
    buffer.set(request);
    delayed.push(connection, { kind, buffer, length: request.length, bytes, call, author, sinceMs: nowMs });
  }

  addEntry(encode: (requestId: bigint) => Uint8Array, call: ProposalOutcome<Result, Failure>): void {
    if (!this.accepts(call) || !this.hasRoom(call, 0)) return;
    this.proposer.addEntry(encode, call, this.turnTime.nowMs());
    this.deps.onWork();
  }

  /** @returns a function that stops waiting for the result. */
  addConfChange(change: Omit<ConfChange, 'id'>, call: ProposalOutcome<Result, Failure>, term?: number): () => void {
    if (this.isStopped || this.deps.queueLimits.refusesChange()) {
      call.failed(this.proposer.failures[this.isStopped ? 'stopped' : 'overloaded']);
      return () => {};
    }
    const cancel = this.proposer.addConfChange(change, call, term);
    this.deps.onWork();
    return cancel;
  }

  /**
   * Returns whether raft must not receive proposals now: during long entries, or while the disk is behind, because
   * changes that are applied and not yet on disk take memory. Messages and ticks are still processed. Clients see a
   * higher latency, and at the limits of the queues an error.
   */
  isThrottled(): boolean {
    const { machine, logger, queueLimits, isApplying, onWork } = this.deps;
    if (this.isWaitingForDisk || isApplying() || queueLimits.refusesEntries()) return true;
    const caughtUp = machine.whenDiskCaughtUp?.();
    if (caughtUp === undefined) return false;
    this.isWaitingForDisk = true;
    caughtUp.then(
      () => {
        this.isWaitingForDisk = false;
        onWork();
      },
      (error: unknown) => logger.debug('proposals are held for good', { error: String(error) }),
    );
    return true;
  }

  /** A linearizable read has to wait. */
  readQueued(): void {
    this.window.narrow();
  }

  /** Admits the requests for which the applied entries have made room. */
  entriesApplied(nowMs: number): void {
    this.window.applied(this.proposer.appliedEndSequence, nowMs);
    this.admitDelayed(nowMs);
  }

  /** Fails the requests that have timed out. A proposal without a result after an election timeout counts as lost. */
  tick(nowMs: number): void {
    const { failures, requestTimeoutMs } = this.proposer;
    this.failDelayed(nowMs - requestTimeoutMs, failures.notProposed);
    this.window.forgetUntil(nowMs - this.options.electionMs);
    this.admitDelayed(nowMs);
  }

  /** The previous leader may have lost all proposals in flight. */
  leaderChanged(): void {
    this.window.forgetUntil(this.deps.clock.nowMs());
  }

  /** Fails the requests that raft has not received. */
  failUnproposed(failure: Failure): void {
    this.proposer.failQueued(failure);
    this.failDelayed(Number.POSITIVE_INFINITY, failure);
  }

  /** Fails all calls without a result, and all later calls. */
  stop(): void {
    const { stopped } = this.proposer.failures;
    this.isStopped = true;
    this.proposer.failAll(stopped);
    this.failDelayed(Number.POSITIVE_INFINITY, stopped);
  }

  /** Returns whether the replica accepts proposals now; otherwise fails the call. */
  private accepts(call: ProposalOutcome<Result, Failure>, kind?: number): boolean {
    if (this.isStopped) call.failed(this.proposer.failures.stopped);
    else if (this.deps.queueLimits.refusesRequest(kind)) call.failed(this.proposer.failures.overloaded);
    else return true;
    return false;
  }

  /** Returns whether the proposer may queue a request of this size; otherwise fails the call. */
  private hasRoom(call: ProposalOutcome<Result, Failure>, bytes: number): boolean {
    if (!this.deps.queueLimits.refusesProposal(bytes)) return true;
    call.failed(this.proposer.failures.overloaded);
    return false;
  }

  /** Returns whether a request may exceed the window. That saves a small request the wait for the next result. */
  private passes(connection: Connection, bytes: number): boolean {
    const { windowBytesMin } = this.options;
    if (bytes > windowBytesMin * smallShare || this.passedBytes + bytes > windowBytesMin * spareShare) return false;
    if (this.delayed.has(connection)) return false;
    this.passedBytes += bytes;
    return true;
  }

  /**
   * @param sinceMs the time at which the timeout of the request began
   * @returns false if the call has failed
   */
  private admit(
    kind: number,
    request: Uint8Array,
    bytes: number,
    call: ProposalOutcome<Result, Failure>,
    author: Author | undefined,
    sinceMs: number,
    nowMs: number,
  ): boolean {
    if (!this.hasRoom(call, request.length) || !this.proposer.add(kind, request, call, sinceMs, author)) return false;
    this.window.add(this.proposer.endSequence, request.length, nowMs, bytes - request.length);
    return true;
  }

  private admitDelayed(nowMs: number): void {
    const { delayed, window } = this;
    while (delayed.length > 0 && !window.isFull) {
      const { kind, buffer, length, bytes, call, author, sinceMs } = delayed.shift();
      const request = buffer.subarray(0, length);
      this.delayedBytes -= length;
      this.passedBytes = Math.max(0, this.passedBytes - bytes * spareShare);
      this.deps.metrics.requestDelayed?.(nowMs - sinceMs);
      if (call.isCancelled === true) call.failed(this.proposer.failures.notProposed);
      else if (this.admit(kind, request, bytes, call, author, sinceMs, nowMs)) this.deps.onWork();
      this.buffers.release(buffer);
    }
    if (!window.isFull) this.passedBytes = 0;
  }

  /** Fails the delayed requests that arrived until this time. */
  private failDelayed(untilMs: number, failure: Failure): void {
    const { clock, metrics } = this.deps;
    for (const { kind, length, call, sinceMs } of this.delayed.removeWhile((one) => one.sinceMs <= untilMs)) {
      this.delayedBytes -= length;
      metrics.requestEnded(kind, clock.nowMs() - sinceMs, false);
      call.failed(failure);
    }
  }
}
