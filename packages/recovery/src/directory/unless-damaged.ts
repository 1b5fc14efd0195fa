import { ignoreDamage } from '@quorate/base';

/** Returns the result of `read`, or undefined if it finds damaged files. */
export function unlessDamaged<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    return ignoreDamage(error);
  }
}
