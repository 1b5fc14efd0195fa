import { MinHeap, type Timer } from '@quorate/base';

/**
 * Runs `step` repeatedly until it returns false. All promises that a step settled continue before the next step. The
 * only implementation is in `node/`, because only the event loop of the process can tell that no promise is waiting.
 */
export type RunSteps = (step: () => boolean) => Promise<void>;

interface Scheduled {
  readonly atMs: number;
  /** Events of the same time run in the order in which they were scheduled. */
  readonly order: number;
  readonly run: () => void;
  cancelled: boolean;
}

/** The simulated time, which advances only from one event to the next. */
export class Scheduler {
  private readonly queue = new MinHeap<Scheduled>(({ order }) => order);
  private readonly runSteps: RunSteps;
  private order = 0;
  private timeMs = 0;
  /** The number of events so far. */
  events = 0;

  constructor(runSteps: RunSteps) {
    this.runSteps = runSteps;
  }

  /** Milliseconds since the simulation began, with a fraction. */
  get nowMs(): number {
    return this.timeMs;
  }

  /** Runs a callback once at this time, or next when the time has passed. */
  at(atMs: number, run: () => void): Timer {
    const event = { atMs: Math.max(atMs, this.timeMs), order: this.order++, run, cancelled: false };
    this.queue.push(event.atMs, event);
    return {
      cancel: () => {
        event.cancelled = true;
      },
    };
  }

  after(delayMs: number, run: () => void): Timer {
    return this.at(this.timeMs + delayMs, run);
  }

  delay(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.after(delayMs, resolve);
    });
  }

  /**
   * Runs events until the condition holds, which it checks after each event. Returns false when time reaches `limitMs`
   * first.
   */
  async run(isOver: () => boolean, limitMs: number): Promise<boolean> {
    await this.runSteps(() => !isOver() && this.step(limitMs));
    return isOver();
  }

  /** Runs the next event. When it is later than the limit, time stops at the limit. */
  private step(limitMs: number): boolean {
    while (this.queue.size > 0) {
      const event = this.queue.pop();
      if (event.cancelled) continue;
      if (event.atMs > limitMs) {
        this.queue.push(event.atMs, event);
        this.timeMs = limitMs;
        return false;
      }
      this.timeMs = event.atMs;
      this.events++;
      event.run();
      return true;
    }
    return false;
  }
}
