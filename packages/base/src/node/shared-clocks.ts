/// <reference types="node" preserve="true" />
import { NodeClock } from './node-clock.ts';

/** The clock for edge code that gets no clock from its caller. */
export const nodeClock = new NodeClock();

/** The timers of this clock do not keep the process alive. */
export const unrefClock = new NodeClock({ unref: true });

/** Works as `AbortSignal.timeout` does, for a timeout of any length. */
export function timeoutSignal(timeoutMs: number): AbortSignal {
  const controller = new AbortController();
  const reason = () => new DOMException('The operation was aborted due to timeout', 'TimeoutError');
  unrefClock.setTimer(timeoutMs, () => controller.abort(reason()));
  return controller.signal;
}

/** Resolves after `delayMs` milliseconds, or as soon as the signal is aborted. */
export function sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const finish = (): void => {
      timer.cancel();
      signal?.removeEventListener('abort', finish);
      resolve();
    };
    const timer = nodeClock.setTimer(delayMs, finish);
    if (signal?.aborted) finish();
    else signal?.addEventListener('abort', finish);
  });
}
