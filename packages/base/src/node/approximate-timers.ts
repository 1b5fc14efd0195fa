import type { Clock, Timer } from '@quorate/base';

/** It is more than half of the default heartbeat interval, so that a tick of raft lies in the window of each timer. */
const toleranceMsMax = 55;
/** A member that is alone ticks twice a second. A late timer waits for such a tick, or moves towards it. */
const latenessMsMax = 260;

interface Waiting {
  readonly earliestMs: number;
  readonly latestMs: number;
  readonly callback: () => void;
}

/**
 * Keeps timers that may run a little earlier or later, and runs them when the process is awake anyway. A wake-up costs
 * more processor time than a periodic check, because the caches of the processor are cold.
 */
export class ApproximateTimers {
  private readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  /** A member has a few dozen of these timers, so a search is cheap. */
  private readonly waiting = new Set<Waiting>();
  /** No timer may run before this time. */
  private earliestMs = Number.POSITIVE_INFINITY;
  /** This timer wakes the process if nothing else does. */
  private fallback: { readonly atMs: number; readonly timer: Timer } | undefined;
  private isRunning = false;

  /** @param clock provides the exact timers */
  constructor(clock: Pick<Clock, 'nowMs' | 'setTimer'>) {
    this.clock = clock;
  }

  add(delayMs: number, callback: () => void): Timer {
    const toleranceMs = Math.min(delayMs / 2, toleranceMsMax);
    const dueMs = this.clock.nowMs() + delayMs;
    const latenessMs = Math.max(toleranceMs, Math.min(delayMs / 4, latenessMsMax));
    const timer = { earliestMs: dueMs - toleranceMs, latestMs: dueMs + latenessMs, callback };
    this.waiting.add(timer);
    this.earliestMs = Math.min(this.earliestMs, timer.earliestMs);
    if (!this.isRunning && timer.latestMs < (this.fallback?.atMs ?? Number.POSITIVE_INFINITY))
      this.setFallback(timer.latestMs);
    return {
      cancel: () => {
        if (this.waiting.delete(timer) && !this.isRunning) this.plan();
      },
    };
  }

  /** Runs the timers whose window has begun at `nowMs`. */
  run(nowMs: number): void {
    if (nowMs < this.earliestMs) return;
    this.isRunning = true;
    try {
      // The copy leaves out the timers that the callbacks add.
      for (const timer of [...this.waiting])
        if (timer.earliestMs <= nowMs && this.waiting.delete(timer)) timer.callback();
    } finally {
      this.isRunning = false;
      this.plan();
    }
  }

  private plan(): void {
    let latestMs = Number.POSITIVE_INFINITY;
    this.earliestMs = Number.POSITIVE_INFINITY;
    for (const timer of this.waiting) {
      if (timer.earliestMs < this.earliestMs) this.earliestMs = timer.earliestMs;
      if (timer.latestMs < latestMs) latestMs = timer.latestMs;
    }
    if (latestMs !== this.fallback?.atMs) this.setFallback(latestMs);
  }

  private setFallback(atMs: number): void {
    this.fallback?.timer.cancel();
    this.fallback = undefined;
    if (atMs === Number.POSITIVE_INFINITY) return;
    const timer = this.clock.setTimer(Math.max(0, atMs - this.clock.nowMs()), () => {
      this.fallback = undefined;
      // A timer of Node.js can run a millisecond early.
      this.run(Math.max(atMs, this.clock.nowMs()));
    });
    this.fallback = { atMs, timer };
  }
}
