const idsMax = 128;

/**
 * The streams that were closed last. They distinguish late frames from protocol errors: after our RST_STREAM, frames of
 * the peer may still arrive and are ignored (RFC 9113 section 5.1, closed).
 */
export class RecentIds {
  /** An entry is `id * 2`, plus 1 if we have reset the stream. Ids have 31 bits, so the entries are floats. */
  private readonly ring = new Float64Array(idsMax);
  private next = 0;

  add(streamId: number, resetByUs: boolean): void {
    this.ring[this.next] = streamId * 2 + (resetByUs ? 1 : 0);
    this.next = (this.next + 1) & (idsMax - 1);
  }

  wasReset(streamId: number): boolean {
    return this.ring.includes(streamId * 2 + 1);
  }

  has(streamId: number): boolean {
    return this.ring.includes(streamId * 2) || this.wasReset(streamId);
  }
}
