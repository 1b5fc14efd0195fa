import { allocateUnsafe, Fifo } from '@quorate/base';
import { defaultWindowBytes, FrameFlag, FrameType, frameHeaderBytes, windowBytesMax } from './constants.ts';
import { writeFrameHeader } from './frame-writer.ts';
import type { Http2Stream } from './http2-stream.ts';
import { copyBytesMax, copyInto, slabBytes } from './output.ts';
import { QueueEnd, SendQueue } from './send-queue.ts';
import type { ByteAccount, StreamBytes } from './stream-bytes.ts';
import type { StreamConnection } from './stream-connection.ts';

/** The length of the prefix of a gRPC message, which consists of the compressed flag and the length. */
export const messagePrefixBytes = 5;

/** A longer message is not sent. This is the limit of grpc-go; the prefix could hold twice as much. */
export const sentMessageBytesMax = 2 ** 31 - 1;

/** The number of bytes that a stream sends before the next stream gets its turn. */
const turnBytesMax = 64 * 1024;

/** Messages up to this size are copied directly into the slab. */
const directBytesMax = slabBytes / 2;

/** Writes the prefix of an uncompressed gRPC message and returns the position after it. */
export function writeMessagePrefix(target: Uint8Array, position: number, length: number): number {
  target[position] = 0;
  target[position + 1] = length >>> 24;
  target[position + 2] = length >>> 16;
  target[position + 3] = length >>> 8;
  target[position + 4] = length;
  return position + messagePrefixBytes;
}

/** Copies the first part of a message of `length` bytes, and puts the prefix in front of it. */
function startOfMessage(length: number, source: Uint8Array, start: number, end: number): Uint8Array {
  const bytes = allocateUnsafe(messagePrefixBytes + end - start);
  copyInto(bytes, writeMessagePrefix(bytes, 0, length), source, start, end);
  return bytes;
}

/** Sends DATA within the peer's flow-control windows, and queues the rest (RFC 9113 section 5.2). */
export class StreamSender<S extends Http2Stream> {
  /** The number of bytes that the peer still allows on the whole connection. */
  window: number = defaultWindowBytes;
  /** The queued bytes of all streams whose writers do not respect backpressure. */
  queuedBytes = 0;
  /** Follows {@link queuedBytes}. */
  account: ByteAccount | undefined = undefined;
  /** The time on the clock at which some of these bytes were last sent, or the first of them was queued. */
  progressMs = 0;
  /** The queued bytes of all other streams. */
  streamBytes = 0;
  private readonly connection: StreamConnection<S>;
  /** The queued bytes of all connections together. */
  private readonly allStreamBytes: StreamBytes;
  /**
   * Streams that have queued data and a window of their own, and wait for the connection's window or for the output.
   * They take turns.
   */
  private readonly waiting = new Fifo<S>();

  constructor(connection: StreamConnection<S>, allStreamBytes: StreamBytes) {
    this.connection = connection;
    this.allStreamBytes = allStreamBytes;
  }

  /** Returns true if a message of `length` bytes can be sent now, as one frame. */
  fits(stream: S, length: number): boolean {
    const payload = length + messagePrefixBytes;
    return (
      payload <= directBytesMax && payload <= this.connection.settings.frameBytesMax && this.allows(stream, payload)
    );
  }

  /** Returns true if both windows allow these bytes, and no queued data comes first. */
  private allows(stream: S, bytes: number): boolean {
    return bytes <= this.window && bytes <= stream.sendWindow && (stream.queue === null || stream.queue.bytes === 0);
  }

  /** Sends or queues a copy of one message. If `last` is true, the message ends the stream with END_STREAM. */
  sendMessage(stream: S, source: Uint8Array, start: number, end: number, last: boolean): void {
    const length = end - start;
    if (this.fits(stream, length) && !this.isOutputFull()) {
      const { output } = this.connection;
      const position = this.startMessage(stream, length, length, last ? FrameFlag.endStream : 0);
      output.position = copyInto(output.slab, position, source, start, end);
      if (last) this.localEnd(stream);
      return;
    }
    if (!last && length <= turnBytesMax && this.allows(stream, length + messagePrefixBytes) && !this.isOutputFull()) {
      this.sendCopy(stream, source.subarray(start, end), messagePrefixBytes);
      this.connection.scheduleFlush();
      return;
    }
    this.push(stream, startOfMessage(length, source, start, end));
    if (last && stream.queue !== null) stream.queue.end = QueueEnd.endStream;
    this.sendQueued(stream);
  }

