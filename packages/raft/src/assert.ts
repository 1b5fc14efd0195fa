import { shareErrorClass } from './share-error-class.ts';

/** Reports a broken invariant. Do not catch this error and continue. The application must stop the node. */
export class InvariantError extends Error {
  /** `InvariantError`. */
  override readonly name = 'InvariantError';
}
shareErrorClass(InvariantError, 'raft.InvariantError');

/**
 * Checks an invariant, in tests and in production. Do not use it for input from outside.
 * @throws {InvariantError} with `what` as its message.
 */
export function assert(condition: boolean, what: string): asserts condition {
  if (!condition) throw new InvariantError(what);
}

/** Marks a `switch` branch that the types exclude. */
export function unreachable(value: never): never {
  throw new InvariantError(`unreachable: ${String(value)}`);
}
