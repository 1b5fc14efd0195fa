import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Refusals } from '@quorate/base';
import type { HeaderList, HttpHandler, HttpRequest, HttpResponse, RequestHeaders } from '@quorate/gateway';
import { createHttpServer, peerOfSocket } from '@quorate/transport/node';
import { withLongChunks } from './long-chunks.ts';
import type { PageGuard } from './page-guard.ts';
import { Pipeline } from './pipeline.ts';
import { SocketBudget } from './socket-budget.ts';
import { isWebSocketRequest, type MessageLimits, webSocketUpgrade } from './web-socket.ts';

/** The headers of a request must arrive within this time, as in etcd. */
const headersTimeoutMs = 300_000;

/** Serves HTTP/1.1 and WebSockets. Listeners pass connections to it with the event `connection`. */
export interface Http1Server {
  readonly server: Server;
  /** Closes idle connections immediately, and the others after their current response. */
  finish(): void;
  /** Closes all connections. */
  close(): void;
}

export interface Http1Limits {
  /** Above this number of idle connections, those that have been idle for long are closed. */
  readonly idleConnectionsMax?: number;
  readonly refusals?: Refusals | undefined;
  readonly headBytesMax?: number | undefined;
  /** The bodies of requests and the responses count towards these limits. */
  readonly messages?: MessageLimits | undefined;
}

export function createHttp1Server(
  handler: HttpHandler,
  guard: PageGuard,
  { messages, ...limits }: Http1Limits = {},
): Http1Server {
  const guarded = guard.before(handler);
  const pipeline = new Pipeline(limits.refusals);
  const connections = new Set<Socket>();
  let isFinishing = false;
  const { server, closeIdle } = createHttpServer({
    headersTimeoutMs,
    ...limits,
    onRequest: (message, response) => {
      const { socket } = message;
      response.shouldKeepAlive &&= !isFinishing;
      response.once('close', () => {
        if (isFinishing) socket.destroySoon();
      });
      const budget = messages && new SocketBudget(messages.memory, socket, () => !message.complete);
      response.once('close', () => budget?.close());
      pipeline.enqueue(socket, response, () => {
        const plain = { ...responseOf(message, response), budget };
        guarded(requestOf(message), message.httpVersion === '1.1' ? withLongChunks(plain, response, socket) : plain);
      });
    },
    // A refused upgrade becomes an ordinary request, and gets the response of the guard.
    shouldUpgrade: (message) =>
      isWebSocketRequest(message) &&
      guard.admits({ method: 'GET', headers: headersOf(message), secure: peerOfSocket(message.socket).secure }),
    onUpgrade: (message, socket, head) => upgrade(message, socket, head),
  });
  const upgrade = webSocketUpgrade(server, handler, messages, limits.refusals);
  server.on('connection', (socket: Socket) => {
    connections.add(socket);
    socket.once('close', () => connections.delete(socket));
  });
  // Node.js checks the timeout for headers only after the event `listening`, and this server is never bound.
  server.emit('listening');
  return {
    server,
    finish() {
      isFinishing = true;
      closeIdle();
    },
    close() {
      for (const socket of connections) socket.destroy();
      // Stops the checks of the timeout. The callback ignores the error that the server is not bound.
      server.close(() => {});
    },
  };
}

/** Returns the headers of a request, each value separately. */
export function headersOf(message: IncomingMessage): RequestHeaders {
  const { rawHeaders } = message;
  return {
    get: (name) => {
      const value = message.headers[name];
      return Array.isArray(value) ? value[0] : value;
    },
    *entries() {
      for (let i = 0; i < rawHeaders.length; i += 2) {
        yield [(rawHeaders[i] as string).toLowerCase(), rawHeaders[i + 1] as string];
      }
    },
  };
}

/** Converts a request of Node.js for a handler. */
export function requestOf(message: IncomingMessage): HttpRequest {
  const { address, secure, certificate } = peerOfSocket(message.socket);
  // Without this the body would not be discarded when a handler does not read it.
  message.resume();
  return {
    method: message.method ?? 'GET',
    target: message.url ?? '/',
    headers: headersOf(message),
    body: {
      onData: (callback) => message.on('data', callback),
      onEnd: (callback) => message.once('end', callback),
      pause: () => message.pause(),
      resume: () => message.resume(),
    },
    secure,
    remoteAddress: address,
    commonName: certificate?.verified === true ? certificate.commonName : '',
  };
}

/** Converts a response of Node.js for a handler. */
export function responseOf(message: IncomingMessage, response: ServerResponse): HttpResponse {
  // The event `close` reports clients that disconnect. Without a listener for `error` the process would end.
  message.on('error', () => {});
  response.on('error', () => {});
  return {
    budget: undefined,
    send: (status: number, headers: HeaderList, body: string | Uint8Array) => {
      if (response.headersSent || response.destroyed) return;
      response.writeHead(status, [...headers.flat(), 'Content-Length', String(Buffer.byteLength(body))]);
      response.end(body);
    },
    begin: (status: number, headers: HeaderList) => {
      if (response.headersSent || response.destroyed) return;
      response.writeHead(status, headers.flat());
    },
    write: (text: string | Uint8Array) => response.writableEnded || response.destroyed || response.write(text),
    end: () => void response.end(),
    abort: () => void response.destroy(),
    onDrain: (callback: () => void) => void response.on('drain', callback),
    onClose: (callback: () => void) => {
      response.once('close', () => {
        if (!response.writableFinished) callback();
      });
    },
  };
}
