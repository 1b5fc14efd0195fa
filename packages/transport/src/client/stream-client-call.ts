import { copyBytes, Fifo } from '@quorate/base';
import { emptyMetadata, type Metadata } from '../grpc/metadata.ts';
import { GrpcStatus } from '../grpc/status.ts';
import { type CallConnection, ClientCall } from './client-call.ts';

/** The status with which a stream has ended. */
export interface StreamStatus {
  readonly code: number;
  readonly message: string;
  readonly trailers: Metadata;
}

/** A call with any number of messages in both directions. */
export interface ClientStream {
  onHeaders(callback: (metadata: Metadata) => void): void;
  /** Sets the callback for messages. A message is a view that is valid only during the callback. */
  onMessage(callback: (message: Uint8Array) => void): void;
  /** Sets the callback for the end of the stream. It runs once, for every kind of end. */
  onEnd(callback: (status: StreamStatus) => void): void;
  onDrain(callback: () => void): void;
  /** Sends a copy of the message. Returns false if the caller should wait for `onDrain` before the next message. */
  write(message: Uint8Array): boolean;
  /** Half-closes the stream: the client sends no more messages. */
  end(): void;
  /** Cancels the call. `onEnd` gets status 1. */
  cancel(): void;
  /** Stops the delivery of messages until `resume`. Flow control then stops the server. */
  pause(): void;
  resume(): void;
}

export class StreamClientCall extends ClientCall implements ClientStream {
  /** Messages that were written before the stream was open. */
  private unsentMessages: Uint8Array[] = [];
  private ending = false;
  private needsDrain = false;
  /** Messages that arrived while the stream was paused. */
  private readonly undelivered = new Fifo<Uint8Array>();
  private undeliveredStatus: StreamStatus | null = null;
  private delivering = false;
  private headersCallback: ((metadata: Metadata) => void) | null = null;
  private messageCallback: ((message: Uint8Array) => void) | null = null;
  private endCallback: ((status: StreamStatus) => void) | null = null;
  private drainCallback: (() => void) | null = null;

  onHeaders(argument: ((metadata: Metadata) => void) | Metadata): void {
    if (typeof argument === 'function') this.headersCallback = argument;
    else this.headersCallback?.(argument);
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.messageCallback = callback;
  }

  onEnd(callback: (status: StreamStatus) => void): void {
    this.endCallback = callback;
  }

  onDrain(callback: () => void): void {
    this.drainCallback = callback;
  }

  onOpened(connection: CallConnection): void {
    const early = this.unsentMessages;
    this.unsentMessages = [];
    for (const message of early) connection.sender.sendMessage(this, message, 0, message.length, false);
    if (this.ending) connection.sender.endStream(this);
    else if (this.needsDrain) this.onDrained(this.queue?.bytes ?? 0);
  }

  protected isRetryable(): boolean {
    // The call does not keep the messages that it has sent.
    return false;
  }

  write(message: Uint8Array): boolean {
    if (this.finished || this.ending) return true;
    if (this.connection === null) {
      this.unsentMessages.push(copyBytes(message));
      this.needsDrain = true;
      return false;
    }
    this.connection.sender.sendMessage(this, message, 0, message.length, false);
    if ((this.queue?.bytes ?? 0) <= this.connection.options.streamHighWaterBytes) return true;
    this.needsDrain = true;
    return false;
  }

  end(): void {
    if (this.finished || this.ending) return;
    this.ending = true;
    this.connection?.sender.endStream(this);
  }

  cancel(): void {
    if (this.undeliveredStatus === null) this.abandon(GrpcStatus.cancelled, 'context canceled');
    else this.deliverStatus({ code: GrpcStatus.cancelled, message: 'context canceled', trailers: emptyMetadata });
  }

  override abandon(code: number, message: string): void {
    if (this.finished) return;
    // A caller that has cancelled the call, or whose deadline has passed, does not need the messages that are queued.
    if (code === GrpcStatus.cancelled || code === GrpcStatus.deadlineExceeded) this.undelivered.clear();
    super.abandon(code, message);
  }

  override onDrained(bytes: number): void {
    if (!this.needsDrain || this.finished || this.connection === null) return;
    if (bytes * 2 > this.connection.options.streamHighWaterBytes) return;
    this.needsDrain = false;
    this.drainCallback?.();
  }

  pause(): void {
    this.readingPaused = true;
  }

  resume(): void {
    if (!this.readingPaused) return;
    this.readingPaused = false;
    if (this.delivering) return;
    this.delivering = true;
    while (this.undelivered.length > 0 && !this.readingPaused)
      this.messageCallback?.(this.undelivered.shift() as Uint8Array);
    this.delivering = false;
    if (this.readingPaused) return;
    if (this.undeliveredStatus !== null) this.deliverStatus(this.undeliveredStatus);
    else if (!this.finished) this.connection?.receiver.creditStream(this);
  }

  protected onMessageBytes(message: Uint8Array, owned: boolean): void {
    if (this.readingPaused || this.undelivered.length > 0) {
      // These are at most one stream window, since the client sends no WINDOW_UPDATE meanwhile.
      this.undelivered.push(owned ? message : copyBytes(message));
      return;
    }
    this.messageCallback?.(message);
  }

  protected onStatus(code: number, message: string, trailers: Metadata): void {
    const status = { code, message, trailers };
    if (this.undelivered.length > 0) this.undeliveredStatus = status;
    else this.deliverStatus(status);
  }

  private deliverStatus(status: StreamStatus): void {
    this.undelivered.clear();
    this.undeliveredStatus = null;
    this.endCallback?.(status);
  }
}
