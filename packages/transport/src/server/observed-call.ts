import type { ByteSource, Refusals } from '@quorate/base';
import { GrpcStatus } from '../grpc/status.ts';
import type { Unprocessed } from '../grpc/unprocessed.ts';
import type { CallBudget } from './call-budget.ts';
import type { Call, StreamCall, UnaryCall } from './calls.ts';

export interface CallEnd {
  readonly code: number;
  readonly message: string;
  /** The size of all response messages. */
  readonly bytes: number;
}

/** Wraps a call and reports its end once. */
abstract class ObservedCall<C extends Call> implements Call {
  protected readonly inner: C;
  private readonly onEnded: (end: CallEnd) => void;
  private isEnded = false;
  private sentBytes = 0;
  private cancelCallback: (() => void) | undefined;

  constructor(inner: C, onEnded: (end: CallEnd) => void) {
    this.inner = inner;
    this.onEnded = onEnded;
    inner.onCancel(() => {
      this.ended(GrpcStatus.cancelled, 'the client went away, or its deadline passed');
      this.cancelCallback?.();
    });
  }

  get path(): string {
    return this.inner.path;
  }

  get metadata(): Call['metadata'] {
    return this.inner.metadata;
  }

  get peer(): Call['peer'] {
    return this.inner.peer;
  }

  get parent(): Call | undefined {
    return this.inner.parent;
  }

  get refusals(): Refusals | undefined {
    return this.inner.refusals;
  }

  get budget(): CallBudget | undefined {
    return this.inner.budget;
  }

  get meter(): Call['meter'] {
    return this.inner.meter;
  }

  get deadlineMs(): number {
    return this.inner.deadlineMs;
  }

  get cancelled(): boolean {
    return this.inner.cancelled;
  }

  onCancel(callback: () => void): void {
    if (this.inner.cancelled) callback();
    else this.cancelCallback = callback;
  }

  fail(code: number, message: string, unprocessed?: Unprocessed): void {
    this.inner.fail(code, message, unprocessed);
    this.ended(code, message);
  }

  protected sent(bytes: number): void {
    this.sentBytes += bytes;
  }

  protected sentAll(chunks: readonly Uint8Array[]): void {
    for (const chunk of chunks) this.sent(chunk.length);
  }

  protected ended(code: number, message: string): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.onEnded({ code, message, bytes: this.sentBytes });
  }
}

export class ObservedUnaryCall extends ObservedCall<UnaryCall> implements UnaryCall {
  onNote: ((facts: object) => void) | undefined;

  note(facts: object): void {
    this.onNote?.(facts);
    this.inner.note?.(facts);
  }

  reply(source: Uint8Array, start: number, end: number): void {
    this.inner.reply(source, start, end);
    this.sent(end - start);
    this.ended(GrpcStatus.ok, '');
  }

  replySource(source: ByteSource): boolean {
    if (this.inner.replySource?.(source) !== true) return false;
    this.sent(source.length);
    this.ended(GrpcStatus.ok, '');
    return true;
  }

  replyChunks(chunks: readonly Uint8Array[], onSent?: () => void): void {
    this.sentAll(chunks);
    this.inner.replyChunks(chunks, onSent);
    this.ended(GrpcStatus.ok, '');
  }
}

export class ObservedStreamCall extends ObservedCall<StreamCall> implements StreamCall {
  private readonly onReceived: (message: Uint8Array) => void;

  /**
   * @param onReceived receives each message before the handler. The message is a view that is valid only during the
   * callback.
   */
  constructor(inner: StreamCall, onReceived: (message: Uint8Array) => void, onEnded: (end: CallEnd) => void) {
    super(inner, onEnded);
    this.onReceived = onReceived;
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.inner.onMessage((message) => {
      this.onReceived(message);
      callback(message);
    });
  }

  onEnd(callback: () => void): void {
    this.inner.onEnd(callback);
  }

  onDrain(callback: () => void): void {
    this.inner.onDrain(callback);
  }

  write(message: Uint8Array): boolean {
    this.sent(message.length);
    return this.inner.write(message);
  }

  writeShared(head: Uint8Array, body: Uint8Array): boolean {
    this.sent(head.length + body.length);
    return this.inner.writeShared(head, body);
  }

  writeChunks(chunks: readonly Uint8Array[], onSent?: () => void): boolean {
    this.sentAll(chunks);
    return this.inner.writeChunks(chunks, onSent);
  }

  writeSource(source: ByteSource): boolean {
    if (this.inner.writeSource?.(source) !== true) return false;
    this.sent(source.length);
    return true;
  }

  sendHeaders(): void {
    this.inner.sendHeaders();
  }

  end(): void {
    this.inner.end();
    this.ended(GrpcStatus.ok, '');
  }

  hasCapacity(): boolean {
    return this.inner.hasCapacity();
  }

  get queuedBytes(): number {
    return this.inner.queuedBytes;
  }

  pause(): void {
    this.inner.pause();
  }

  resume(): void {
    this.inner.resume();
  }
}
