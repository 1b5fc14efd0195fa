import { type ByteSource, concatBytes, copyBytes } from '@quorate/base';
import type { ClientStream, StreamStatus } from '../client/stream-client-call.ts';
import { emptyMetadata, type Metadata } from '../grpc/metadata.ts';
import { GrpcStatus } from '../grpc/status.ts';
import type { StreamCall, StreamHandler } from '../server/calls.ts';
import type { Route } from '../server/route.ts';
import { LocalCall, type LocalCallContext } from './local-call.ts';
import { MessagePipe, type PipedMessage, SharedMessage } from './message-pipe.ts';

/** The caller's end of a stream within the process. */
export interface LocalStream extends Omit<ClientStream, 'onHeaders'> {
  /** Makes `callback` receive the messages that have a long shared body, instead of the callback of `onMessage`. */
  onShared?(callback: (message: SharedMessage) => void): void;
  /** Does the same for the messages that the handler has not read yet. The caller must close each source. */
  onSource?(callback: (source: ByteSource) => void): void;
}

/** A shorter shared body is copied at once. */
const sharedBytesMin = 16 * 1024;

/** A stream call from within the process, as its handler gets it. */
export class LocalStreamCall extends LocalCall implements StreamCall {
  /** The caller's end. */
  readonly caller: LocalStream;
  private readonly requests: MessagePipe;
  private readonly responses: MessagePipe;
  private messageCallback: ((message: Uint8Array) => void) | null = null;
  private endCallback: (() => void) | null = null;
  private status: StreamStatus = { code: GrpcStatus.ok, message: '', trailers: emptyMetadata };

  constructor(host: LocalCallContext, route: Route, metadata: Metadata, deadlineMs: number) {
    super(host, route, metadata, deadlineMs);
    const { streamHighWaterBytes } = host.options;
    this.requests = new MessagePipe(host.clock, streamHighWaterBytes);
    this.responses = new MessagePipe(host.clock, streamHighWaterBytes);
    this.requests.onMessage = (message) => this.deliver(message);
    this.requests.onEnd = () => this.deliverEnd();
    this.caller = callerOf(this, this.requests, this.responses, () => this.status);
  }

  /** Passes the call to the handler. */
  open(): void {
    if (!this.isExpired()) (this.route.stream as StreamHandler)(this);
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.messageCallback = callback;
  }

  onEnd(callback: () => void): void {
    this.endCallback = callback;
  }

  onDrain(callback: () => void): void {
    this.responses.onDrain = callback;
  }

  get queuedBytes(): number {
    return this.responses.queuedBytes;
  }

  hasCapacity(): boolean {
    return this.finished || this.responses.hasCapacity();
  }

  /** A local caller does not get headers. */
  sendHeaders(): void {}

  write(message: Uint8Array): boolean {
    return this.send(copyBytes(message));
  }

  writeShared(head: Uint8Array, body: Uint8Array): boolean {
    return this.send(
      body.length < sharedBytesMin ? concatBytes([head, body]) : new SharedMessage(copyBytes(head), body),
    );
  }

  writeChunks(chunks: readonly Uint8Array[], onSent?: () => void): boolean {
    const canWrite = this.send(concatBytes(chunks));
    onSent?.();
    return canWrite;
  }

  writeSource(source: ByteSource): boolean {
    if (this.finished || this.responses.onSource === null) return false;
    this.send(this.passOn(source));
    return true;
  }

  private send(message: PipedMessage): boolean {
    if (this.finished) return true;
    this.route.sent.add(1);
    this.context.counters.sent.add(message.length);
    this.meter?.sent(message.length);
    return this.responses.write(message);
  }

  end(): void {
    if (this.finished) return;
    this.settle(GrpcStatus.ok);
    this.responses.end();
  }

  pause(): void {
    this.requests.pause();
  }

  resume(): void {
    this.requests.resume();
  }

  override onDeadline(): void {
    this.discardAndAbandon(GrpcStatus.deadlineExceeded, 'context deadline exceeded');
  }

  /** Ends the call for a caller that does not need the queued messages: the status does not wait for them. */
  discardAndAbandon(code: number, message: string): void {
    this.responses.discard();
    this.abandon(code, message);
  }

  private deliver(message: Uint8Array): void {
    if (this.finished || this.isTooLarge(message)) return;
    this.countReceived(message);
    this.meter?.received(message);
    this.messageCallback?.(message);
    this.meter?.leave();
  }

  private deliverEnd(): void {
    if (this.finished) return;
    // As for remote calls, etcd's metrics also count the receive that returns the end.
    this.route.received.add(1);
    this.endCallback?.();
  }

  protected override settle(code: number): void {
    super.settle(code);
    this.requests.close();
  }

  protected override reportStatus(code: number, message: string): void {
    this.status = { ...this.status, code, message };
    this.responses.end();
  }
}

function callerOf(
  call: LocalStreamCall,
  requests: MessagePipe,
  responses: MessagePipe,
  status: () => StreamStatus,
): LocalStream {
  return {
    onMessage: (callback) => {
      responses.onMessage = callback;
    },
    onShared: (callback) => {
      responses.onShared = callback;
    },
    onSource: (callback) => {
      responses.onSource = callback;
    },
    onEnd: (callback) => {
      responses.onEnd = () => callback(status());
    },
    onDrain: (callback) => {
      requests.onDrain = callback;
    },
    write: (message) => requests.write(copyBytes(message)),
    end: () => requests.end(),
    cancel: () => call.discardAndAbandon(GrpcStatus.cancelled, 'context canceled'),
    pause: () => responses.pause(),
    resume: () => responses.resume(),
  };
}
