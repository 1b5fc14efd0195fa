import { crc32c, SeededRandom, utf8ToBytes } from '@quorate/base';

/** The form of the data of a row, and the bystanders of its operation. */
export interface Shape {
  /** The length of the beginning that all keys have in common. */
  readonly keyCommonBytes: number;
  /** The length of a key after the common beginning. It is at least 10. */
  readonly keyOwnBytes: number;
  readonly valueCommonBytes: number;
  /** The length of a value after the common beginning. */
  readonly valueOwnBytes: number;
  /** The number of times that each key was written. */
  readonly versions: number;
  /** The number of watchers of other keys. */
  readonly idleWatchers: number;
  /** The number of leases without keys. */
  readonly idleLeases: number;
}

/** Each row has its own shape, which does not change when other rows are added. */
export function drawShape(seed: number, rowName: string): Shape {
  const random = new SeededRandom(crc32c(seed, utf8ToBytes(rowName)));
  // Each order of magnitude is equally likely.
  const between = (low: number, high: number): number =>
    Math.round(low * (high / low) ** (random.nextUint32() / 2 ** 32));
  return {
    keyCommonBytes: between(4, 120),
    keyOwnBytes: between(10, 60),
    valueCommonBytes: between(1, 500),
    valueOwnBytes: between(8, 2000),
    versions: between(1, 3),
    idleWatchers: between(1, 1000),
    idleLeases: between(1, 300),
  };
}
