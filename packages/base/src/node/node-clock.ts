import { performance } from 'node:perf_hooks';
import { clearTimeout, setImmediate, setTimeout } from 'node:timers';
import type { Clock, Timer, Timing } from '@quorate/base';
import { ApproximateTimers } from './approximate-timers.ts';
import { loopTurns } from './loop-turns.ts';
import { timeThreadPool } from './time-io.ts';
import { usesV8 } from './uses-v8.ts';

/** The longest delay of a Node.js timer (24.8 days). Node.js runs a timer with a longer delay after 1 ms. */
const delayMsMax = 2 ** 31 - 1;

const lateMsMin = 10;

const { now } = Date;

/**
 * Uses the clock and the event loop of the machine. It avoids the global functions, which the fake timers of a test
 * replace.
 */
export class NodeClock implements Clock {
  /** It is called before a late timer runs, with the time at which the timer was due. */
  onLateTimer: (dueMs: number) => void = () => {};
  readonly timeIo: Clock['timeIo'] = usesV8 ? timeThreadPool : undefined;
  private readonly approximate = new ApproximateTimers(this);

  nowMs(): number {
    return performance.now();
  }

  wallMs(): number {
    return now();
  }

  setTimer(delayMs: number, callback: () => void, timing?: Timing): Timer {
    if (timing === 'approximate') return this.approximate.add(delayMs, callback);
    const dueMs = performance.now() + delayMs;
    const run = (): void => {
      const nowMs = performance.now();
      if (nowMs - dueMs >= lateMsMin) this.onLateTimer(dueMs);
      loopTurns.resume();
      callback();
      this.approximate.run(nowMs);
    };
    let handle: NodeJS.Timeout;
    const wait = (remainingMs: number): void => {
      handle =
        remainingMs > delayMsMax
          ? setTimeout(() => wait(remainingMs - delayMsMax), delayMsMax)
          : setTimeout(run, remainingMs);
    };
    wait(delayMs);
    return { cancel: () => clearTimeout(handle) };
  }

  defer(callback: () => void): void {
    loopTurns.resume();
    setImmediate(callback);
  }
}
