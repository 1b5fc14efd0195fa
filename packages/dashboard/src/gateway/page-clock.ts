import { type Clock, type NativeTimers, setLongTimer } from '@quorate/base';

const native: NativeTimers<ReturnType<typeof setTimeout>> = {
  set: (callback, delayMs) => setTimeout(callback, delayMs),
  clear: (handle) => clearTimeout(handle),
};

/** Provides the timers of a web page, for delays of any length. */
export const pageClock: Pick<Clock, 'setTimer'> = {
  setTimer: (delayMs, callback) => setLongTimer(native, delayMs, callback),
};
