import type { Clock, Timer, Timing } from './clock.ts';

/** Runs an action repeatedly. Each run starts `pauseMs` after the end of the previous one. */
export class PeriodicTask {
  private readonly clock: Pick<Clock, 'setTimer'>;
  private readonly pauseMs: number;
  private readonly action: () => Promise<void> | void;
  private readonly timing: Timing;
  private timer: Timer | undefined;
  private isStopped = false;

  /** @param action must handle its own errors */
  constructor(
    clock: Pick<Clock, 'setTimer'>,
    pauseMs: number,
    action: () => Promise<void> | void,
    timing: Timing = 'exact',
  ) {
    this.clock = clock;
    this.pauseMs = pauseMs;
    this.action = action;
    this.timing = timing;
  }

  /** Starts the first run after one pause. */
  start(): void {
    if (this.isStopped) return;
    this.timer = this.clock.setTimer(this.pauseMs, () => this.run(), this.timing);
  }

  private run(): void {
    const running = this.action();
    if (running === undefined) this.start();
    else Promise.resolve(running).then(() => this.start());
  }

  /** Stops the task. An active run continues to its end. */
  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }
}
