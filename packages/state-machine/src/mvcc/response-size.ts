/** The heap memory of a typed array. */
export const viewBytes = 100;
/** A response has this size of its key-values in memory. It reads the others while it is sent. */
export const inlineBytesMax = 32 * 1024;
/** This is the limit of gRPC. */
const responseBytesMax = 2 ** 31 - 1;

/** Counts the bytes and the memory of a response. */
export class ResponseSize {
  bytes = 0;
  /** The memory of the lists of keys, and of the key-values that were read. */
  heldBytes = 0;
  private readonly heldBytesMax: number;

  constructor(heldBytesMax = Number.POSITIVE_INFINITY) {
    this.heldBytesMax = heldBytesMax;
  }

  /** The response is too large or not needed, so the rest of it is not created. */
  get isDiscarded(): boolean {
    return this.heldBytes > this.heldBytesMax || this.bytes > responseBytesMax;
  }

  /** Further key-values of this size may be in memory. */
  get inlineBytesLeft(): number {
    return inlineBytesMax - this.bytes;
  }
}
