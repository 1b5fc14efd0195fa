import type { Call } from './calls.ts';

/** Runs work that a handler does in a later turn, and adds its time to the call. */
export function metered<Result>({ meter }: Pick<Call, 'meter'>, work: () => Result): Result {
  meter?.enter();
  try {
    return work();
  } finally {
    meter?.leave();
  }
}
