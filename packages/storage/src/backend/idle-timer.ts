import type { Clock, Timer } from '@quorate/base';

const checksPerIdleTime = 3;

/**
 * Fires when a count has stopped growing. It polls the count, so that a write costs neither a timer nor a clock read.
 */
export class IdleTimer {
  private readonly clock: Clock;
  private readonly checkMs: number;
  private readonly count: () => number;
  private readonly onIdle: () => void;
  private timer: Timer | undefined;

  constructor(clock: Clock, idleMs: number, count: () => number, onIdle: () => void) {
    this.clock = clock;
    this.checkMs = idleMs / checksPerIdleTime;
    this.count = count;
    this.onIdle = onIdle;
  }

  start(quietChecks = 0): void {
    this.cancel();
    const before = this.count();
    this.timer = this.clock.setTimer(this.checkMs, () => {
      if (this.count() !== before) this.start();
      else if (quietChecks + 1 < checksPerIdleTime) this.start(quietChecks + 1);
      else this.onIdle();
    });
  }

  cancel(): void {
    this.timer?.cancel();
    this.timer = undefined;
  }
}
