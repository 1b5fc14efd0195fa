import { shareErrorClass } from './share-error-class.ts';

/** Reports a broken invariant. No code catches it to continue: the process logs one line and stops the member. */
export class InvariantError extends Error {
  override readonly name = 'InvariantError';
}
shareErrorClass(InvariantError, 'InvariantError');

/**
 * Checks an invariant, in tests and in production. Do not use it for input from outside, which needs a typed error.
 * @throws {InvariantError} with `what` as its message.
 */
export function assert(condition: boolean, what: string): asserts condition {
  if (!condition) throw new InvariantError(what);
}

/** Marks a `switch` branch that the types exclude. */
export function unreachable(value: never): never {
  throw new InvariantError(`unreachable: ${String(value)}`);
}

/**
 * Checks a count, index or revision.
 * @throws {InvariantError} unless it is a safe integer, 0 or more.
 */
export function assertCount(value: number, what: string): void {
  if (!Number.isSafeInteger(value) || value < 0) throw new InvariantError(`${what} is not a count: ${value}`);
}
