import { ByteQueue, type ByteSource, copyBytes } from '@quorate/base';
import { MessageReader, ReadResult } from '../grpc/message-reader.ts';
import { GrpcStatus } from '../grpc/status.ts';
import type { StreamCall } from './calls.ts';
import { CompressedMessages } from './compressed-messages.ts';
import { decompressMessage, prefixProblem } from './message-problems.ts';
import type { RequestHead } from './request-head.ts';
import type { Route } from './route.ts';
import type { CallConnection } from './server-call.ts';
import { WritableServerCall } from './writable-server-call.ts';

/**
 * After a pause, the buffered data is delivered in parts of this size, one per turn, since it may contain tens of
 * thousands of messages.
 */
const partBytes = 16 * 1024;

/** A call with any number of messages in both directions. */
export class StreamServerCall extends WritableServerCall implements StreamCall {
  private readonly reader: MessageReader;
  private messageCallback: ((message: Uint8Array) => void) | null = null;
  private endCallback: (() => void) | null = null;
  /** The data that has arrived while the reader was paused: at most one stream window. */
  private readonly pending = new ByteQueue();
  /** True if the client has half-closed and the handler is not notified yet. */
  private ended = false;
  private delivering = false;
  /**
   * `readingPaused` is true while the handler has paused the call, and while the delivery of the next part is
   * scheduled.
   */
  private isPausedByReader = false;
  private isPartScheduled = false;
  /** The size of the compressed message that waits for its turn. */
  private waitingBytes = 0;
  /** Compresses the messages for a client that compresses its own. */
  private readonly compressed: CompressedMessages | null = null;
  /** The end of the call waits for messages that are being compressed. */
  private isEnding = false;

  constructor(connection: CallConnection, id: number, head: RequestHead) {
    super(connection, id, head, true);
    this.reader = new MessageReader(connection.limits.messageBytesMax);
    const { compress } = this;
    if (compress !== null) this.compressed = new CompressedMessages(compress, (chunks) => this.sendCompressed(chunks));
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.messageCallback = callback;
  }

  onEnd(callback: () => void): void {
    this.endCallback = callback;
  }

  sendHeaders(): void {
    if (this.finished || this.headersSent) return;
    this.headersSent = true;
    this.connection.responses.sendHeaders(this);
  }

  write(message: Uint8Array): boolean {
    if (this.finished || this.isEnding || this.refusesLength(message.length)) return true;
    this.beforeMessage(message.length);
    if (this.compressed !== null) this.compressed.write([copyBytes(message)]);
    else this.connection.sender.sendMessage(this, message, 0, message.length, false);
    return this.hasCapacity();
  }

  writeShared(head: Uint8Array, body: Uint8Array): boolean {
    if (this.finished || this.isEnding || this.refusesLength(head.length + body.length)) return true;
    this.beforeMessage(head.length + body.length);
    if (this.compressed !== null) this.compressed.write([copyBytes(head), body]);
    else this.connection.sender.sendSharedMessage(this, head, body);
    return this.hasCapacity();
  }

  writeChunks(chunks: readonly Uint8Array[], onSent?: () => void): boolean {
    if (this.finished || this.isEnding) return true;
    let length = 0;
    for (const chunk of chunks) length += chunk.length;
    if (this.refusesLength(length)) return true;
    this.beforeMessage(length);
    if (this.compressed !== null) this.compressed.write(chunks);
    else this.connection.sender.sendOwnedMessage(this, chunks, false, onSent);
    if (onSent !== undefined) this.compressed?.whenSent(onSent);

    return this.hasCapacity();
  }

  writeSource(source: ByteSource): boolean {
    if (this.finished || this.isEnding || this.refusesLength(source.length)) {
      source.close?.();
      return true;
    }
    const { compressed, connection } = this;
    if (
      compressed !== null &&
      !connection.memory.isOverStreamLimit &&
      connection.memory.hasRoomFor(this, source.length)
    ) {
      this.reserve(source.length);
      return false;
    }
    this.beforeMessage(source.length);
    if (compressed === null) this.sendSource(source);
    else compressed.whenSent(() => (this.finished ? source.close?.() : this.sendSource(source)));
    return true;
  }

  private beforeMessage(length: number): void {
    this.sendHeaders();
    (this.head.route as Route).sent.add(1);
    this.connection.counters.sent.add(length);
    this.meter?.sent(length);
  }

  end(): void {
    if (this.finished || this.isEnding) return;
    this.sendHeaders();
    this.finishWith(GrpcStatus.ok, '');
  }

  override get queuedBytes(): number {
    return this.compressed === null ? super.queuedBytes : super.queuedBytes + this.compressed.bytes;
  }

  private sendCompressed(chunks: readonly Uint8Array[]): void {
    if (this.finished) return;
    if (this.reservedBytes > 0) this.reserve(0);
    this.connection.sender.sendOwnedMessage(this, chunks, true);
    this.onDrained();
  }

