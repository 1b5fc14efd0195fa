import { ByteQueue, copyBytes } from '@quorate/base';
import { Http2Code } from '../http2/constants.ts';
import type { HttpRequest, HttpResponse } from './http-fallback.ts';
import type { RequestHead } from './request-head.ts';
import type { CallConnection } from './server-call.ts';
import { WritableServerCall } from './writable-server-call.ts';

/** A request that is not gRPC, and its response. */
export class HttpServerCall extends WritableServerCall implements HttpRequest, HttpResponse {
  private dataCallback: ((chunk: Uint8Array) => void) | null = null;
  private endCallback: (() => void) | null = null;
  /** The data that has arrived while the reader was paused: at most one stream window. */
  private readonly pending = new ByteQueue();
  private ended = false;

  constructor(connection: CallConnection, id: number, head: RequestHead) {
    super(connection, id, head, true);
  }

  get method(): string {
    return this.head.method;
  }

  get authority(): string {
    return this.head.authority;
  }

  get headers() {
    return this.head.metadata;
  }

  onData(callback: (chunk: Uint8Array) => void): void {
    this.dataCallback = callback;
  }

  onEnd(callback: () => void): void {
    this.endCallback = callback;
  }

  pause(): void {
    this.readingPaused = true;
  }

  resume(): void {
    if (!this.readingPaused) return;
    this.readingPaused = false;
    const pending = this.pending.take();
    this.connection.receiver.accountUnfinished(this, 0, 0);
    if (pending.length > 0) this.dataCallback?.(pending);
    if (this.readingPaused || this.finished) return;
    if (this.ended) this.deliverEnd();
    else this.connection.receiver.creditStream(this);
  }

  onBody(source: Uint8Array, start: number, end: number, ended: boolean): void {
    if (ended) this.ended = true;
    if (this.finished) return;
    if (this.readingPaused) {
      this.pending.append(source, start, end);
      this.connection.receiver.accountUnfinished(this, this.pending.length, 0);
      return;
    }
    if (end > start) this.dataCallback?.(copyBytes(source, start, end));
    if (ended && !this.readingPaused) this.deliverEnd();
  }

  private deliverEnd(): void {
    const callback = this.endCallback;
    this.endCallback = null;
    callback?.();
  }

  send(status: number, headers: readonly (readonly [string, string])[], body: Uint8Array): void {
    if (this.finished || this.headersSent) return;
    this.headersSent = true;
    this.settle(0);
    const length = ['content-length', String(body.length)] as const;
    this.connection.responses.sendHttpResponse(
      this,
      status,
      [...headers, length],
      this.method === 'HEAD' ? null : body,
    );
  }

  begin(status: number, headers: readonly (readonly [string, string])[]): void {
    if (this.finished || this.headersSent) return;
    this.headersSent = true;
    this.connection.responses.sendHttpHeaders(this, status, headers, false);
  }

  write(chunk: Uint8Array): boolean {
    if (this.finished || this.method === 'HEAD') return true;
    this.connection.sender.sendBody(this, chunk);
    return this.hasCapacity();
  }

  end(): void {
    if (this.finished) return;
    this.settle(0);
    this.connection.sender.endStream(this);
  }

  override fail(_code: number, _message: string): void {
    if (this.finished) return;
    this.connection.resetStream(this, Http2Code.internalError);
    this.onAborted(Http2Code.internalError);
  }
}
