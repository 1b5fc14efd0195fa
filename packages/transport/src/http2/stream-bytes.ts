/** Receives the changes of a size. */
export interface ByteAccount {
  add(bytes: number): void;
}

/** Counts the bytes that are queued on streams whose writers respect backpressure. */
export class StreamBytes {
  queued = 0;
}
