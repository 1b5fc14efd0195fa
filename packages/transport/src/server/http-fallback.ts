import type { Metadata } from '../grpc/metadata.ts';
import type { Peer } from '../http2/byte-stream.ts';
import type { CallBudget } from './call-budget.ts';

/** An HTTP/2 request that is not gRPC. Its body arrives in parts, and is dropped if there is no callback for it. */
export interface HttpRequest {
  readonly method: string;
  /** The path with the query. */
  readonly path: string;
  readonly authority: string;
  readonly headers: Metadata;
  readonly peer: Peer;
  /**
   * Sets the callback for the parts of the body, which the callback owns. Set it (and `onEnd`) before the fallback
   * returns.
   */
  onData(callback: (chunk: Uint8Array) => void): void;
  onEnd(callback: () => void): void;
  /** Stops the delivery of the body until `resume`. Flow control then stops the client. */
  pause(): void;
  resume(): void;
}

/** The response to an HTTP request. After its end, and after a cancellation, all methods do nothing. */
export interface HttpResponse {
  /**
   * Sends a whole response and adds `content-length`. The names are lower case. The transport owns the body from then
   * on.
   */
  send(status: number, headers: readonly (readonly [string, string])[], body: Uint8Array): void;
  /** Sends the status and the headers of a response whose length is not known. */
  begin(status: number, headers: readonly (readonly [string, string])[]): void;
  /**
   * Sends a chunk of the body, which the transport owns from then on. Returns false if the caller should wait for
   * `onDrain` before the next chunk.
   */
  write(chunk: Uint8Array): boolean;
  end(): void;
  /** Resets the stream of a response that cannot be completed. */
  fail?(code: number, message: string): void;
  onDrain(callback: () => void): void;
  /** The budget of the connection for responses. It is undefined if nothing limits them. */
  readonly budget?: CallBudget | undefined;
  /** Calls `callback` when the client cancels the request or disconnects, or at once if it already has. */
  onCancel(callback: () => void): void;
}

/** Serves an HTTP request. It is called when the headers of the request have arrived. */
export type HttpFallback = (request: HttpRequest, response: HttpResponse) => void;