  protected override finishWith(code: number, message: string): void {
    if (this.compressed === null) {
      super.finishWith(code, message);
      return;
    }
    this.isEnding = true;
    this.compressed.whenSent(() => {
      if (!this.finished) super.finishWith(code, message);
    });
  }

  protected override settle(code: number): void {
    super.settle(code);
    const tookMs = this.connection.clock.nowMs() - this.startedMs;
    this.head.route?.observe?.(tookMs, code);
    this.meter?.ended(code, tookMs);
  }

  pause(): void {
    this.isPausedByReader = true;
    this.readingPaused = true;
  }

  resume(): void {
    if (!this.isPausedByReader) return;
    this.isPausedByReader = false;
    if (this.isPartScheduled) return;
    this.readingPaused = false;
    // During a delivery, the loop that has called the handler continues by itself.
    if (!this.delivering) this.deliverPart();
  }

  /** Delivers a part of the buffered data, and schedules the next one for the next turn. */
  private deliverPart(): void {
    const { pending, connection } = this;
    const waiting = pending.peek();
    pending.drop(this.deliverMessages(waiting, 0, Math.min(waiting.length, partBytes)));
    if (pending.length > 0 && !this.readingPaused && !this.finished) {
      connection.clock.defer(this.pauseForPart());
    }
    this.afterDelivery();
    if (!this.readingPaused && !this.finished) connection.receiver.creditStream(this);
  }

  /** Stops the delivery. Returns the function that continues it with the next part. */
  private pauseForPart(): () => void {
    this.readingPaused = true;
    this.isPartScheduled = true;
    return () => {
      this.isPartScheduled = false;
      if (this.isPausedByReader || this.finished) return;
      this.readingPaused = false;
      this.deliverPart();
    };
  }

  onBody(source: Uint8Array, start: number, end: number, ended: boolean): void {
    if (ended) this.ended = true;
    if (this.finished) return;
    // The buffered data is delivered first. Reading is paused as long as there is any.
    this.pending.append(source, this.readingPaused ? start : this.deliverMessages(source, start, end), end);
    this.afterDelivery();
  }

  /**
   * Delivers the messages in `source[start, end)` until the reader is paused. Returns the position after the processed
   * bytes.
   */
  private deliverMessages(source: Uint8Array, start: number, end: number): number {
    const reader = this.reader;
    let position = start;
    this.delivering = true;
    while (position < end && !this.readingPaused) {
      const result = reader.read(source, position, end);
      position = reader.position;
      if (result === ReadResult.needMore) break;
      if (result === ReadResult.message) {
        const { slices } = this.connection;
        if (!reader.compressed) this.deliver(reader.message, false);
        else if (slices.hasTime('request')) slices.runSoon(() => this.deliver(reader.message, true), 'request');
        else this.deliverInTurn(copyBytes(reader.message));
        // An open stream must not keep its last message.
        reader.release();
      } else {
        const problem = prefixProblem(result, reader.length, this.connection.limits.messageBytesMax);
        if (result === ReadResult.tooLarge) this.connection.reportRefusal('request-size');
        this.abandon(problem.code, problem.message);
      }
      // The call has ended and does not need the rest.
      if (this.finished) position = end;
    }
    this.delivering = false;
    return position;
  }

  private afterDelivery(): void {
    if (this.finished) return;
    const { reader, pending } = this;
    this.connection.receiver.accountUnfinished(
      this,
      reader.bufferedBytes + pending.length + this.waitingBytes,
      reader.missingBytes,
    );
    if (this.ended && !this.readingPaused) this.deliverEnd();
  }

  private deliverInTurn(compressed: Uint8Array): void {
    const deliverRest = this.pauseForPart();
    this.waitingBytes = compressed.length;
    const deliver = () => {
      this.waitingBytes = 0;
      if (!this.finished) this.deliver(compressed, true);
      deliverRest();
    };
    this.connection.slices.defer(deliver, 'request', { owner: this.connection });
  }

  private deliver(received: Uint8Array, isCompressed: boolean): void {
    let message = received;
    if (isCompressed) {
      const result = decompressMessage(this.connection, this.head.gzip, message);
      if (!ArrayBuffer.isView(result)) {
        if (result.code === GrpcStatus.resourceExhausted) this.connection.reportRefusal('request-size');
        this.abandon(result.code, result.message);
        return;
      }
      message = result;
    }
    (this.head.route as Route).received.add(1);
    this.connection.counters.received.add(message.length);
    this.meter?.received(message);
    this.messageCallback?.(message);
    this.meter?.leave();
  }

  private deliverEnd(): void {
    this.ended = false;
    if (!this.reader.isIdle) {
      this.abandon(GrpcStatus.internal, 'unexpected EOF');
      return;
    }
    // etcd's metrics also count the receive that returns the end.
    (this.head.route as Route).received.add(1);
    this.endCallback?.();
  }
}