  /**
   * Sends or queues one message of two parts that nobody changes any more. Small parts are copied, and a large body is
   * sent by reference.
   */
  sendSharedMessage(stream: S, head: Uint8Array, body: Uint8Array): void {
    const length = head.length + body.length;
    if (this.fits(stream, length) && !this.isOutputFull()) {
      const { output } = this.connection;
      const isCopied = body.length <= copyBytesMax;
      const position = this.startMessage(stream, length, isCopied ? length : head.length, 0);
      output.position = copyInto(output.slab, position, head, 0, head.length);
      if (isCopied) output.position = copyInto(output.slab, output.position, body, 0, body.length);
      else output.reference(body);
      return;
    }
    this.push(stream, startOfMessage(length, head, 0, head.length));
    this.push(stream, body);
    this.sendQueued(stream);
  }

  /** Sends or queues one message in chunks that the sender owns until it calls `onSent`. */
  sendOwnedMessage(stream: S, chunks: readonly Uint8Array[], isCompressed = false, onSent?: () => void): void {
    let length = 0;
    for (const chunk of chunks) length += chunk.length;
    const prefix = allocateUnsafe(messagePrefixBytes);
    writeMessagePrefix(prefix, 0, length);
    if (isCompressed) prefix[0] = 1;
    this.push(stream, prefix);
    for (const chunk of chunks) this.push(stream, chunk);
    if (onSent !== undefined && stream.queue !== null) stream.queue.onSent = onSent;
    this.sendQueued(stream);
  }

  /**
   * Sends a copy of bytes that both windows allow, on a stream without queued data. The frames fill whole slabs.
   * @param prefixBytes is not 0 if the bytes are a whole message, which then gets its prefix
   */
  sendCopy(stream: S, bytes: Uint8Array, prefixBytes: 0 | typeof messagePrefixBytes = 0): void {
    const { output, settings } = this.connection;
    // The prefix has the positions before 0.
    for (let start = 0 - prefixBytes; start < bytes.length;) {
      const position = output.reserve(frameHeaderBytes + Math.min(bytes.length - start, copyBytesMax));
      const length = Math.min(
        bytes.length - start,
        settings.frameBytesMax,
        output.slab.length - position - frameHeaderBytes,
      );
      let at = writeFrameHeader(output.slab, position, length, FrameType.data, 0, stream.id);
      if (start < 0) at = writeMessagePrefix(output.slab, at, bytes.length);
      output.position = copyInto(output.slab, at, bytes, Math.max(0, start), start + length);
      start += length;
      this.connection.onSent();
    }
    this.window -= prefixBytes + bytes.length;
    stream.sendWindow -= prefixBytes + bytes.length;
  }

  /** Sends or queues bytes without a prefix. The sender owns them from then on. */
  sendBody(stream: S, chunk: Uint8Array): void {
    this.push(stream, chunk);
    this.sendQueued(stream);
  }

  /**
   * Sends or queues the last bytes of such a body, at least one, and ends it with END_STREAM. The sender owns them from
   * then on.
   */
  sendFinalBody(stream: S, chunk: Uint8Array): void {
    this.push(stream, chunk);
    if (stream.queue !== null) stream.queue.end = QueueEnd.endStream;
    this.sendQueued(stream);
  }

  /** Sends END_STREAM, with the last DATA frame if data is queued. */
  endStream(stream: S): void {
    if (stream.localClosed) return;
    if (stream.queue !== null && stream.queue.bytes > 0) {
      stream.queue.end = QueueEnd.endStream;
      return;
    }
    this.sendEmptyEnd(stream);
  }

  /**
   * Queues trailers after the queued data. Returns false if no data is queued; then the caller sends the trailers now.
   */
  queueTrailers(stream: S, code: number, message: string): boolean {
    const queue = stream.queue;
    if (queue === null || queue.bytes === 0) return false;
    queue.end = QueueEnd.trailers;
    queue.trailerCode = code;
    queue.trailerMessage = message;
    return true;
  }

  /** Discards the queued data of a stream. */
  discard(stream: S): void {
    const queue = stream.queue;
    if (queue === null) return;
    this.countQueued(stream, -queue.bytes);
    queue.clear();
    stream.queue = null;
    this.connection.onQueueShrunk();
  }

  /** Processes a WINDOW_UPDATE for the connection. Returns false if the window becomes too large. */
  creditConnection(increment: number): boolean {
    this.window += increment;
    if (this.window > windowBytesMax) return false;
    this.sendWaiting();
    return true;
  }

