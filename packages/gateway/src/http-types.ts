import { messageOf } from '@quorate/base';
import type { CallBudget } from '@quorate/transport';
/** The names of response headers have the case of HTTP/1, and HTTP/2 converts them to lower case. Values are latin1. */
export type HeaderList = readonly (readonly [name: string, value: string])[];

/** Request headers, with names in lower case. With HTTP/2 `host` is the value of `:authority`. */
export interface RequestHeaders {
  /** Returns the first value. */
  get(name: string): string | undefined;
  entries(): Iterable<readonly [name: string, value: string]>;
}

/**
 * The body arrives in chunks. A handler must set both callbacks synchronously when it receives the request, or the body
 * is discarded.
 */
export interface RequestBody {
  /** The callback owns the chunk. */
  onData(callback: (chunk: Uint8Array) => void): void;
  onEnd(callback: () => void): void;
  pause(): void;
  resume(): void;
}

/** The request may use any version of HTTP. */
export interface HttpRequest {
  readonly method: string;
  /** The path and the query, unchanged. */
  readonly target: string;
  readonly headers: RequestHeaders;
  readonly body: RequestBody;
  /** It is true if the connection uses TLS. */
  readonly secure: boolean;
  /** It is `host:port`, or the path of a unix socket. */
  readonly remoteAddress: string;
  /** The verified certificate of the client has this common name. It is empty if there is none. */
  readonly commonName: string;
}

/** Sends the response to a request. After its end, or after the client has disconnected, the methods do nothing. */
export interface HttpResponse {
  /** Limits the memory of the request and of its response. It is undefined if nothing limits them. */
  readonly budget: CallBudget | undefined;
  /** Sends a complete response. */
  send(status: number, headers: HeaderList, body: string | Uint8Array): void;
  /** Sends the status and the headers. `write` and `end` send the rest. */
  begin(status: number, headers: HeaderList): void;
  /**
   * Sends the text in any case. After `false` the caller should wait for `onDrain` before it writes more.
   * @param endsLine is false if the next text continues the line
   */
  write(text: string | Uint8Array, endsLine?: boolean): boolean;
  /**
   * It exists if each write would become an HTTP chunk. After the call, the next writes of this size together are one
   * chunk, because some clients parse each chunk alone.
   */
  readonly beginChunk?: ((bytes: number) => void) | undefined;
  end(): void;
  /** Ends a response that has begun, so that the client sees that it is incomplete. */
  abort(): void;
  onDrain(callback: () => void): void;
  /** Calls `callback` when the client disconnects before the end of the response, or at once if it already has. */
  onClose(callback: () => void): void;
}

export type HttpHandler = (request: HttpRequest, response: HttpResponse) => void;

export interface SplitTarget {
  readonly path: string;
  readonly query: string;
}

export function splitTarget(target: string): SplitTarget {
  const split = target.indexOf('?');
  return split < 0 ? { path: target, query: '' } : { path: target.slice(0, split), query: target.slice(split + 1) };
}

/** Sends an error as plain text, like Go's HTTP server. */
export function sendError(response: HttpResponse, status: number, text: string, extra: HeaderList = []): void {
  response.send(
    status,
    [...extra, ['Content-Type', 'text/plain; charset=utf-8'], ['X-Content-Type-Options', 'nosniff']],
    `${text}\n`,
  );
}

/** Rejects all methods but GET. @returns true if it has rejected the request */
export function rejectUnlessGet(request: HttpRequest, response: HttpResponse): boolean {
  if (request.method === 'GET') return false;
  sendError(response, 405, 'Method Not Allowed', [['Allow', 'GET']]);
  return true;
}

/** Sends an error response if the handler fails, which can happen while the member stops. */
export function failOnError(handled: Promise<void>, response: HttpResponse): void {
  handled.catch((error: unknown) => sendError(response, 500, messageOf(error)));
}
