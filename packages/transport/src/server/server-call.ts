import type { ByteSource, Refusals } from '@quorate/base';
import type { Compress } from '../grpc/compression.ts';
import type { DeadlineEntry, DeadlineWheel } from '../grpc/deadline-wheel.ts';
import type { Metadata } from '../grpc/metadata.ts';
import { GrpcStatus } from '../grpc/status.ts';
import type { Unprocessed } from '../grpc/unprocessed.ts';
import type { Peer } from '../http2/byte-stream.ts';
import { Http2Code } from '../http2/constants.ts';
import type { Http2Connection } from '../http2/http2-connection.ts';
import { Http2Stream } from '../http2/http2-stream.ts';
import { sentMessageBytesMax } from '../http2/stream-sender.ts';
import type { ByteCounters } from './byte-counters.ts';
import type { CallBudget } from './call-budget.ts';
import type { CallMeter } from './calls.ts';
import type { ConnectionMemory } from './connection-memory.ts';
import type { EndedCalls } from './ended-calls.ts';
import type { LongMessages } from './long-messages.ts';
import type { RequestHead } from './request-head.ts';
import type { ResponseBudget, WaitingCall } from './response-budget.ts';
import type { ResponseWriter } from './response-writer.ts';
import type { GrpcServerOptions } from './server-options.ts';

/** Describes the part of `ServerConnection` that its calls use. */
export interface CallConnection extends Http2Connection<ServerCall> {
  readonly options: GrpcServerOptions;
  readonly deadlines: DeadlineWheel;
  readonly counters: ByteCounters;
  readonly endedCalls: EndedCalls;
  readonly budget: ResponseBudget;
  readonly memory: ConnectionMemory<ServerCall>;
  readonly responses: ResponseWriter<ServerCall>;
  readonly longMessages: LongMessages<ServerCall>;
}

/** A call of a client: a stream with its headers, its deadline and its cancellation. */
export abstract class ServerCall extends Http2Stream implements DeadlineEntry, CallBudget {
  readonly connection: CallConnection;
  readonly head: RequestHead;
  readonly startedMs: number;
  deadlineMs: number = Number.POSITIVE_INFINITY;
  cancelled = false;
  meter: CallMeter | undefined = undefined;
  /**
   * The response bytes that the handler has created and not passed to the sender. The {@link ResponseBudget} maintains
   * it.
   */
  reservedBytes = 0;
  restBytes: number | undefined = undefined;
  /** It is set while the call waits for the budget. The {@link ResponseBudget} maintains it. */
  waitingForBudget: WaitingCall | null = null;
  wheelNext: DeadlineEntry | null = null;
  wheelPrevious: DeadlineEntry | null = null;
  wheelBucket = -1;
  /** The call has a response or was abandoned. It must not send anything more. */
  protected finished = false;
  protected headersSent = false;
  /** The connection reads a message of this call from its source. */
  protected isSendingSource = false;
  private isSourceRepeatable = false;
  private cancelCallback: (() => void) | null = null;
  /** True if the call has reserved bytes or has waited for the budget. */
  private usesBudget = false;

  constructor(connection: CallConnection, id: number, head: RequestHead, boundsItself: boolean) {
    super(id, connection.settings.initialWindowBytes, boundsItself);
    this.connection = connection;
    this.head = head;
    this.startedMs = connection.lastReadMs;
    this.expectedBytes = head.contentLength;
    if (head.timeoutMs !== Number.POSITIVE_INFINITY) {
      this.deadlineMs = connection.lastReadMs + head.timeoutMs;
      connection.deadlines.add(this);
    }
  }

  get path(): string {
    return this.head.path;
  }

  get metadata(): Metadata {
    return this.head.metadata;
  }

  get peer(): Peer {
    return this.connection.peer;
  }

  /**
   * Compresses the responses if the requests are compressed, like grpc-go. Null if the responses are not compressed.
   */
  get compress(): Compress | null {
    return this.head.gzip ? this.connection.options.gzip : null;
  }

  get refusals(): Refusals | undefined {
    return this.connection.refusals;
  }

  get budget(): CallBudget {
    return this;
  }

  /** Returns true if a part of the response was sent. */
  get hasResponded(): boolean {
    return this.headersSent || this.finished;
  }

