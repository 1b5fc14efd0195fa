import { rmSync } from 'node:fs';
import type { Server as HttpServer, IncomingMessage, ServerResponse } from 'node:http';
import type { Server as SecureServer } from 'node:https';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { addressText, CodedError, type Logger, reasonOf } from '@quorate/base';
import { NameResolver, nodeClock } from '@quorate/base/node';
import type { CertificateOwner } from '@quorate/tls';
import { guardServer, ownerOf, type Resolver, type TlsMaterial } from '@quorate/tls/node';
import { bindServer, createHttpServer, type HttpServerSettings, refusingPages } from '@quorate/transport/node';
import type { HandlerResponse, IncomingPeerRequest, PeerHandler } from '../peer-http.ts';
import { withoutWaiting } from '../protocol/headers.ts';
import { probingPath } from '../protocol/paths.ts';
import { noMemberYet } from '../protocol/responses.ts';
import { headerOf } from './peer-target.ts';
import { ResponseSink } from './response-sink.ts';

/** The options of `listenPeers`. */
export interface PeerListenOptions {
  readonly logger: Logger;
  /** The certificates for `https` and `unixs` URLs. */
  readonly tls?: TlsMaterial;
  readonly resolver?: Resolver;
  /**
   * True if the member starts without data. Until such a member serves, it rejects requests that were sent with
   * `skipsNewMember`. Other requests wait.
   */
  readonly isNewMember?: boolean;
}

/** The bound peer URLs. */
export interface PeerListener {
  /** The URLs with the ports that were bound. */
  readonly urls: readonly string[];
  /** Sets the handler. Requests that arrive earlier wait until the handler is set. */
  serve(handler: PeerHandler): void;
  /** Accepts no more connections, gives active responses a short time to finish, and then closes all connections. */
  close(): Promise<void>;
}

const headersTimeoutMs = 5_000;
const closeGraceMs = 1_000;
const droppedBodyBytesMax = 256 * 1024;

/** etcd's peer port also closes idle connections, after 5 to 10 s. */
const idleTimeoutMs = 10_000;

type RequestListener = HttpServerSettings['onRequest'];

/**
 * Binds the peer URLs (`http`, `https`, `unix`, `unixs`). Port 0 stands for any free port.
 * @throws CodedError `peer/listen` for a URL that cannot be bound
 */
export async function listenPeers(urls: readonly string[], options: PeerListenOptions): Promise<PeerListener> {
  const requests = new WaitingRequests(options.isNewMember === true);
  // A GET request opens a stream of Raft messages. No web page has a use for this port, so `--cors` does not apply.
  const onRequest = refusingPages({ hasPrivateReads: true }, requests.handle);
  const resolver = new NameResolver();
  const bound: BoundUrl[] = [];
  const closeAll = () => Promise.all(bound.map(({ server }) => closeServer(server)));
  try {
    for (const url of new Set(urls)) bound.push(await bind(url, urls, onRequest, { resolver, ...options }));
  } catch (error) {
    await closeAll();
    throw error;
  }
  return {
    urls: bound.map(({ url }) => url),
    serve: (handler) => requests.serve(handler),
    close: async () => {
      const timer = nodeClock.setTimer(closeGraceMs, () => {
        for (const { server } of bound) server.closeAllConnections();
        // HTTP does not know a connection while the names in its certificate are looked up.
        resolver.cancel();
      });
      await closeAll();
      timer.cancel();
      resolver.cancel();
    },
  };
}

interface BoundUrl {
  readonly url: string;
  readonly server: HttpServer;
}

/** Closes the server and its idle connections. */
function closeServer(server: HttpServer): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
  });
}

async function bind(
  url: string,
  urls: readonly string[],
  onRequest: RequestListener,
  options: PeerListenOptions,
): Promise<BoundUrl> {
  const match = /^(http|https|unix|unixs):\/\/(.+?)\/?$/.exec(url);
  if (match === null) throw new CodedError('peer/listen', `cannot listen on ${url}`);
  const [, scheme, address] = match as unknown as [string, string, string];
  const isSecure = scheme === 'https' || scheme === 'unixs';
  const settings = { headersTimeoutMs, idleTimeoutMs, onRequest };
  const server = isSecure ? secureServer(url, settings, options) : createHttpServer(settings).server;
  const isUnix = scheme === 'unix' || scheme === 'unixs';
  // If a killed member has left its socket file, the bind would fail.
  if (isUnix) rmSync(address, { force: true });
  const siblings = urls.filter((other) => other.startsWith('http') && URL.canParse(other)).map(hostAndPort);
  const { port } = await bindServer(server, isUnix ? { path: address } : hostAndPort(url), siblings).catch(
    (cause: Error) => {
      throw new CodedError('peer/listen', cause.message, { cause, reason: reasonOf(cause) });
    },
  );
  server.on('error', (error) => options.logger.warn('failed to accept a connection', { url, error: error.message }));
  if (isUnix) return { url, server };
  return { url: `${scheme}://${address.replace(/:\d*$/, '')}:${port}`, server };
}

