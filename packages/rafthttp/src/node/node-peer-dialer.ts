import {
  Agent,
  type ClientRequest,
  request as httpRequest,
  type IncomingMessage,
  type RequestOptions,
} from 'node:http';
import { request as httpsRequest, Agent as SecureAgent } from 'node:https';
import { clearImmediate, setImmediate } from 'node:timers';
import type { TLSSocket } from 'node:tls';
import { concatBytes, emptyBytes } from '@quorate/base';
import { NameResolver } from '@quorate/base/node';
import type { PeerDialer, PeerExchange, PeerRequest, PeerResponse, PeerStreamEvents } from '../peer-http.ts';
import {
  headerOf,
  type PeerConnectOptions,
  type PeerSocketOptions,
  peerTarget,
  prepareSocket,
  secureOptions,
} from './peer-target.ts';
import { RequestPool, responseBytesMax } from './request-pool.ts';
import { openResponseStream } from './response-stream.ts';
import { cancelled, unreachable } from './unreachable.ts';

/** The options of `NodePeerDialer`. */
export type NodePeerDialerOptions = PeerConnectOptions;

/** Connects to other members over sockets. */
export class NodePeerDialer implements PeerDialer {
  private readonly resolver = new NameResolver();
  private readonly options: PeerSocketOptions;
  private readonly pool: RequestPool;
  /** Open a new connection for each upload. */
  private readonly agents: { readonly http: Agent; readonly https: SecureAgent };

  constructor(options: NodePeerDialerOptions) {
    this.options = { ...options, lookup: this.resolver.lookup };
    this.pool = new RequestPool(this.options);
    // A resumed session is not verified again, but the trusted authorities may have changed.
    this.agents = {
      http: new Agent({ keepAlive: false }),
      https: new SecureAgent({ keepAlive: false, maxCachedSessions: 0 }),
    };
  }

  close(): void {
    this.pool.close();
    this.agents.http.destroy();
    this.agents.https.destroy();
    this.resolver.cancel();
  }

  request(request: PeerRequest, fresh = false): PeerExchange {
    return this.pool.request(request, fresh);
  }

  openStream(request: PeerRequest, events: PeerStreamEvents): { cancel(): void } {
    try {
      return openResponseStream(request, events, this.options);
    } catch (error) {
      // An invalid URL or certificate is reported in a later turn, like all other errors.
      const report = setImmediate(() => events.ended(error as Error));
      return { cancel: () => clearImmediate(report) };
    }
  }

  upload(request: PeerRequest, body: AsyncIterable<Uint8Array>): PeerExchange {
    let sent: ClientRequest | undefined;
    const reply = new Promise<PeerResponse>((resolve, reject) => {
      const opened = this.open(request);
      sent = opened;
      let hasResponse = false;
      opened.on('error', (error) => reject(unreachable(error)));
      opened.on('response', (response) => {
        hasResponse = true;
        readResponse(response)
          .finally(() => opened.destroy())
          .then(resolve, reject);
      });
      writeBody(opened, body, () => hasResponse).then(
        () => opened.end(),
        (error: Error) => opened.destroy(error),
      );
    });
    return { reply, cancel: () => sent?.destroy(cancelled()) };
  }

  private open(request: PeerRequest): ClientRequest {
    const { agents } = this;
    const { isSecure, address } = peerTarget(request.url);
    const common: RequestOptions = {
      ...address,
      lookup: this.resolver.lookup,
      method: request.method,
      path: request.path,
      headers: headersOf(request),
    };
    const { tls } = this.options;
    // If the files have changed, only later connections use them. A connection that fails for this reason is retried.
    if (isSecure) void tls?.refresh();
    const sent = isSecure
      ? httpsRequest({ ...common, agent: agents.https, ...secureOptions(tls) })
      : httpRequest({ ...common, agent: agents.http });
    // Go's clients do not send this header either, so that the connection can be used again.
    sent.removeHeader('Connection');
    sent.once('socket', (socket) => {
      if (isSecure) tls?.watchServer(socket as TLSSocket);
      if (socket.connecting)
        prepareSocket(socket, isSecure, this.options.dialTimeoutMs, (error) => sent.destroy(error));
    });
    return sent;
  }
}

function headersOf(request: PeerRequest): Record<string, string> {
  const { body, headers } = request;
  return body === undefined ? headers : { ...headers, 'Content-Length': String(body.length) };
}

async function readResponse(response: IncomingMessage): Promise<PeerResponse> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  try {
    for await (const chunk of response as AsyncIterable<Uint8Array>) {
      length += chunk.length;
      if (length > responseBytesMax) throw new Error(`response of more than ${responseBytesMax} bytes`);
      chunks.push(chunk);
    }
  } catch (error) {
    throw unreachable(error as Error);
  }
  const body = length === 0 ? emptyBytes : concatBytes(chunks);
  return { status: response.statusCode ?? 0, header: (name) => headerOf(response, name), body };
}

/**
 * Writes the chunks one after the other, each when the previous one was sent. Stops if there is a response or the
 * connection is lost.
 */
async function writeBody(
  sent: ClientRequest,
  body: AsyncIterable<Uint8Array>,
  isAnswered: () => boolean,
): Promise<void> {
  const closed = new Promise<void>((resolve) => {
    sent.once('close', resolve);
  });
  for await (const chunk of body) {
    if (isAnswered() || sent.destroyed) return;
    const written = new Promise<void>((resolve) => {
      sent.write(chunk, () => resolve());
    });
    await Promise.race([written, closed]);
  }
}
