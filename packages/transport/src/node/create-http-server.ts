import { createServer, type IncomingMessage, type Server, type ServerOptions, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { Socket } from 'node:net';
import type { TlsOptions } from 'node:tls';
import type { Refusals } from '@quorate/base';
import { loopTurns } from '@quorate/base/node';
import { type HeadProblem, headProblem, originTarget } from '@quorate/transport';
import { IdleConnections } from './idle-connections.ts';
import { addressOrUnix } from './net-byte-stream.ts';
import { keepProbing } from './tcp-keep-alive.ts';

export interface HttpServerSettings {
  /** The time in which the head of a request must arrive. */
  readonly headersTimeoutMs: number;
  /** Idle connections are closed after this time. By default they stay open. */
  readonly idleTimeoutMs?: number;
  /**
   * The number of idle connections. If there are more, the server closes the one that has been idle for the longest
   * time.
   */
  readonly idleConnectionsMax?: number;
  /** A connection is not closed for that reason before it has been idle for this time. The default is ten seconds. */
  readonly idleKeptMs?: number;
  /** Lowers the limit for the head of a request. */
  readonly headBytesMax?: number | undefined;
  readonly refusals?: Refusals | undefined;
  /** Serves TLS with these options. */
  readonly tls?: TlsOptions;
  readonly onRequest: (message: IncomingMessage, response: ServerResponse) => void;
  /** Receives requests that offer another protocol. Without it they are served like all others. */
  readonly onUpgrade?: (message: IncomingMessage, socket: Socket, head: Buffer) => void;
  /** Selects the requests for `onUpgrade`. */
  readonly shouldUpgrade?: (message: IncomingMessage) => boolean;
}

/** An HTTP/1 server of Node that accepts the same requests as Go's. */
export interface HttpServer {
  readonly server: Server;
  /** Closes the connections without an active request. */
  closeIdle(): void;
}

/** Go's limit of 1 MiB, plus the 4 KiB that Go allows above it. */
const headBytesMax = 1024 * 1024 + 4096;
const idleConnectionsMax = 4096;
/** The number of requests that a client may send after its last one before the server closes the connection. */
const ignoredRequestsMax = 100;

/**
 * Creates an HTTP/1 server that is as lenient as etcd's: clients send lines that end in a bare line feed, folded
 * headers, heads of up to 1 MiB, and absolute URLs. Node's parser accepts these only together with chunked bodies that
 * a proxy in front may delimit differently. A client could then hide a request in the body of another one. Therefore
 * {@link headProblem} checks each head, and a request with a chunked body is the last one of its connection.
 */
export function createHttpServer(settings: HttpServerSettings): HttpServer {
  const idle = new IdleConnections(
    settings.idleConnectionsMax ?? idleConnectionsMax,
    settings.idleKeptMs,
    settings.refusals,
  );
  const lastRequests = new LastRequests();
  const onRequest = (message: IncomingMessage, response: ServerResponse) => {
    loopTurns.resume();
    const { socket } = message;
    if (lastRequests.ignores(socket)) return;
    idle.requestBegan(socket);
    response.once('close', () => idle.requestEnded(socket));
    const problem = problemOf(message);
    if (problem !== undefined || message.headers['transfer-encoding'] !== undefined) response.shouldKeepAlive = false;
    if (!response.shouldKeepAlive) lastRequests.add(socket);
    if (problem !== undefined) {
      reject(response, problem);
      return;
    }
    readTarget(message);
    settings.onRequest(message, response);
  };
  const server = createNodeServer(settings, onRequest);
  server.on(settings.tls === undefined ? 'connection' : 'secureConnection', (socket: Socket) => {
    idle.opened(socket);
    if (settings.refusals !== undefined) reportLargeHead(socket, settings.refusals);
  });
  server.on('checkExpectation', (message: IncomingMessage, response: ServerResponse) => {
    if (message.headers.expect === '') onRequest(message, response);
    else reject(response, { status: 417, text: 'Expectation Failed' });
  });
  server.on('connect', (_message: IncomingMessage, socket: Socket) => endWith(socket, '405 Method Not Allowed'));
  const { onUpgrade } = settings;
  if (onUpgrade !== undefined) {
    server.on('upgrade', (message: IncomingMessage, socket: Socket, head: Buffer) => {
      if (lastRequests.ignores(socket)) return;
      idle.requestBegan(socket);
      if (problemOf(message) !== undefined) {
        endWith(socket, '400 Bad Request');
        return;
      }
      readTarget(message);
      onUpgrade(message, socket, head);
    });
  }
  return { server, closeIdle: () => idle.closeAll() };
}

/**
 * The connections that have received their last request. Later data may belong to the body of that request, so the
 * server does not serve it.
 */
class LastRequests {
  private readonly ignored = new WeakMap<Socket, number>();

  add(socket: Socket): void {
    this.ignored.set(socket, 0);
  }

  /** Returns true if a new request of the connection follows its last one. */
  ignores(socket: Socket): boolean {
    const count = this.ignored.get(socket);
    if (count === undefined) return false;
    this.ignored.set(socket, count + 1);
    if (count >= ignoredRequestsMax) socket.destroy();
    return true;
  }
}

/** Node sends the status 431 itself, and then destroys the socket with this error. */
function reportLargeHead(socket: Socket, refusals: Refusals): void {
  // A destroyed socket has no address.
  const address = addressOrUnix(socket.remoteAddress, socket.remotePort);
  socket.on('error', ({ code }: NodeJS.ErrnoException) => {
    if (code === 'HPE_HEADER_OVERFLOW') refusals.report('header-size', address);
  });
}

function createNodeServer(settings: HttpServerSettings, onRequest: HttpServerSettings['onRequest']): Server {
  const { headersTimeoutMs, idleTimeoutMs = 0, tls, shouldUpgrade } = settings;
  const options: ServerOptions = {
    insecureHTTPParser: true,
    // `headProblem` checks the Host header, and returns etcd's error text.
    requireHostHeader: false,
    maxHeaderSize: Math.min(headBytesMax, settings.headBytesMax ?? headBytesMax),
    headersTimeout: headersTimeoutMs,
    connectionsCheckingInterval: Math.min(30_000, headersTimeoutMs),
    // Bodies have no time limit: the body of a watch may last as long as the watch, and the transfer of a snapshot may
    // take long.
    requestTimeout: 0,
    keepAliveTimeout: idleTimeoutMs,
    noDelay: true,
    ...(shouldUpgrade === undefined
      ? {}
      : {
          shouldUpgradeCallback: (message: IncomingMessage) => message.method === 'CONNECT' || shouldUpgrade(message),
        }),
  };
  const server =
    tls === undefined ? createServer(options, onRequest) : createSecureServer({ ...options, ...tls }, onRequest);
  // Node would drop the headers above this number, and `headProblem` would not check them. The size of the head limits
  // their number.
  server.maxHeadersCount = 0;
  server.on('connection', keepProbing);
  return server;
}

function problemOf(message: IncomingMessage): HeadProblem | undefined {
  return headProblem({
    method: message.method ?? 'GET',
    target: message.url ?? '/',
    majorVersion: message.httpVersionMajor,
    minorVersion: message.httpVersionMinor,
    headers: message.rawHeaders,
  });
}

function readTarget(message: IncomingMessage): void {
  const { authority, target } = originTarget(message.url ?? '/');
  message.url = target;
  if (authority !== undefined) message.headers.host = authority;
}

/** Sends Go's error text and closes the connection, since its next bytes may not be a request. */
function reject(response: ServerResponse, { status, text }: HeadProblem): void {
  const body = `${status} ${text}`;
  response.shouldKeepAlive = false;
  response.writeHead(status, {
    'Content-Type': 'text/plain; charset=utf-8',
    'Content-Length': Buffer.byteLength(body),
  });
  response.end(body);
}

function endWith(socket: Socket, status: string): void {
  socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`);
}
