import { allocateUnsafe, type BufferPool, emptyBytes } from '@quorate/base';
import { messagePrefixBytes } from '../http2/stream-sender.ts';

/** The size of the first buffer for a message that arrives in parts. */
const firstBufferBytes = 1024;

/** The buffer has at most this many times the size of the received bytes, since the declared length may be false. */
const bufferGrowth = 8;

/** The results of {@link MessageReader.read}. */
export const ReadResult = {
  /** All input is used, and no message is complete. */
  needMore: 0,
  /** `message` contains a complete message. */
  message: 1,
  /** The declared length, which is in `length`, exceeds the limit. */
  tooLarge: 2,
  /** The first byte is neither 0 nor 1. */
  badFlag: 3,
} as const;

/**
 * Splits the body of a stream into gRPC messages. A message that lies in one chunk is returned as a view; the reader
 * copies all others.
 *
 *     | compressed 8 | length 32 | message ... |
 */
export class MessageReader {
  /** The message that was read: a view of the input, or new memory if `owned` is true. */
  message: Uint8Array = emptyBytes;
  /** True if nothing else uses the memory of `message`. */
  owned = false;
  compressed = false;
  /** The declared length of the current message. */
  length = 0;
  /** The position in the input at which {@link read} has stopped. */
  position = 0;
  /** The rest of the message may have to wait, so the buffer only doubles. */
  savesMemory = false;
  private readonly messageBytesMax: number;
  private readonly buffers: BufferPool | undefined;
  private prefixLength = 0;
  private flag = 0;
  private buffer: Uint8Array = emptyBytes;
  /** The buffer of the last complete message. */
  private messageBuffer: Uint8Array = emptyBytes;
  private filled = 0;

  /**
   * @param buffers provides the memory for messages in parts. The caller then calls {@link release} when it has
   * processed a message.
   */
  constructor(messageBytesMax: number, buffers?: BufferPool) {
    this.messageBytesMax = messageBytesMax;
    this.buffers = buffers;
  }

  /** The number of buffered bytes of the incomplete message. */
  get bufferedBytes(): number {
    return this.filled;
  }

  /** The number of bytes that the incomplete message still needs; 0 while its length is not known. */
  get missingBytes(): number {
    return this.prefixLength === messagePrefixBytes ? this.length - this.filled : 0;
  }

  /** True if no message is incomplete. */
  get isIdle(): boolean {
    return this.prefixLength === 0;
  }

  /**
   * Reads `source[start, end)` up to the end of one message. After a message, the caller calls it again from
   * `position`.
   */
  read(source: Uint8Array, start: number, end: number): number {
    let position = start;
    while (this.prefixLength < messagePrefixBytes) {
      if (position === end) {
        this.position = position;
        return ReadResult.needMore;
      }
      const byte = source[position++] as number;
      if (this.prefixLength === 0) {
        this.flag = byte;
        this.length = 0;
        if (byte > 1) return ReadResult.badFlag;
      } else {
        this.length = this.length * 256 + byte;
      }
      this.prefixLength++;
    }
    if (this.length > this.messageBytesMax) return ReadResult.tooLarge;
    if (this.filled === 0 && end - position >= this.length) {
      this.message = source.subarray(position, position + this.length);
      this.owned = false;
      this.position = position + this.length;
      return this.completeMessage();
    }
    const copied = Math.min(end - position, this.length - this.filled);
    this.append(source, position, position + copied);
    this.position = position + copied;
    if (this.filled < this.length) return ReadResult.needMore;
    this.message = this.filled === this.buffer.length ? this.buffer : this.buffer.subarray(0, this.filled);
    this.owned = true;
    return this.completeMessage();
  }

  private completeMessage(): number {
    this.compressed = this.flag === 1;
    this.prefixLength = 0;
    this.filled = 0;
    this.messageBuffer = this.buffer;
    this.buffer = emptyBytes;
    return ReadResult.message;
  }

  /** Allows other messages to use the memory of the last one. */
  release(): void {
    this.message = emptyBytes;
    this.buffers?.release(this.messageBuffer);
    this.messageBuffer = emptyBytes;
  }

  private append(source: Uint8Array, start: number, end: number): void {
    const size = this.filled + end - start;
    if (size > this.buffer.length) {
      const target = Math.min(
        this.length,
        Math.max(this.savesMemory ? Math.max(size, 2 * this.filled) : size * bufferGrowth, firstBufferBytes),
      );
      const larger = this.buffers?.acquire(target) ?? allocateUnsafe(target);
      larger.set(this.buffer.subarray(0, this.filled));
      this.buffers?.release(this.buffer);
      this.buffer = larger;
    }
    this.buffer.set(source.subarray(start, end), this.filled);
    this.filled = size;
  }
}
