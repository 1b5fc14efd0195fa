import http from 'node:http';
import https from 'node:https';
import { CodedError } from '@quorate/base';
import { printable } from '@quorate/infrastructure';
import { type StoreError, storeError, targetError, transientError } from './store-error.ts';

/** A page of a listing with 1,000 of the longest keys is far smaller. */
const textBytesMax = 8 * 1024 * 1024;
/** The client closes an idle connection before the server does, so that no request meets a closing one. */
const idleTimeoutMs = 4000;

export interface HttpRequest {
  readonly origin: URL;
  readonly method: string;
  /** Is sent as it is, with its query. */
  readonly path: string;
  readonly headers: http.OutgoingHttpHeaders;
  readonly body: Uint8Array | undefined;
  /** Limits each silence of the server, not the whole request. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** The caller must either iterate over `body` or call `discard()`. */
export interface HttpResponse {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: AsyncIterable<Uint8Array>;
  discard(): void;
}

/** Sends requests over connections that it keeps open. It does not use `fetch()`, which copies bodies and needs much more memory. */
export class HttpClient {
  private readonly plain = new http.Agent({ keepAlive: true, timeout: idleTimeoutMs });
  private readonly secure: https.Agent;

  constructor(options: { readonly ca: string | undefined }) {
    this.secure = new https.Agent({ keepAlive: true, timeout: idleTimeoutMs, ca: options.ca });
  }

  send(request: HttpRequest): Promise<HttpResponse> {
    const { origin, method, path, headers, timeoutMs, signal } = request;
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const options = { method, path, headers, signal, timeout: timeoutMs };
      const outgoing =
        origin.protocol === 'https:'
          ? https.request(origin, { ...options, agent: this.secure })
          : http.request(origin, { ...options, agent: this.plain });
      const onTimeout = (): void => void outgoing.destroy(timeoutError(request));
      outgoing.on('timeout', onTimeout);
      outgoing.on('error', (error) => reject(networkError(request, error)));
      outgoing.on('response', (incoming) => {
        // The socket is also silent while the caller does not read, so the body has a timer of its own.
        outgoing.off('timeout', onTimeout);
        const discard = (): void => {
          // A server may respond before it has read the request, whose buffer the caller is going to reuse.
          if (!incoming.readableEnded || !outgoing.writableFinished) outgoing.destroy();
        };
        const body = bodyOf(request, incoming, discard);
        resolve({ status: incoming.statusCode ?? 0, headers: incoming.headers, body, discard });
      });
      outgoing.end(request.body);
    });
  }

  close(): void {
    this.plain.destroy();
    this.secure.destroy();
  }
}

export async function readText(response: HttpResponse): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of response.body) {
    bytes += chunk.length;
    if (bytes > textBytesMax) throw storeError(`the response is larger than ${textBytesMax} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

/** Node's parser fails a body that ends before its announced length or its last chunk. */
async function* bodyOf(request: HttpRequest, incoming: http.IncomingMessage, discard: () => void) {
  const chunks: AsyncIterator<Uint8Array> = incoming[Symbol.asyncIterator]();
  try {
    for (;;) {
      request.signal.throwIfAborted();
      const timer = setTimeout(() => incoming.destroy(timeoutError(request)), request.timeoutMs);
      const next = await chunks.next().finally(() => clearTimeout(timer));
      if (next.done === true) return;
      yield next.value;
    }
  } catch (error) {
    throw networkError(request, error);
  } finally {
    discard();
  }
}

function timeoutError({ origin, timeoutMs }: HttpRequest): StoreError {
  return transientError(`${origin.origin} has not responded for ${timeoutMs / 1000} s`);
}

function networkError({ origin, signal }: HttpRequest, error: unknown): unknown {
  if (signal.aborted) return signal.reason;
  if (error instanceof CodedError) return error;
  const { code = '', message } = error as NodeJS.ErrnoException;
  // The error for a host with several addresses has a code but no message.
  const cause = printable(message.includes(code) ? message : `${message} (${code})`).trim();
  if (/CERT|UNABLE_TO_VERIFY/.test(code)) {
    return targetError(
      `the certificate of ${origin.origin} is rejected: ${cause}; AWS_CA_BUNDLE names the trusted CAs`,
    );
  }
  if (/wrong version number|packet length too long/.test(message)) {
    return targetError(`${origin.origin} does not use TLS: its URL must start with http://`);
  }
  return transientError(`the connection to ${origin.origin} failed: ${cause}`);
}
