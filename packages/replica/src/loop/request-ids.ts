import { assertCount } from '@quorate/base';

/**
 * Generates request ids that are unique in the cluster and across restarts, in etcd's format:
 *
 * ```
 * | 2 bytes: member id | 6 bytes: start time in ms × 256, counted up |
 * ```
 *
 * For speed an id is handled as two 32-bit halves, never as one bigint. `sequence` counts the ids from 0 and is the key
 * of the waiting calls.
 */
export class RequestIds {
  private readonly prefix: number;
  private readonly start: number;
  private next = 0;

  constructor(memberId: bigint, wallMs: number) {
    assertCount(Math.floor(wallMs), 'wall clock');
    this.prefix = Number(memberId & 0xffffn);
    this.start = (Math.floor(wallMs) % 2 ** 40) * 256;
  }

  /** Returns the sequence of a new id. */
  nextSequence(): number {
    return this.next++;
  }

  /** Returns the upper 32 bits of the id. */
  high(sequence: number): number {
    return ((this.prefix << 16) | (Math.floor((this.start + sequence) / 2 ** 32) & 0xffff)) >>> 0;
  }

  /** Returns the lower 32 bits of the id. */
  low(sequence: number): number {
    return (this.start + sequence) % 2 ** 32;
  }

  /** Returns the sequence of an id. Returns -1 for an id of another member, or of this member before its restart. */
  sequenceOf(high: number, low: number): number {
    if (high >>> 16 !== this.prefix) return -1;
    const sequence = (high & 0xffff) * 2 ** 32 + low - this.start;
    return sequence >= 0 && sequence < this.next ? sequence : -1;
  }

  /** Returns the id as 8 bytes in big-endian order. */
  toBytes(sequence: number): Uint8Array {
    const bytes = new Uint8Array(8);
    const view = new DataView(bytes.buffer);
    view.setUint32(0, this.high(sequence));
    view.setUint32(4, this.low(sequence));
    return bytes;
  }

  /** Returns the sequence of an id that {@link toBytes} encoded, or -1. */
  sequenceOfBytes(bytes: Uint8Array): number {
    if (bytes.length !== 8) return -1;
    const view = new DataView(bytes.buffer, bytes.byteOffset, 8);
    return this.sequenceOf(view.getUint32(0), view.getUint32(4));
  }
}
