import http from 'node:http';
import https from 'node:https';
import type { Socket } from 'node:net';
import { CodedError, connectionReasonOf } from '@quorate/base';
import { NameResolver } from '@quorate/base/node';
import { printable } from '@quorate/text-formats';
import type { Env } from './aws-profile.ts';
import { type HttpProxy, proxyFor } from './proxy-settings.ts';
import { readSendQueue } from './send-queue.ts';
import { type Progress, startSilenceTimer } from './silence-timer.ts';
import { type StoreError, storeError, targetError, transientError } from './store-error.ts';
import { proxyError, type RoutedOptions, serverNameOf, TlsAgent } from './tls-agent.ts';

/** A page of a listing with 1,000 of the longest keys is far smaller. */
const textBytesMax = 8 * 1024 * 1024;
/** The client closes an idle connection before the server does, so that no request meets a closing one. */
const idleTimeoutMs = 4000;
/** A write reports only its end, so a body is written in slices to show its progress. */
const sliceBytes = 64 * 1024;

export interface HttpRequest {
  readonly origin: URL;
  readonly method: string;
  /** Is sent as it is, with its query. */
  readonly path: string;
  readonly headers: http.OutgoingHttpHeaders;
  readonly body: Uint8Array | undefined;
  /** Limits each silence of the server, not the whole request. */
  readonly timeoutMs: number;
  /**
   * Adds one timeout for this many bytes of the body that the peer has accepted, because a proxy may still be
   * forwarding them.
   */
  readonly bytesPerTimeout?: number;
  /** Ignores the settings for proxies. */
  readonly isDirect?: boolean;
  readonly signal: AbortSignal;
}

/** The caller must either iterate over `body` or call `discard()`. */
export interface HttpResponse {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: AsyncIterable<Uint8Array>;
  discard(): void;
}

/** Holds a request and the state of its transfer. */
interface Exchange {
  readonly request: HttpRequest;
  readonly proxy: HttpProxy | undefined;
  tcp: Socket | undefined;
  /** Counts the bytes of the body that the kernel has accepted. */
  writtenBytes: number;
}

/** Sends requests over persistent connections. `fetch()` would copy the bodies and need much more memory. */
export class HttpClient {
  private readonly resolver = new NameResolver();
  private readonly plain = new http.Agent({ keepAlive: true, timeout: idleTimeoutMs, lookup: this.resolver.lookup });
  private readonly secure: TlsAgent;
  private readonly env: Env;

  constructor(options: { readonly ca: string | undefined; readonly env: Env }) {
    this.secure = new TlsAgent({
      keepAlive: true,
      timeout: idleTimeoutMs,
      ca: options.ca,
      lookup: this.resolver.lookup,
    });
    this.env = options.env;
  }

