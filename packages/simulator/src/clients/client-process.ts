import type { Timer } from '@quorate/base';
import type { ProcessScheduler, Scheduler } from '@quorate/simulated-io';

/** The process of a client. While it is suspended, nothing runs in it, and everything that is due runs afterwards. */
export class ClientProcess implements ProcessScheduler {
  readonly scheduler: Scheduler;
  private suspendedUntilMs = 0;

  constructor(scheduler: Scheduler) {
    this.scheduler = scheduler;
  }

  at(atMs: number, callback: () => void): Timer {
    let timer: Timer;
    const run = () => {
      if (this.suspendedUntilMs > this.scheduler.nowMs) timer = this.scheduler.at(this.suspendedUntilMs, run);
      else callback();
    };
    timer = this.scheduler.at(atMs, run);
    return { cancel: () => timer.cancel() };
  }

  delay(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.at(this.scheduler.nowMs + delayMs, resolve);
    });
  }

  suspend(forMs: number): void {
    this.suspendedUntilMs = this.scheduler.nowMs + forMs;
  }
}
