import type { Steps } from '@quorate/base';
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

/** Does the same for each of the steps. */
export function* meteredSteps<Result>(call: Pick<Call, 'meter'>, steps: Steps<Result>): Steps<Result> {
  for (;;) {
    const step = metered(call, () => steps.next());
    if (step.done) return step.value;
    yield;
  }
}
