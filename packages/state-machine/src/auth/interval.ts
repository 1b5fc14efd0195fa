export interface Interval {
  readonly start: Uint8Array;
  /** The end is exclusive. It is undefined when the interval has no end. */
  readonly end: Uint8Array | undefined;
}
