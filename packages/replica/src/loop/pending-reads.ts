import type { PendingRead } from './outcomes.ts';

interface Batch<Failure> {
  readonly reads: PendingRead<Failure>[];
  /** The time when the first read of the batch was added. */
  readonly sinceMs: number;
  requestedMs: number;
  /** The read index: the reads run once this entry is applied. Known once the leader has responded. */
  index: number;
}

/**
 * Linearizable reads that wait for a read index from the leader, then until that index is applied. All reads of one
 * turn of the event loop share one ReadIndex request.
 */
export class PendingReads<Failure> {
  private queued: Batch<Failure> | undefined;
  private readonly requested = new Map<number, Batch<Failure>>();
  private confirmed: Batch<Failure>[] = [];
  private count = 0;
  private readonly timeoutMs: number;
  private readonly retryMs: number;
  private readonly nextContext: () => number;
  private readonly onFailed: (batches: number, failure: Failure) => void;

  /**
   * @param options `nextContext` returns ascending contexts for the ReadIndex requests; `onFailed` is called with the
   * number of requests that failed.
   */
  constructor(options: {
    timeoutMs: number;
    retryMs: number;
    nextContext: () => number;
    onFailed?: (batches: number, failure: Failure) => void;
  }) {
    this.timeoutMs = options.timeoutMs;
    this.retryMs = options.retryMs;
    this.nextContext = options.nextContext;
    this.onFailed = options.onFailed ?? (() => {});
  }

  /** The number of waiting reads in all states. */
  get size(): number {
    return this.count;
  }

  add(read: PendingRead<Failure>, nowMs: number): void {
    this.queued ??= { reads: [], sinceMs: nowMs, requestedMs: 0, index: 0 };
    this.queued.reads.push(read);
    this.count++;
  }

  /** Assigns a new context to the queued reads, for a ReadIndex request. Returns undefined when no read is queued. */
  startReadIndex(nowMs: number): number | undefined {
    const batch = this.queued;
    if (batch === undefined) return undefined;
    const context = this.nextContext();
    batch.requestedMs = nowMs;
    this.requested.set(context, batch);
    this.queued = undefined;
    return context;
  }

  /** Tells whether reads wait for the response to a ReadIndex request. */
  get hasRequests(): boolean {
    return this.requested.size > 0;
  }

  /**
   * Sets the read index of all requests up to `context`. Earlier requests may use the later index, because it is never
   * lower than theirs.
   */
  confirm(context: number, index: number): void {
    for (const [earlier, batch] of this.requested) {
      if (earlier > context) break;
      this.requested.delete(earlier);
      batch.index = index;
      this.confirmed.push(batch);
    }
  }

  /** Runs the reads whose read index is applied. */
  applied(appliedIndex: number): void {
    if (this.confirmed.length === 0) return;
    const waiting = this.confirmed;
    this.confirmed = waiting.filter((batch) => batch.index > appliedIndex);
    for (const batch of waiting) {
      if (batch.index > appliedIndex) continue;
      this.count -= batch.reads.length;
      for (const read of batch.reads) read.readable();
    }
  }

  /**
   * Fails the reads that have timed out. Returns whether a request is overdue. The caller then sends a request with a
   * new context, whose index is valid for all earlier reads. If a context came twice, a leader of etcd could take a
   * late heartbeat response for a confirmation of the second request.
   */
  tick(nowMs: number, timeout: Failure): boolean {
    const isExpired = (batch: Batch<Failure>) => nowMs - batch.sinceMs >= this.timeoutMs;
    const expired: Batch<Failure>[] = [];
    let isOverdue = false;
    // Reads stay queued while there is no leader.
    if (this.queued !== undefined && isExpired(this.queued)) {
      expired.push(this.queued);
      this.queued = undefined;
    }
    for (const [context, batch] of this.requested) {
      if (isExpired(batch)) {
        this.requested.delete(context);
        expired.push(batch);
      } else if (nowMs - batch.requestedMs >= this.retryMs) isOverdue = true;
    }
    if (isOverdue) for (const batch of this.requested.values()) batch.requestedMs = nowMs;
    if (this.confirmed.some(isExpired)) {
      expired.push(...this.confirmed.filter(isExpired));
      this.confirmed = this.confirmed.filter((batch) => !isExpired(batch));
    }
    this.fail(expired, timeout);
    return isOverdue;
  }

  failAll(failure: Failure): void {
    const all = [...this.requested.values(), ...this.confirmed];
    if (this.queued !== undefined) all.push(this.queued);
    this.queued = undefined;
    this.requested.clear();
    this.confirmed = [];
    this.fail(all, failure);
  }

  private fail(batches: readonly Batch<Failure>[], failure: Failure): void {
    if (batches.length > 0) this.onFailed(batches.length, failure);
    for (const { reads } of batches) {
      this.count -= reads.length;
      for (const read of reads) read.failed(failure);
    }
  }
}
