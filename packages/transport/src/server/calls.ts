import type { ByteSource, Refusals } from '@quorate/base';
import type { Metadata } from '../grpc/metadata.ts';
import type { Unprocessed } from '../grpc/unprocessed.ts';
import type { Peer } from '../http2/byte-stream.ts';
import type { CallBudget } from './call-budget.ts';

/** The common part of unary and stream calls. */
export interface Call {
  /** `/package.Service/Method`. */
  readonly path: string;
  readonly metadata: Metadata;
  readonly peer: Peer;
  /** The call that makes this one. Only a local call has it, if its caller sets it. */
  readonly parent?: Call | undefined;
  /**
   * The deadline as an absolute time on the clock; `Infinity` without one. When it passes, the call ends with status 4
   * and is cancelled.
   */
  readonly deadlineMs: number;
  /**
   * True if the client does not need the response any more: it has reset the stream or disconnected, or the deadline
   * has passed.
   */
  readonly cancelled: boolean;
  /**
   * Calls `callback` once when the call is cancelled, or at once if it already is, but never after the call has ended.
   */
  onCancel(callback: () => void): void;
  /** The budget of the connection for responses. It is undefined if nothing limits them. */
  readonly budget?: CallBudget | undefined;
  /** It is undefined if the server does not measure the call. */
  readonly meter?: CallMeter | undefined;
  /** A handler reports here that a limit refuses the call. */
  readonly refusals?: Refusals | undefined;
  /**
   * Ends the call with an error. After the end, and after a cancellation, all methods do nothing.
   * @param unprocessed lets a proxy tell the client of a unary call that no server has processed the call
   */
  fail(code: number, message: string, unprocessed?: Unprocessed): void;
}

/**
 * A call with one request and one response. The handler calls `reply`, `replyChunks` or `fail`, in this turn or later.
 */
export interface UnaryCall extends Call {
  /** Responds with a copy of the message `source[start, end)`. */
  reply(source: Uint8Array, start: number, end: number): void;
  /**
   * Responds with a message in chunks that the transport owns from then on. They are not copied, which makes this the
   * method for large responses.
   * @param onSent is called when the memory of the chunks can be used again. It is never called if the call or its
   * connection ends before.
   */
  replyChunks(chunks: readonly Uint8Array[], onSent?: () => void): void;
  /**
   * Responds with a message that the transport reads as fast as the client does, and then closes. If a read throws a
   * `GrpcStatusError`, the call ends with that status.
   * @returns false if the call needs the whole message at once. The source is unused then.
   */
  replySource?(source: ByteSource): boolean;
  /** Tells the observers of the call what the handler has done. Call it before the response. */
  note?(facts: object): void;
}

/**
 * Handles a unary call. `message` is a view of the receive buffer, which is valid ONLY during this synchronous call.
 * The handler must copy what it needs longer.
 */
export type UnaryHandler = (call: UnaryCall, message: Uint8Array) => void;

/** A call with any number of messages in both directions. */
export interface StreamCall extends Call {
  /**
   * Sets the callback for messages. A message is a view that is valid only during the callback. Set this callback (and
   * the others) before the handler returns.
   */
  onMessage(callback: (message: Uint8Array) => void): void;
  /** Calls `callback` when the client has half-closed. */
  onEnd(callback: () => void): void;
  /** Calls `callback` when `write` has returned false and the queue has shrunk to half of the high-water mark. */
  onDrain(callback: () => void): void;
  /** Sends a copy of the message. Returns false if the caller should wait for `onDrain` before the next message. */
  write(message: Uint8Array): boolean;
  /**
   * Does the same for a message in two parts that nobody changes any more, so that many calls can share them. A small
   * part is copied, and a large body is kept until it is sent.
   */
  writeShared(head: Uint8Array, body: Uint8Array): boolean;
  /**
   * Does the same for a message in chunks that the transport owns from then on.
   * @param onSent is called when the memory of these and all earlier chunks can be used again. The handler writes
   * nothing until then. It may never be called if the call or its connection ends before.
   */
  writeChunks(chunks: readonly Uint8Array[], onSent?: () => void): boolean;
  /** Sends a message like {@link UnaryCall.replySource}. The handler writes nothing until the source is closed. */
  writeSource?(source: ByteSource): boolean;
  /** Returns what `write` would return now. If it is false, the callback of `onDrain` runs later. */
  hasCapacity(): boolean;
  /** Sends the response headers now instead of with the first message. */
  sendHeaders(): void;
  /** Ends the call with status 0, after all written messages. */
  end(): void;
  /** The written bytes that still wait for flow control or for a slow reader. */
  readonly queuedBytes: number;
  /** Stops the delivery of messages until `resume`. Flow control then stops the client. */
  pause(): void;
  resume(): void;
}

/** Handles a stream call. It is called when the headers of the call have arrived. */
export type StreamHandler = (call: StreamCall) => void;

/** The values of the `grpc_type` label. */
export type GrpcType = 'unary' | 'client_stream' | 'server_stream' | 'bidi_stream';

/** Measures the load of one call. Unlike a `HandlerWrapper`, it adds no closure and no indirection to the call. */
export interface CallMeter {
  /**
   * The handler of a stream is about to get this message, which is valid only during this call. {@link leave} follows.
   */
  received(message: Uint8Array): void;
  /** Work for the call begins on the event loop. The pairs of `enter` and `leave` may be nested. */
  enter(): void;
  leave(): void;
  /** A response message of this size is queued. */
  sent(bytes: number): void;
  ended(code: number, tookMs: number): void;
}

/**
 * Returns the meter for a call of one method, or undefined if the call is not measured.
 * @param request is the request of a unary call, and is valid only during this call. It is undefined for a stream, and
 * for a unary call that ends before its request has arrived.
 */
export type MeterFactory = (call: Call, request?: Uint8Array) => CallMeter | undefined;

/** Wraps every handler of a server when it is registered. */
export interface HandlerWrapper {
  unary(handler: UnaryHandler): UnaryHandler;
  stream(handler: StreamHandler): StreamHandler;
}