  /** Processes a WINDOW_UPDATE for a stream. Returns false if the window becomes too large. */
  creditStream(stream: S, increment: number): boolean {
    stream.sendWindow += increment;
    if (stream.sendWindow > windowBytesMax) return false;
    this.sendQueued(stream);
    return true;
  }

  /** Applies a change of the peer's initial window. Returns false if a window becomes too large. */
  adjustWindows(streams: readonly S[], delta: number): boolean {
    for (const stream of streams) {
      stream.sendWindow += delta;
      if (stream.sendWindow > windowBytesMax) return false;
    }
    if (delta > 0) for (const stream of streams) this.sendQueued(stream);
    return true;
  }

  /** Sends data of the waiting streams in turn, as long as the connection's window and the output have capacity. */
  sendWaiting(): void {
    while (this.window > 0 && !this.isOutputFull()) {
      const stream = this.waiting.shift();
      if (stream === undefined) return;
      stream.isWaiting = false;
      this.sendQueued(stream);
    }
  }

  /**
   * Starts the single frame of a message that {@link fits}. Returns the position in the slab for the first `copied`
   * bytes of the message.
   */
  private startMessage(stream: S, length: number, copied: number, flags: number): number {
    const { output } = this.connection;
    const payload = length + messagePrefixBytes;
    const position = output.reserve(frameHeaderBytes + messagePrefixBytes + copied);
    const payloadStart = writeFrameHeader(output.slab, position, payload, FrameType.data, flags, stream.id);
    this.window -= payload;
    stream.sendWindow -= payload;
    this.connection.onSent();
    this.connection.scheduleFlush();
    return writeMessagePrefix(output.slab, payloadStart, length);
  }

  private isOutputFull(): boolean {
    return this.connection.output.bufferedBytes >= this.connection.limits.outputBytesMax;
  }

  private push(stream: S, chunk: Uint8Array): void {
    if (stream.queue === null) stream.queue = new SendQueue();
    if (!stream.hasBackpressure && this.queuedBytes === 0) this.progressMs = this.connection.clock.nowMs();
    stream.queue.push(chunk);
    this.countQueued(stream, chunk.length);
  }

  private countQueued(stream: S, bytes: number): void {
    if (!stream.hasBackpressure) {
      this.queuedBytes += bytes;
      this.account?.add(bytes);
      return;
    }
    this.streamBytes += bytes;
    this.allStreamBytes.queued += bytes;
  }

  private sendQueued(stream: S): void {
    const queue = stream.queue;
    if (!this.connection.isOpen) return;
    if (queue === null || queue.bytes === 0) {
      // The stream may have waited for its window without queued data.
      stream.onDrained(0);
      return;
    }
    let sent = 0;
    while (queue.bytes > 0 && stream.sendWindow > 0) {
      if (this.window <= 0 || sent >= turnBytesMax || this.isOutputFull()) {
        this.addWaiting(stream);
        break;
      }
      sent += this.sendFrame(stream, queue);
    }
    if (sent === 0) return;
    if (!stream.hasBackpressure) this.progressMs = this.connection.clock.nowMs();
    this.connection.scheduleFlush();
    if (queue.bytes === 0) {
      if (queue.end === QueueEnd.trailers) this.connection.sendQueuedTrailers(stream);
      else if (queue.end === QueueEnd.endStream) this.localEnd(stream);
    }
    stream.onDrained(queue.bytes);
    this.connection.onQueueShrunk();
  }

  private sendFrame(stream: S, queue: SendQueue): number {
    const length = Math.min(queue.bytes, stream.sendWindow, this.window, this.connection.settings.frameBytesMax);
    const last = length === queue.bytes && queue.end === QueueEnd.endStream;
    const output = this.connection.output;
    const position = output.reserve(frameHeaderBytes);
    const flags = last ? FrameFlag.endStream : 0;
    output.position = writeFrameHeader(output.slab, position, length, FrameType.data, flags, stream.id);
    queue.moveTo(output, length);
    this.countQueued(stream, -length);
    this.window -= length;
    stream.sendWindow -= length;
    this.connection.onSent();
    return length;
  }

  private sendEmptyEnd(stream: S): void {
    const output = this.connection.output;
    const position = output.reserve(frameHeaderBytes);
    output.position = writeFrameHeader(output.slab, position, 0, FrameType.data, FrameFlag.endStream, stream.id);
    this.connection.scheduleFlush();
    this.localEnd(stream);
  }

  private localEnd(stream: S): void {
    stream.localClosed = true;
    this.connection.onLocalEnd(stream);
  }

  private addWaiting(stream: S): void {
    if (stream.isWaiting) return;
    stream.isWaiting = true;
    this.waiting.push(stream);
  }
}
