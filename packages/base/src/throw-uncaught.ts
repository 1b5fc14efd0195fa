import type { Clock } from './clock.ts';

/** Throws in a fresh turn of the event loop, where no caller can catch the error. */
export function throwUncaught(clock: Pick<Clock, 'defer'>, error: unknown): void {
  clock.defer(() => {
    throw error;
  });
}
