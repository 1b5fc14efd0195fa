/**
 * A source of uniformly distributed 32-bit unsigned integers, as a function or an object. The nodes of a cluster must
 * not get the same numbers, because their elections would collide. `Math.random` times 2 ** 32 is sufficient.
 */
export type RandomSource =
  | {
      /** Returns a uniformly distributed integer in [0, 2 ** 32). */
      nextUint32(): number;
    }
  | (() => number);

/** Returns a uniformly distributed integer in [0, bound). */
export function drawBelow(random: RandomSource, bound: number): number {
  const drawn = typeof random === 'function' ? random() : random.nextUint32();
  return Math.floor(((drawn >>> 0) / 0x1_0000_0000) * bound);
}
