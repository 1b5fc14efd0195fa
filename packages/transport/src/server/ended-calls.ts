import { type Clock, clearArray } from '@quorate/base';
import type { Flushable, FlushScheduler } from '../http2/flush-scheduler.ts';

/** A call that has ended and reports its duration later. */
export interface EndedCall {
  reportDuration(endedMs: number): void;
}

/**
 * The calls that have ended since the last flush. The clock is read once for all of them, when their responses are
 * sent. So the duration of a call is the time for which its client waits, and the many responses of a turn do not need
 * a reading each (some 60 ns).
 */
export class EndedCalls implements Flushable {
  private readonly clock: Clock;
  private readonly flusher: FlushScheduler;
  private calls: EndedCall[] = [];
  /** An empty array for the next batch. */
  private spare: EndedCall[] = [];

  constructor(clock: Clock, flusher: FlushScheduler) {
    this.clock = clock;
    this.flusher = flusher;
  }

  add(call: EndedCall): void {
    if (this.calls.length === 0) this.flusher.add(this);
    this.calls.push(call);
  }

  flush(): void {
    const { calls } = this;
    this.calls = this.spare;
    const endedMs = this.clock.nowMs();
    for (let i = 0; i < calls.length; i++) (calls[i] as EndedCall).reportDuration(endedMs);
    clearArray(calls);
    this.spare = calls;
  }
}
