import { type Clock, Fifo } from '@quorate/base';
import type { MemoryAccount } from './shared-memory.ts';

/** Holds what the budget records in each call. */
export interface BudgetedCall {
  reservedBytes: number;
  /** The memory that the call still needs, if it knows that. */
  restBytes: number | undefined;
  waitingForBudget: WaitingCall | null;
}

/** A call that waits for the budget. `callback` is null when it no longer waits. */
export interface WaitingCall {
  readonly call: BudgetedCall;
  callback: (() => void) | null;
}

/** The responses that are complete and not sent yet. */
interface UnsentResponses {
  readonly queuedBytes: number;
}

/**
 * Limits the response bytes that a connection buffers: responses that wait for flow control, and responses that
 * handlers are creating. Above the limit no call starts and no call continues a long response, except one: the bytes of
 * a call itself do not stop it. So a connection buffers at most the limit and one response, whatever its client
 * requests and does not read. It continues as soon as the client reads.
 *
 * Unfinished responses can exceed the limit together, and the client can read none of them. So the call with the
 * largest unfinished response waits only for the unsent responses.
 */
export class ResponseBudget {
  /** The number of calls that wait. */
  waitingCount = 0;
  private readonly clock: Clock;
  private readonly unsent: UnsentResponses;
  private readonly bytesMax: number;
  /** The share of the connection in the memory for the responses of all connections. */
  private readonly account: MemoryAccount;
  /** The bytes of the responses that handlers are creating. */
  private reservedBytes = 0;
  /** The waiting calls that have not created anything yet, in the order of their arrival. Some may no longer wait. */
  private readonly newCalls = new Fifo<WaitingCall>();
  /** The waiting calls that have created a part of their response. */
  private readonly startedCalls = new Set<WaitingCall>();
  /** The call that has reserved the most bytes. */
  private largest: BudgetedCall | null = null;
  private isScheduled = false;

  constructor(clock: Clock, unsent: UnsentResponses, bytesMax: number, account: MemoryAccount) {
    this.account = account;
    this.clock = clock;
    this.unsent = unsent;
    this.bytesMax = bytesMax;
  }

  /** Returns true if the call may start or continue its response. */
  isAvailableFor(call: BudgetedCall): boolean {
    const othersBytes = call === this.largest ? 0 : this.reservedBytes - call.reservedBytes;
    return (
      this.unsent.queuedBytes + othersBytes <= this.bytesMax &&
      this.account.mayGrow(call.reservedBytes > 0, call.restBytes)
    );
  }

  /** Calls `callback` in a later turn, when there is capacity for the call or the call has ended. */
  wait(call: BudgetedCall, callback: () => void): void {
    const earlier = call.waitingForBudget;
    if (earlier !== null) {
      // A stream can wait for its input and for its output.
      const first = earlier.callback as () => void;
      earlier.callback = () => {
        first();
        callback();
      };
      return;
    }
    const waiting = { call, callback };
    call.waitingForBudget = waiting;
    this.waitingCount++;
    if (call.reservedBytes === 0) this.newCalls.push(waiting);
    else this.startedCalls.add(waiting);
  }

  /** Records that the handler has created `bytes` of the call's response. */
  reserve(call: BudgetedCall, bytes: number): void {
    const more = bytes - call.reservedBytes;
    this.reservedBytes += more;
    this.account.add(more);
    call.reservedBytes = bytes;
    if (bytes > 0) this.compareWithLargest(call);
    else if (call === this.largest) this.largest = null;
    if (more < 0) this.onBytesReleased();
  }

  private compareWithLargest(call: BudgetedCall): void {
    if (call.reservedBytes > (this.largest?.reservedBytes ?? 0)) this.largest = call;
  }

  /** The call has ended, or its response was passed to the sender. */
  release(call: BudgetedCall): void {
    if (call.reservedBytes > 0) this.account.finishMessage();
    this.reserve(call, 0);
    if (call.waitingForBudget !== null) this.clock.defer(this.remove(call.waitingForBudget));
  }

  /** Removes a waiting call and returns its callback. */
  private remove(waiting: WaitingCall): () => void {
    const callback = waiting.callback as () => void;
    waiting.callback = null;
    waiting.call.waitingForBudget = null;
    this.waitingCount--;
    this.startedCalls.delete(waiting);
    return callback;
  }

  /** Queued data was sent or discarded. */
  onBytesReleased(): void {
    if (this.isScheduled || this.waitingCount === 0) return;
    this.isScheduled = true;
    this.clock.defer(() => {
      this.isScheduled = false;
      this.resumeCalls();
    });
  }

  /** Lets calls continue as far as there is capacity. Calls that already use memory come first. */
  resumeCalls(): void {
    for (const { call } of this.startedCalls) this.compareWithLargest(call);
    for (const waiting of this.startedCalls) {
      if (this.isAvailableFor(waiting.call)) this.remove(waiting)();
    }
    for (let next = this.newCalls.peek(); next !== undefined; next = this.newCalls.peek()) {
      if (next.callback !== null && !this.isAvailableFor(next.call)) return;
      this.newCalls.shift();
      if (next.callback !== null) this.remove(next)();
    }
  }
}
