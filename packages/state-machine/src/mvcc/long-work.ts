import type { Slice } from '@quorate/base';

/** The slices of a piece of long work, and the condition that ends it early. */
export interface LongWork {
  readonly slices: { run<Result>(work: (slice: Slice) => Result): Promise<Result> };
  readonly isCancelled: () => boolean;
}