  send(request: HttpRequest): Promise<HttpResponse> {
    const { origin, timeoutMs, signal } = request;
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const proxy = request.isDirect === true ? undefined : proxyFor(origin, this.env);
      const exchange: Exchange = { request, proxy, tcp: undefined, writtenBytes: 0 };
      const connecting = new AbortController();
      const outgoing = this.createRequest(exchange, connecting.signal);
      const stopTimer = startSilenceTimer(
        timeoutMs,
        () => measureRequest(exchange),
        (silentMs) => fail(timeoutError(exchange, silentMs)),
      );
      const onAbort = (): void => fail(signal.reason);
      const stopWaiting = (): void => {
        stopTimer();
        signal.removeEventListener('abort', onAbort);
      };
      const fail = (error: unknown): void => {
        stopWaiting();
        reject(networkError(exchange, error));
        connecting.abort();
        outgoing.destroy();
      };
      // A request reports nothing while it waits for its connection, not even an abort.
      signal.addEventListener('abort', onAbort);
      outgoing.on('error', fail);
      outgoing.on('socket', (socket) => {
        exchange.tcp = this.secure.tcpSocketOf(socket);
      });
      outgoing.on('response', (incoming) => {
        if (proxy !== undefined && incoming.statusCode === 407) return fail(proxyError(proxy, origin, 407));
        // The socket is also silent while the caller does not read, so the body has a timer of its own.
        stopWaiting();
        const discard = (): void => {
          // A server may respond before it has read the request, whose buffer the caller is going to reuse.
          if (!incoming.readableEnded || !outgoing.writableFinished) outgoing.destroy();
        };
        const body = bodyOf(exchange, incoming, discard);
        resolve({ status: incoming.statusCode ?? 0, headers: incoming.headers, body, discard });
      });
      writeRest(exchange, outgoing);
    });
  }

  close(): void {
    this.plain.destroy();
    this.secure.destroy();
    this.resolver.cancel();
  }

  private createRequest({ request, proxy }: Exchange, connecting: AbortSignal): http.ClientRequest {
    const { origin, method, body, signal } = request;
    // A proxy forwards plain HTTP itself, and many proxies open tunnels only to the port of HTTPS.
    const isForwarded = proxy !== undefined && origin.protocol === 'http:';
    const server = isForwarded ? proxy.url : origin;
    const path = isForwarded ? origin.origin + request.path : request.path;
    const headers = {
      ...request.headers,
      ...(body === undefined ? {} : { 'content-length': body.length }),
      ...(isForwarded ? { ...proxy.headers, host: origin.host } : {}),
    };
    if (server.protocol === 'http:') return http.request(server, { method, path, headers, signal, agent: this.plain });
    const route = { server, proxy: isForwarded ? undefined : proxy, signal: connecting };
    // Node.js would take the name for TLS from the header `Host`.
    const servername = serverNameOf(server);
    const options: RoutedOptions = { method, path, headers, signal, agent: this.secure, route, servername };
    return https.request(server, options);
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

function writeRest(exchange: Exchange, outgoing: http.ClientRequest): void {
  const { body } = exchange.request;
  if (body === undefined) return void outgoing.end();
  const slice = body.subarray(exchange.writtenBytes, exchange.writtenBytes + sliceBytes);
  const isLast = exchange.writtenBytes + slice.length === body.length;
  const onWritten = (error?: Error | null): void => {
    if (error || outgoing.destroyed) return;
    exchange.writtenBytes += slice.length;
    if (!isLast) writeRest(exchange, outgoing);
  };
  if (isLast) outgoing.end(slice, onWritten);
  else outgoing.write(slice, onWritten);
}

async function measureRequest(exchange: Exchange): Promise<Progress> {
  const { request, tcp } = exchange;
  const queue = tcp === undefined || request.body === undefined ? undefined : await readSendQueue(tcp);
  const sentBytes = exchange.writtenBytes - (queue?.bytes ?? 0);
  // A peer that is away gets no extra time, however much it has accepted before.
  const bufferedBytes = queue?.isPeerAway === true ? 0 : Math.max(sentBytes, 0);
  return {
    bytes: sentBytes + (tcp?.bytesRead ?? 0),
    extraMs: (request.timeoutMs * bufferedBytes) / (request.bytesPerTimeout ?? Infinity),
  };
}

/** Node's parser fails a body that ends before its announced length or its last chunk. */
async function* bodyOf(exchange: Exchange, incoming: http.IncomingMessage, discard: () => void) {
  const { request, tcp } = exchange;
  const chunks: AsyncIterator<Uint8Array> = incoming[Symbol.asyncIterator]();
  const measure = async (): Promise<Progress> => ({ bytes: tcp?.bytesRead ?? 0, extraMs: 0 });
  const onTimeout = (silentMs: number): void => void incoming.destroy(timeoutError(exchange, silentMs));
  try {
    for (;;) {
      request.signal.throwIfAborted();
      const stopTimer = startSilenceTimer(request.timeoutMs, measure, onTimeout);
      const next = await chunks.next().finally(stopTimer);
      if (next.done === true) return;
      yield next.value;
    }
  } catch (error) {
    throw networkError(exchange, error);
  } finally {
    discard();
  }
}

function peerOf({ request, proxy }: Exchange): string {
  return request.origin.origin + (proxy === undefined ? '' : ` through the proxy ${proxy.url.origin}`);
}

function timeoutError(exchange: Exchange, silentMs: number): StoreError {
  const message = `${peerOf(exchange)} has not responded for ${silentMs / 1000} s`;
  return transientError(message, { isTimeout: true });
}

function networkError(exchange: Exchange, error: unknown): unknown {
  const { signal } = exchange.request;
  const peer = peerOf(exchange);
  if (signal.aborted) return signal.reason;
  if (error instanceof CodedError) return error;
  const { code = '', message } = error as NodeJS.ErrnoException;
  // The error for a host with several addresses has a code but no message.
  const cause = printable(message.includes(code) ? message : `${message} (${code})`).trim();
  if (/CERT|UNABLE_TO_VERIFY/.test(code)) {
    return targetError(`the certificate of ${peer} is rejected: ${cause}; AWS_CA_BUNDLE names the trusted CAs`);
  }
  if (connectionReasonOf(error as Error) === 'tls/plain') {
    return targetError(`${peer} does not use TLS: its URL must start with http://`);
  }
  return transientError(`the connection to ${peer} failed: ${cause}`);
}
