import type { PeerHost } from './proxy-detector.ts';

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
  request(missingBytes: number): number;
  /** Takes the missing bytes from {@link SharedAdmission.spareBytes}, without a wait. */
  borrow(missingBytes: number): void;
  close(): void;
}

/** The access of one connection to that memory. */
export interface SharedAdmission {
  readonly isTight: boolean;
  /** True if a message of any connection waits. */
  readonly hasWaiting: boolean;
  /** The memory that the messages of a proxy may still borrow. */
  readonly spareBytes: number;
  /** The value of `spareBytes` while the memory is empty. */
  readonly spareBytesMax: number;
  readonly host: PeerHost;
  /** @param isArriving tells whether the message waits for its client, and not for the server */
  open(isArriving: () => boolean): Admission;
  /** Lets the waiting messages of all connections ask again. */
  resumeAll(): void;
  close(): void;
}