  onCancel(callback: () => void): void {
    if (this.cancelled) callback();
    else if (!this.finished) this.cancelCallback = callback;
  }

  whenAvailable(callback: () => void, restBytes?: number): void {
    const { budget } = this.connection;
    this.restBytes = restBytes;
    if (this.finished || budget.isAvailableFor(this)) {
      callback();
      return;
    }
    this.usesBudget = true;
    budget.wait(this, callback);
  }

  reserve(bytes: number): void {
    if (this.finished) return;
    this.usesBudget = true;
    this.connection.budget.reserve(this, bytes);
  }

  fail(code: number, message: string, unprocessed?: Unprocessed): void {
    if (this.finished) return;
    if (code === GrpcStatus.ok) this.finishWith(GrpcStatus.unknown, message);
    else this.finishWith(code, message, unprocessed);
  }

  /**
   * Ends a call that the handler has not ended. It notifies the handler, as for a cancellation by the client, so that
   * the handler releases its resources.
   */
  abandon(code: number, message: string): void {
    if (this.finished) return;
    const callback = this.cancelCallback;
    this.cancelled = true;
    this.finishWith(code, message);
    callback?.();
  }

  /** Returns true if a message is too long to be sent, and ends the call. The handler learns that in a later turn. */
  protected refusesLength(length: number): boolean {
    if (length <= sentMessageBytesMax) return false;
    const callback = this.cancelCallback;
    this.connection.reportRefusal('response-size');
    const text = `grpc: trying to send message larger than max (${length} vs. ${sentMessageBytesMax})`;
    this.cancelled = true;
    this.finishWith(GrpcStatus.resourceExhausted, text);
    if (callback !== null) this.connection.clock.defer(callback);
    return true;
  }

  /** Ends the call with this status, after the queued data. */
  protected finishWith(code: number, message: string, unprocessed?: Unprocessed): void {
    // Within a message, grpc-go ignores the status and reports an internal error. It repeats a refused call instead.
    const isRefused =
      code === GrpcStatus.unavailable &&
      this.isSendingSource &&
      this.isSourceRepeatable &&
      this.metadata.get('user-agent')?.includes('grpc-go/') === true;
    this.settle(code);
    if (isRefused) this.connection.resetStream(this, Http2Code.refusedStream);
    else this.connection.responses.finishCall(this, this.headersSent, code, message, unprocessed);
  }

  /** Marks the call as finished. Every way to end a call runs this once. */
  protected settle(code: number): void {
    this.finished = true;
    this.cancelCallback = null;
    if (this.isSendingSource) this.closeSource();
    if (this.unfinishedBytes > 0) this.connection.receiver.accountUnfinished(this, 0, 0);
    if (this.wheelBucket >= 0) this.connection.deadlines.remove(this);
    if (this.usesBudget) this.connection.budget.release(this);
    this.head.route?.handled(code);
  }

  /**
   * The deadline has passed. The call ends with status 4 or, if that would have to wait for queued data, with
   * RST_STREAM, like in grpc-go.
   */
  onDeadline(): void {
    if (this.finished) return;
    const callback = this.cancelCallback;
    this.cancelled = true;
    if (this.isSendingSource || (this.queue !== null && this.queue.bytes > 0)) {
      this.settle(GrpcStatus.deadlineExceeded);
      this.connection.resetStream(this, Http2Code.cancel);
    } else {
      this.finishWith(GrpcStatus.deadlineExceeded, 'context deadline exceeded');
    }
    callback?.();
  }

  onAborted(_code: number): void {
    if (this.finished) return;
    const callback = this.cancelCallback;
    this.cancelled = true;
    this.settle(GrpcStatus.cancelled);
    callback?.();
  }

  onDrained(): void {
    if (this.isSendingSource) this.connection.longMessages.resume(this);
  }

  protected sendSource(source: ByteSource): void {
    this.isSendingSource = true;
    this.isSourceRepeatable = source.isRepeatable === true;
    this.connection.longMessages.add(this, source);
  }

  onSourceSent(): void {
    this.closeSource();
  }

  private closeSource(): void {
    this.isSendingSource = false;
    this.connection.longMessages.remove(this);
  }
}