function hostAndPort(url: string): { readonly host: string; readonly port: number } {
  const { hostname, port, protocol } = new URL(url);
  const standard = protocol === 'https:' ? 443 : 80;
  return { host: hostname.replace(/^\[|\]$/g, ''), port: port === '' ? standard : Number(port) };
}

function secureServer(url: string, settings: HttpServerSettings, options: PeerListenOptions): HttpServer {
  const { logger, tls, resolver } = options;
  if (tls?.serverContext === undefined) {
    throw new CodedError('peer/listen', `cannot listen on TLS for ${url}: KeyFile and CertFile are not presented`);
  }
  const { server } = createHttpServer({
    ...settings,
    onRequest: refusingOutdatedProbes(tls, settings.onRequest),
    tls: { ...tls.serverOptions, ALPNProtocols: ['http/1.1'] },
  });
  guardServer(server as SecureServer, tls, {
    logger,
    endpoint: 'peer',
    ...(resolver === undefined ? {} : { resolver }),
  });
  return server;
}

/**
 * A prober keeps its connection, and cannot see that this member has read other TLS files. So the listener closes such
 * a connection, and the prober at once repeats the probe with a new handshake.
 */
function refusingOutdatedProbes(tls: TlsMaterial, onRequest: RequestListener): RequestListener {
  const handshakes = new WeakMap<Socket, () => boolean>();
  return (request, response) => {
    const { socket } = request;
    if (request.url === probingPath && socket instanceof TLSSocket) {
      const isCurrent = handshakes.get(socket);
      if (isCurrent === undefined) handshakes.set(socket, tls.watchHandshake(socket));
      else if (!isCurrent()) return void socket.destroy();
    }
    onRequest(request, response);
  };
}

/** Requests that arrive before the member can respond wait for it, for any time. */
class WaitingRequests {
  private handler: PeerHandler | undefined;
  private waiting: (() => void)[] = [];
  private readonly isNewMember: boolean;
  private readonly owners = new WeakMap<Socket, CertificateOwner | undefined>();

  constructor(isNewMember: boolean) {
    this.isNewMember = isNewMember;
  }

  readonly handle = (request: IncomingMessage, response: ServerResponse): void => {
    // The `close` event reports a lost connection.
    response.on('error', () => {});
    const { handler } = this;
    // A closed connection no longer shows its certificate.
    if (response.destroyed || request.socket.destroyed) return;
    if (handler === undefined) {
      if (this.isNewMember && request.headers.prefer === withoutWaiting) respond(request, response, noMemberYet);
      else this.waiting.push(() => this.handle(request, response));
      return;
    }
    handler.handle(toPeerRequest(request, this.ownerOf(request.socket))).then((result) => {
      if (!response.destroyed) respond(request, response, result);
    });
  };

  serve(handler: PeerHandler): void {
    this.handler = handler;
    const { waiting } = this;
    this.waiting = [];
    for (const resume of waiting) resume();
  }

  private ownerOf(socket: Socket): CertificateOwner | undefined {
    if (!(socket instanceof TLSSocket)) return undefined;
    if (!this.owners.has(socket)) {
      const certificate = socket.getPeerX509Certificate();
      this.owners.set(socket, certificate && ownerOf(certificate));
    }
    return this.owners.get(socket);
  }
}

function toPeerRequest(request: IncomingMessage, certificate: CertificateOwner | undefined): IncomingPeerRequest {
  return {
    certificate,
    method: request.method ?? '',
    path: (request.url ?? '').replace(/[?#].*$/s, ''),
    remote: addressText(request.socket.remoteAddress ?? '', request.socket.remotePort),
    header: (name) => headerOf(request, name),
    // If the handler does not read the whole body, the connection must stay open, since the response still has to be
    // sent.
    body: { [Symbol.asyncIterator]: () => request.iterator({ destroyOnReturn: false }) as AsyncIterator<Uint8Array> },
  };
}

function respond(request: IncomingMessage, response: ServerResponse, result: HandlerResponse): void {
  switch (result.kind) {
    case 'abort':
      request.socket.destroy();
      return;
    case 'stream': {
      response.removeHeader('Connection');
      response.writeHead(200, result.headers);
      response.flushHeaders();
      const sink = new ResponseSink(response);
      sink.events = result.attach(sink);
      return;
    }
    case 'whole': {
      const body = typeof result.body === 'string' ? Buffer.from(result.body) : result.body;
      const isLast = result.isLast === true || !response.shouldKeepAlive || !isSoonComplete(request);
      if (isLast) response.setHeader('Connection', 'close');
      else response.removeHeader('Connection');
      response.writeHead(result.status, {
        ...result.headers,
        ...(result.status === 204 ? {} : { 'Content-Length': body.length }),
      });
      // The rest of the body is read and dropped, so that the sender can receive the response.
      if (!request.complete) request.resume();
      response.end(body);
      return;
    }
    default:
      result satisfies never;
  }
}

/**
 * Returns true if the rest of the body is so short that the connection can be used again. The limit is the number of
 * bytes that Go reads and drops.
 */
function isSoonComplete(request: IncomingMessage): boolean {
  return request.complete || Number(request.headers['content-length']) <= droppedBodyBytesMax;
}
