import { performance } from 'node:perf_hooks';
import { clearTimeout, setImmediate, setTimeout } from 'node:timers';
import type { Clock, Timer } from '@quorate/base';

/** The longest delay of a Node.js timer (24.8 days). Node.js runs a timer with a longer delay after 1 ms. */
const delayMsMax = 2 ** 31 - 1;

const { now } = Date;

/**
 * Uses the clock and the event loop of the machine. It avoids the global functions, which the fake timers of a test
 * replace.
 */
export class NodeClock implements Clock {
  nowMs(): number {
    return performance.now();
  }

  wallMs(): number {
    return now();
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    let handle: NodeJS.Timeout;
    const wait = (remainingMs: number): void => {
      handle =
        remainingMs > delayMsMax
          ? setTimeout(() => wait(remainingMs - delayMsMax), delayMsMax)
          : setTimeout(callback, remainingMs);
    };
    wait(delayMs);
    return { cancel: () => clearTimeout(handle) };
  }

  defer(callback: () => void): void {
    setImmediate(callback);
  }
}
