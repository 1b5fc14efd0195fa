import { allocate } from '@quorate/api';
import { allocateUnsafe, concatBytes, readUint64BE } from '@quorate/base';
import { badMessage } from './bad-message.ts';

/** Receives a frame, which is `[start, end)` of memory that nobody changes afterwards. */
export type FrameHandler = (bytes: Uint8Array, start: number, end: number) => void;

const lengthSize = 8;
/** The memory for a longer frame grows with the received bytes, since the length may be false. */
const firstBytesMax = 16 * 1024 * 1024;
/** The number of chunks that may stay in the array after they were read. */
const readChunksMax = 1024;

/**
 * Splits chunks of any size into bytes, integers and frames. A frame has a length (u64 big-endian) and as many bytes.
 *
 * The content of frames is kept for a long time, as entries of the log, while the chunks are reused buffers of a
 * socket. Therefore frames are copied. All frames that lie in one chunk are copied together, since an allocation costs
 * more than the copy. A frame that spans several chunks is copied part by part.
 */
export class FrameQueue {
  private readonly frameBytesMax: number;
  private readonly chunks: Uint8Array[] = [];
  /** The index of the first chunk that is not read completely. Earlier chunks are removed together. */
  private head = 0;
  /** The number of bytes that were read from the chunk at `head`. */
  private offset = 0;
  private bytes = 0;
  /**
   * The memory for a frame that has arrived only in part, the length of the frame, and the number of received bytes.
   */
  private partial: Uint8Array | undefined;
  private length = 0;
  private filled = 0;

  constructor(frameBytesMax: number) {
    this.frameBytesMax = frameBytesMax;
  }

  /** Adds a chunk. {@link release} allows the caller to reuse it. */
  push(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    this.chunks.push(chunk);
    this.bytes += chunk.length;
  }

  /** Returns the next byte, or -1 if there is none yet. */
  readByte(): number {
    const chunk = this.chunks[this.head];
    if (chunk === undefined) return -1;
    const byte = chunk[this.offset] as number;
    this.consume(1);
    return byte;
  }

  /**
   * Returns the next integer, or -1 if it is incomplete.
   * @throws BadMessage above the safe integers
   */
  readUint64(): number {
    if (this.bytes < lengthSize) return -1;
    const value = this.peekUint64();
    this.consume(lengthSize);
    return value;
  }

  /**
   * Passes at most `countMax` complete frames to the handler and returns their number.
   * @throws BadMessage for a frame above the limit
   */
  readFrames(countMax: number, handle: FrameHandler): number {
    let count = 0;
    while (count < countMax) {
      const inChunk = this.readFramesOfChunk(countMax - count, handle);
      count += inChunk;
      if (inChunk === 0) {
        if (!this.readSpanningFrame(handle)) break;
        count++;
      }
    }
    return count;
  }

  /** Reads the frames that lie completely in the first chunk. */
  private readFramesOfChunk(countMax: number, handle: FrameHandler): number {
    const chunk = this.chunks[this.head];
    if (chunk === undefined || this.partial !== undefined) return 0;
    let end = this.offset;
    let count = 0;
    while (count < countMax && chunk.length - end >= lengthSize) {
      const next = end + lengthSize + this.checkLength(readUint64BE(chunk, end));
      if (next > chunk.length) break;
      end = next;
      count++;
    }
    if (count === 0) return 0;
    const copy = allocate(end - this.offset);
    copy.set(chunk.subarray(this.offset, end));
    this.consume(copy.length);
    for (let start = 0; start < copy.length;) {
      const next = start + lengthSize + readUint64BE(copy, start);
      handle(copy, start + lengthSize, next);
      start = next;
    }
    return count;
  }

  private readSpanningFrame(handle: FrameHandler): boolean {
    if (this.partial === undefined) {
      if (this.bytes < lengthSize) return false;
      this.length = this.checkLength(this.peekUint64());
      this.partial = allocateUnsafe(Math.min(this.length, firstBytesMax));
      this.filled = 0;
      this.consume(lengthSize);
    }
    while (this.filled < this.length && this.bytes > 0) this.fill(this.partial);
    if (this.filled < this.length) return false;
    const frame = this.partial;
    this.partial = undefined;
    handle(frame, 0, frame.length);
    return true;
  }

  /** Copies a part of the current chunk to the frame. */
  private fill(memory: Uint8Array): void {
    let target = memory;
    if (this.filled === target.length) {
      target = allocateUnsafe(Math.min(this.length, target.length * 2));
      target.set(memory);
      this.partial = target;
    }
    const chunk = this.chunks[this.head] as Uint8Array;
    const part = chunk.subarray(this.offset, this.offset + target.length - this.filled);
    target.set(part, this.filled);
    this.filled += part.length;
    this.consume(part.length);
  }

  /** Copies what remains of the chunks, which is less than an integer, so that the caller can reuse them. */
  release(): void {
    if (this.bytes === 0) return;
    const [first, ...others] = this.chunks.slice(this.head) as [Uint8Array, ...Uint8Array[]];
    this.chunks.splice(0, this.chunks.length, concatBytes([first.subarray(this.offset), ...others]));
    this.head = 0;
    this.offset = 0;
  }

  private checkLength(length: number): number {
    if (!(length <= this.frameBytesMax)) throw badMessage(`frame of more than ${this.frameBytesMax} bytes`);
    return length;
  }

  /** Returns the next integer, which must be complete. */
  private peekUint64(): number {
    let value = 0;
    let at = this.offset;
    let i = this.head;
    for (let read = 0; read < lengthSize; read++, at++) {
      let chunk = this.chunks[i] as Uint8Array;
      while (at >= chunk.length) {
        at -= chunk.length;
        chunk = this.chunks[++i] as Uint8Array;
      }
      value = value * 256 + (chunk[at] as number);
    }
    if (!Number.isSafeInteger(value)) throw badMessage('integer above 2^53');
    return value;
  }

  private consume(count: number): void {
    const { chunks } = this;
    this.bytes -= count;
    this.offset += count;
    while (this.head < chunks.length && this.offset >= (chunks[this.head] as Uint8Array).length) {
      this.offset -= (chunks[this.head] as Uint8Array).length;
      this.head++;
    }
    if (this.head === 1 && chunks.length === 1) {
      chunks.pop();
      this.head = 0;
    } else if (this.head === chunks.length || this.head > readChunksMax) {
      chunks.splice(0, this.head);
      this.head = 0;
    }
  }
}
