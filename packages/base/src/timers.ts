import type { Clock, Timer } from './clock.ts';
import { PeriodicTask } from './periodic-task.ts';

/** The longest delay of a native timer (24.8 days). Node.js and browsers run a timer with a longer delay too early. */
const delayMsMax = 2 ** 31 - 1;

/** The timer functions of Node.js or of a browser. */
export interface NativeTimers<Handle> {
  set(callback: () => void, delayMs: number): Handle;
  clear(handle: Handle): void;
}

/** Implements `Clock.setTimer` for a delay of any length. */
export function setLongTimer<Handle>(native: NativeTimers<Handle>, delayMs: number, callback: () => void): Timer {
  let handle: Handle;
  const wait = (remainingMs: number): void => {
    handle =
      remainingMs > delayMsMax
        ? native.set(() => wait(remainingMs - delayMsMax), delayMsMax)
        : native.set(callback, remainingMs);
  };
  wait(delayMs);
  return { cancel: () => native.clear(handle) };
}

/** Runs `action` after each pause, until the timer is cancelled. */
export function repeat(clock: Pick<Clock, 'setTimer'>, pauseMs: number, action: () => void): Timer {
  const task = new PeriodicTask(clock, pauseMs, action);
  task.start();
  return { cancel: () => task.stop() };
}

export interface RefreshableTimer extends Timer {
  /** Starts the delay again, also after the timer has run. A cancelled timer stays cancelled. */
  refresh(): void;
}

export function setRefreshableTimer(clock: Clock, delayMs: number, callback: () => void): RefreshableTimer {
  let timer: Timer | undefined = clock.setTimer(delayMs, callback);
  return {
    refresh() {
      timer?.cancel();
      timer &&= clock.setTimer(delayMs, callback);
    },
    cancel() {
      timer?.cancel();
      timer = undefined;
    },
  };
}
