import { performance } from 'node:perf_hooks';
import { clearTimeout, setImmediate, setTimeout } from 'node:timers';
import { runInNewContext } from 'node:vm';
import { type Clock, type NativeTimers, setLongTimer, type Timer, type Timing } from '@quorate/base';
import { ApproximateTimers } from './approximate-timers.ts';
import { loopTurns } from './loop-turns.ts';
import { timeThreadPool } from './time-io.ts';
import { usesV8 } from './uses-v8.ts';

const timers: NativeTimers<NodeJS.Timeout> = {
  set: (callback, delayMs) => setTimeout(callback, delayMs),
  clear: (handle) => clearTimeout(handle),
};
const unrefTimers: typeof timers = { ...timers, set: (callback, delayMs) => setTimeout(callback, delayMs).unref() };

const lateMsMin = 10;

/** The setup file of a test may have replaced `Date` before this module is loaded. */
const now: () => number = String(Date.now).includes('[native code]') ? Date.now : runInNewContext('Date.now');

/**
 * Uses the clock and the event loop of the machine. It avoids the global functions, which the fake timers of a test
 * replace.
 */
export class NodeClock implements Clock {
  /** It is called before a late timer runs, with the time at which the timer was due. */
  onLateTimer: (dueMs: number) => void = () => {};
  readonly timeIo: Clock['timeIo'] = usesV8 ? timeThreadPool : undefined;
  private readonly approximate = new ApproximateTimers(this);
  private readonly native: typeof timers;

  /** @param options With `unref`, the timers do not keep the process alive. */
  constructor(options: { readonly unref?: boolean } = {}) {
    this.native = options.unref === true ? unrefTimers : timers;
  }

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
    return setLongTimer(this.native, delayMs, run);
  }

  defer(callback: () => void): void {
    loopTurns.resume();
    setImmediate(callback);
  }
}
