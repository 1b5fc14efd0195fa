import type { Steps } from '@quorate/base';
import type { Call } from './calls.ts';

/** Measures the load of one call. Unlike a `HandlerWrapper`, it adds no closure and no indirection to the call. */
export interface CallMeter {
  /** The handler is about to get this message, which is valid only during this call. {@link leave} follows. */
  received(message: Uint8Array): void;
  /** Work for the call begins on the event loop. The pairs of `enter` and `leave` may be nested. */
  enter(): void;
  leave(): void;
  /** A response message of this size is queued. */
  sent(bytes: number): void;
  ended(code: number, tookMs: number): void;
}

/** Creates the meter for a call of one method. It returns undefined if the call is not measured. */
export type MeterFactory = (call: Call) => CallMeter | undefined;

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
