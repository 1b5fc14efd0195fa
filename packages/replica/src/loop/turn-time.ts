import type { Clock } from '@quorate/base';

/** Calls that are further apart read the clock, which costs less than a callback at the end of each turn. */
const burstMs = 0.2;

/**
 * Caches the time for one turn of the event loop. Reading the clock takes about 60 ns, and one turn may need the time
 * for many requests.
 */
export class TurnTime {
  private readonly clock: Pick<Clock, 'nowMs' | 'defer'>;
  private readMs = Number.NEGATIVE_INFINITY;
  private isCached = false;
  private readonly reset = () => {
    this.isCached = false;
  };

  constructor(clock: Pick<Clock, 'nowMs' | 'defer'>) {
    this.clock = clock;
  }

  /** Returns a time within this turn. */
  nowMs(): number {
    if (this.isCached) return this.readMs;
    const nowMs = this.clock.nowMs();
    this.isCached = nowMs - this.readMs < burstMs;
    if (this.isCached) this.clock.defer(this.reset);
    this.readMs = nowMs;
    return nowMs;
  }
}
