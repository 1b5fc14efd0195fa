import { type Clock, nextTurn } from '@quorate/base';

/** Limits how long background work may run without a break, in milliseconds. */
const sliceMs = 0.5;
/** Reading the clock has a cost, so it is done once in this many steps. */
const stepsPerClockCheck = 16;

/**
 * Divides long work into time slices, so that the work does not block the event loop. Call
 * `if (slice.spent()) await slice.rest();` after each step of a few microseconds.
 */
export class Slice {
  readonly clock: Clock;
  private endsMs: number;
  private steps = 0;

  constructor(clock: Clock) {
    this.clock = clock;
    this.endsMs = clock.nowMs() + sliceMs;
  }

  spent(): boolean {
    this.steps += 1;
    return this.steps % stepsPerClockCheck === 0 && this.clock.nowMs() >= this.endsMs;
  }

  /** Lets I/O and timers run, and begins the next slice. */
  async rest(): Promise<void> {
    await nextTurn(this.clock);
    this.endsMs = this.clock.nowMs() + sliceMs;
  }
}
