import { assert } from '@quorate/base';
import type { ProposalOutcome } from './outcomes.ts';

const capacityMin = 1024;

/**
 * Waiting calls by the sequence of their proposal, in a ring buffer. Sequences only grow, and calls complete almost in
 * order. So the slot is the sequence modulo the capacity, without hashing and without an object for each call. All
 * calls have the same timeout: each tick checks the oldest call, and no call needs a timer.
 */
export class WaitingCalls<Result, Failure> {
  private calls: (ProposalOutcome<Result, Failure> | undefined)[] = new Array(capacityMin).fill(undefined);
  private sinceMs = new Float64Array(capacityMin);
  private kinds = new Uint16Array(capacityMin);
  private mask = capacityMin - 1;
  /** No call waits below this sequence, and none at or above {@link next}. */
  private oldest = 0;
  private next = 0;
  private count = 0;
  private readonly timeoutMs: number;
  private readonly onFailed: (kind: number, sinceMs: number) => void;
  /** The time when the last removed call was added, and the kind of its request. */
  removedSinceMs = 0;
  removedKind = 0;

  /** @param onFailed is called for each failed call with the kind of its request and the time when it was added. */
  constructor(timeoutMs: number, onFailed: (kind: number, sinceMs: number) => void = () => {}) {
    this.timeoutMs = timeoutMs;
    this.onFailed = onFailed;
  }

  get size(): number {
    return this.count;
  }

  /** Adds a call. Sequences must ascend and may have gaps. */
  add(sequence: number, call: ProposalOutcome<Result, Failure>, nowMs: number, kind = 0): void {
    assert(sequence >= this.next, 'sequences of waiting calls ascend');
    if (this.count === 0) this.oldest = sequence;
    while (sequence - this.oldest > this.mask) this.grow();
    const slot = sequence % (this.mask + 1);
    this.calls[slot] = call;
    this.sinceMs[slot] = nowMs;
    this.kinds[slot] = kind;
    this.next = sequence + 1;
    this.count++;
  }

  has(sequence: number): boolean {
    return this.get(sequence) !== undefined;
  }

  get(sequence: number): ProposalOutcome<Result, Failure> | undefined {
    return sequence >= this.oldest && sequence < this.next ? this.calls[sequence % (this.mask + 1)] : undefined;
  }

  /** No call waits with a lower sequence than this one. */
  get oldestSequence(): number {
    return this.count === 0 ? this.next : this.oldest;
  }

  /** Removes and returns the call with this sequence. */
  remove(sequence: number): ProposalOutcome<Result, Failure> | undefined {
    if (sequence < this.oldest || sequence >= this.next) return undefined;
    const slot = sequence % (this.mask + 1);
    const call = this.calls[slot];
    if (call === undefined) return undefined;
    this.calls[slot] = undefined;
    this.removedSinceMs = this.sinceMs[slot] as number;
    this.removedKind = this.kinds[slot] as number;
    this.count--;
    if (sequence === this.oldest) this.skipEmpty();
    return call;
  }

  /** Fails the calls that have timed out, with the error that `failureOf` returns. */
  expire(nowMs: number, failureOf: (sequence: number, sinceMs: number) => Failure): void {
    while (this.count > 0) {
      const sequence = this.oldest;
      const sinceMs = this.sinceMs[sequence % (this.mask + 1)] as number;
      if (nowMs - sinceMs < this.timeoutMs) return;
      this.fail(sequence, failureOf(sequence, sinceMs));
    }
  }

  /** All calls so far have lower sequences than this one. */
  get endSequence(): number {
    return this.next;
  }

  failAll(failure: Failure, endSequence = Infinity): void {
    while (this.count > 0 && this.oldest < endSequence) this.fail(this.oldest, failure);
  }

  /** Fails the call with this sequence, if it still waits. */
  fail(sequence: number, failure: Failure): void {
    const call = this.remove(sequence);
    if (call === undefined) return;
    this.onFailed(this.removedKind, this.removedSinceMs);
    call.failed(failure);
  }

  private skipEmpty(): void {
    if (this.count === 0) {
      this.oldest = this.next;
      return;
    }
    while (this.calls[this.oldest % (this.mask + 1)] === undefined) this.oldest++;
  }

  private grow(): void {
    const capacity = (this.mask + 1) * 2;
    const calls: (ProposalOutcome<Result, Failure> | undefined)[] = new Array(capacity).fill(undefined);
    const sinceMs = new Float64Array(capacity);
    const kinds = new Uint16Array(capacity);
    for (let sequence = this.oldest; sequence < this.next; sequence++) {
      const from = sequence % (this.mask + 1);
      calls[sequence % capacity] = this.calls[from];
      sinceMs[sequence % capacity] = this.sinceMs[from] as number;
      kinds[sequence % capacity] = this.kinds[from] as number;
    }
    this.calls = calls;
    this.sinceMs = sinceMs;
    this.kinds = kinds;
    this.mask = capacity - 1;
  }
}
