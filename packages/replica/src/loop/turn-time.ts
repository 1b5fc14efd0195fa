import type { Clock } from '@quorate/base';

/**
 * Caches the time for one turn of the event loop. Reading the clock takes about 60 ns, and one turn may need the time
 * for many requests.
 */
export class TurnTime {
  private readonly clock: Pick<Clock, 'nowMs' | 'defer'>;
  private readMs: number | undefined;
  private readonly reset = () => {
    this.readMs = undefined;
  };

  constructor(clock: Pick<Clock, 'nowMs' | 'defer'>) {
    this.clock = clock;
  }

  /** Returns the time of the first call in this turn. */
  nowMs(): number {
    if (this.readMs === undefined) {
      this.readMs = this.clock.nowMs();
      this.clock.defer(this.reset);
    }
    return this.readMs;
  }
}
