import { allocateUnsafe, emptyBytes } from '@quorate/base';
import type { Http2Limits } from './limits.ts';

/**
 * Clients split their header blocks into fragments of 16 KiB. Each 4 KiB of a block allow one more CONTINUATION frame,
 * so these clients never reach the limit.
 */
const bytesPerContinuation = 4096;

/** Joins a header block that arrives in HEADERS and CONTINUATION frames (RFC 9113 section 6.10). */
export class HeaderBlockAssembly {
  /** The stream whose header block is incomplete, or 0. */
  streamId = 0;
  endStream = false;
  malformed = false;
  private block: Uint8Array = emptyBytes;
  private length = 0;
  private continuations = 0;
  private readonly limits: Http2Limits;

  constructor(limits: Http2Limits) {
    this.limits = limits;
  }

  /** Adds the first fragment. Returns false if it exceeds the limit. */
  begin(
    streamId: number,
    endStream: boolean,
    malformed: boolean,
    source: Uint8Array,
    start: number,
    end: number,
  ): boolean {
    this.streamId = streamId;
    this.endStream = endStream;
    this.malformed = malformed;
    this.length = 0;
    this.continuations = -1;
    return this.append(source, start, end);
  }

  /** Adds a further fragment. Returns false if there are too many fragments or bytes. */
  append(source: Uint8Array, start: number, end: number): boolean {
    this.continuations++;
    const size = this.length + end - start;
    if (
      this.continuations > this.limits.continuationsMax + size / bytesPerContinuation ||
      size > this.limits.headerBlockBytesMax
    )
      return false;
    if (size > this.block.length) {
      const larger = allocateUnsafe(Math.max(size, this.block.length * 2));
      larger.set(this.block.subarray(0, this.length));
      this.block = larger;
    }
    this.block.set(source.subarray(start, end), this.length);
    this.length = size;
    return true;
  }

  /** Returns the complete block. Afterwards no block is incomplete. */
  finish(): Uint8Array {
    const whole = this.block.subarray(0, this.length);
    this.streamId = 0;
    this.block = emptyBytes;
    return whole;
  }
}
