/** Receives the changes of a size. */
export interface ByteAccount {
  add(bytes: number): void;
}

/** Counts the bytes that are queued on streams whose writers respect backpressure. */
export class StreamBytes {
  queued = 0;
}

/** The right of one long message to memory that all connections share. */
export interface Admission {
  /** Returns how many of the missing bytes may arrive now. */
  request(missingBytes: number, isBlocking: boolean): number;
  close(): void;
}

export interface SharedAdmission {
  readonly isTight: boolean;
  open(): Admission;
}
