import type { Clock, Timer } from '../clock.ts';

interface PendingTimer {
  readonly atMs: number;
  readonly callback: () => void;
}

/**
 * A clock that advances only when the test advances it. `advance` and `settle` run synchronous code; `advanceAsync`,
 * `settleAsync` and `turnAsync` also wait for the promises that the callbacks resolve.
 */
export class ManualClock implements Clock {
  /** Each call of `nowMs` advances the time by this much, so that slices of work end. */
  stepMs = 0;
  private timeMs = 0;
  private readonly timers = new Set<PendingTimer>();
  private deferred: (() => void)[] = [];
  private readonly turnsAutomatically: boolean;

  /**
   * With `turns: 'automatic'`, deferred callbacks run in the next turn of the real event loop; otherwise the test runs
   * them.
   */
  constructor({ turns = 'manual' }: { turns?: 'manual' | 'automatic' } = {}) {
    this.turnsAutomatically = turns === 'automatic';
  }

  nowMs(): number {
    this.timeMs += this.stepMs;
    return this.timeMs;
  }

  wallMs(): number {
    return this.timeMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const timer = { atMs: this.timeMs + delayMs, callback };
    this.timers.add(timer);
    return { cancel: () => this.timers.delete(timer) };
  }

  defer(callback: () => void): void {
    this.deferred.push(callback);
    if (this.turnsAutomatically && this.deferred.length === 1) setImmediate(() => this.turn());
  }

  get timerCount(): number {
    return this.timers.size;
  }

  get hasDeferred(): boolean {
    return this.deferred.length > 0;
  }

  /** Returns the milliseconds to the next timer; `Infinity` without one. */
  nextTimerMs(): number {
    return (this.nextTimer()?.atMs ?? Number.POSITIVE_INFINITY) - this.timeMs;
  }

  /** Runs one turn of the event loop: the callbacks that were deferred before it. */
  turn(): void {
    for (const callback of this.deferred.splice(0)) callback();
  }

  /** Runs one turn and the promises that it resolves. */
  async turnAsync(): Promise<void> {
    this.turn();
    await new Promise((resolve) => setImmediate(resolve));
  }

  /** Runs turns until no callback is deferred. */
  settle(): void {
    for (let turns = 0; this.hasDeferred; turns++) {
      if (turns > 100_000) throw new Error('the callbacks defer others without end');
      this.turn();
    }
  }

  /** Runs turns and resolved promises until no callback is deferred. */
  async settleAsync(): Promise<void> {
    do await this.turnAsync();
    while (this.hasDeferred);
  }

  /** Advances the time while the event loop is blocked: timers fire, but deferred callbacks do not run. */
  skip(durationMs: number): void {
    this.timeMs += durationMs;
    for (const timer of [...this.timers].filter((one) => one.atMs <= this.timeMs)) this.fire(timer);
  }

  /** Advances the time and fires the timers in order. */
  advance(durationMs: number): void {
    const endMs = this.timeMs + durationMs;
    this.settle();
    for (let next = this.nextTimer(); next !== undefined && next.atMs <= endMs; next = this.nextTimer()) {
      this.fire(next);
      this.settle();
    }
    this.timeMs = endMs;
  }

  /** Advances the time and fires the timers in order. All promises settle before the next timer. */
  async advanceAsync(durationMs: number): Promise<void> {
    const endMs = this.timeMs + durationMs;
    await this.settleAsync();
    for (let next = this.nextTimer(); next !== undefined && next.atMs <= endMs; next = this.nextTimer()) {
      this.fire(next);
      await this.settleAsync();
    }
    this.timeMs = endMs;
  }

  /** Returns the timer that fires first. Of two at the same time it is the one that was set first. */
  private nextTimer(): PendingTimer | undefined {
    let next: PendingTimer | undefined;
    for (const timer of this.timers) if (next === undefined || timer.atMs < next.atMs) next = timer;
    return next;
  }

  private fire(timer: PendingTimer): void {
    this.timers.delete(timer);
    this.timeMs = Math.max(this.timeMs, timer.atMs);
    timer.callback();
  }
}
