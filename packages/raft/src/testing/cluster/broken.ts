import { InvariantError } from '../../assert.ts';

/**
 * Throws an invariant error. Checks that run very often use it instead of `assert`, whose text would be created for
 * every call.
 */
export function broken(text: string): never {
  throw new InvariantError(text);
}
