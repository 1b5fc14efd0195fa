import { findDamage } from '@quorate/base';

/** Throws the error again, unless it shows damaged files. */
export function ignoreDamage(error: unknown): undefined {
  if (findDamage(error) === undefined) throw error;
  return undefined;
}

/** Returns the result of `read`, or undefined if it finds damaged files. */
export function unlessDamaged<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    return ignoreDamage(error);
  }
}
