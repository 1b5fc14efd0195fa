import { allocateUnsafe, emptyBytes } from '@quorate/base';
import { frameHeaderBytes } from './constants.ts';

/** Receives complete frames. */
export interface FrameSink {
  /**
   * Receives the payload `source[start, end)`, which is borrowed. Returns false if the connection has
   * ended and needs no more frames.
   */
  onFrame(type: number, flags: number, streamId: number, source: Uint8Array, start: number, end: number): boolean;
  /** The declared length of a frame exceeds the limit. */
  onOversizedFrame(length: number): void;
}

/**
 * Splits the received bytes into frames (RFC 9113 section 4.1), in place. It copies only a frame that spans two chunks.
 *
 *     | length 24 | type 8 | flags 8 | reserved 1, stream id 31 | payload ... |
 */
export class FrameReader {
  /** The maximum length of a frame's payload. */
  readonly frameBytesMax: number;
  /**
   * The position after the current frame in the current chunk. A sink may advance it past frames that it has processed
   * itself.
   */
  cursor = 0;
  /** The end of the current chunk; 0 while the sink processes a frame from `partialFrame`. */
  chunkEnd = 0;
  private readonly sink: FrameSink;
  private partialFrame: Uint8Array = emptyBytes;
  private partialLength = 0;

  constructor(sink: FrameSink, frameBytesMax: number) {
    this.sink = sink;
    this.frameBytesMax = frameBytesMax;
  }

  push(chunk: Uint8Array, start: number): void {
    let position = start;
    if (this.partialLength > 0) {
      position = this.completePartialFrame(chunk, position);
      if (position < 0) return;
    }
    const end = chunk.length;
    while (end - position >= frameHeaderBytes) {
      const length =
        ((chunk[position] as number) << 16) | ((chunk[position + 1] as number) << 8) | (chunk[position + 2] as number);
      if (length > this.frameBytesMax) {
        this.sink.onOversizedFrame(length);
        return;
      }
      const payload = position + frameHeaderBytes;
      const next = payload + length;
      if (next > end) break;
      this.cursor = next;
      this.chunkEnd = end;
      const streamId =
        (((chunk[position + 5] as number) & 0x7f) << 24) |
        ((chunk[position + 6] as number) << 16) |
        ((chunk[position + 7] as number) << 8) |
        (chunk[position + 8] as number);
      const type = chunk[position + 3] as number;
      if (!this.sink.onFrame(type, chunk[position + 4] as number, streamId, chunk, payload, next)) return;
      position = this.cursor;
    }
    if (position < end) this.save(chunk, position, end);
  }

  private save(chunk: Uint8Array, start: number, end: number): void {
    this.reserve(end - start);
    this.partialFrame.set(chunk.subarray(start, end), this.partialLength);
    this.partialLength += end - start;
  }

  private reserve(more: number): void {
    const size = this.partialLength + more;
    if (size <= this.partialFrame.length) return;
    const larger = allocateUnsafe(
      Math.max(size, Math.min(this.partialFrame.length * 2, frameHeaderBytes + this.frameBytesMax)),
    );
    larger.set(this.partialFrame.subarray(0, this.partialLength));
    this.partialFrame = larger;
  }

  /**
   * Completes the partial frame and passes it to the sink. Returns the position at which the chunk continues, or -1 if
   * the chunk is used up or the connection has ended.
   */
  private completePartialFrame(chunk: Uint8Array, start: number): number {
    let position = start;
    if (this.partialLength < frameHeaderBytes) {
      const copied = Math.min(frameHeaderBytes - this.partialLength, chunk.length - position);
      this.save(chunk, position, position + copied);
      position += copied;
      if (this.partialLength < frameHeaderBytes) return -1;
    }
    const header = this.partialFrame;
    const length = ((header[0] as number) << 16) | ((header[1] as number) << 8) | (header[2] as number);
    if (length > this.frameBytesMax) {
      this.sink.onOversizedFrame(length);
      return -1;
    }
    const whole = frameHeaderBytes + length;
    const copied = Math.min(whole - this.partialLength, chunk.length - position);
    this.save(chunk, position, position + copied);
    position += copied;
    if (this.partialLength < whole) return -1;
    const complete = this.partialFrame;
    this.partialLength = 0;
    this.chunkEnd = 0;
    const streamId =
      (((complete[5] as number) & 0x7f) << 24) |
      ((complete[6] as number) << 16) |
      ((complete[7] as number) << 8) |
      (complete[8] as number);
    const type = complete[3] as number;
    return this.sink.onFrame(type, complete[4] as number, streamId, complete, frameHeaderBytes, whole) ? position : -1;
  }
}
