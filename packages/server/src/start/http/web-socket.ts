import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { certificateHeader, headersOfProtocols, headersProtocol } from '@quorate/api';
import type { Refusals, SliceScheduler } from '@quorate/base';
import {
  type HttpHandler,
  type HttpRequest,
  type HttpResponse,
  longJsonBytes,
  type RequestHeaders,
} from '@quorate/gateway';
import { type CallBudget, originTarget, type SharedMemory } from '@quorate/transport';
import { peerOfSocket } from '@quorate/transport/node';
import { type WebSocket, WebSocketServer } from 'ws';
import { SocketBudget } from './socket-budget.ts';

/** A writer waits while more bytes than this are buffered for the client. */
const highWaterBytes = 64 * 1024;
/** A client may send frames up to this size. */
const frameBytesMax = 16 * 1024 * 1024;
const bearer = 'Bearer';
const lineEnd = 0x0a;

/** Limits the memory and the time that long messages take. */
export interface MessageLimits {
  readonly memory: SharedMemory;
  readonly slices: SliceScheduler;
}

/**
 * Accepts WebSockets on all paths of the gateway, always as POST requests. Each frame of the client is a line of the
 * request, and each line of the response is a message.
 */
export function webSocketUpgrade(
  server: Server,
  handler: HttpHandler,
  limits: MessageLimits | undefined,
  refusals: Refusals | undefined,
): (message: IncomingMessage, socket: Socket, head: Buffer) => void {
  const webSocketServer = new WebSocketServer({
    noServer: true,
    // The other subprotocols of the client are its token or its headers, which the response must not repeat.
    handleProtocols: (protocols) => [bearer, headersProtocol].find((protocol) => protocols.has(protocol)) ?? false,
    perMessageDeflate: false,
    maxPayload: frameBytesMax,
  });
  return (message, socket, head) => {
    if (isWebSocketRequest(message)) {
      webSocketServer.handleUpgrade(message, socket, head, (webSocket) => {
        if (limits !== undefined) limitFrames(socket, webSocket, limits);
        serveWebSocket(message, webSocket, handler, limits?.memory, refusals);
      });
    } else {
      serveWithoutUpgrade(server, message, socket, head);
    }
  };
}

/** Tells whether a request opens a WebSocket of the gateway. */
export function isWebSocketRequest({ headers, url = '/' }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'websocket' && /^\/v3(?:beta)?\//.test(originTarget(url).target);
}

/**
 * Serves a request whose `Upgrade` header names an unsupported protocol as if it had no such header. curl does that
 * with h2c.
 */
function serveWithoutUpgrade(server: Server, message: IncomingMessage, socket: Socket, head: Buffer): void {
  const lines = [`${message.method} ${message.url} HTTP/${message.httpVersion}`];
  const { rawHeaders } = message;
  for (let i = 0; i < rawHeaders.length; i += 2) {
    const name = rawHeaders[i] as string;
    if (!/^(?:upgrade|connection|http2-settings)$/i.test(name)) lines.push(`${name}: ${rawHeaders[i + 1]}`);
  }
  server.emit('connection', socket);
  socket.unshift(Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), head]));
}

function serveWebSocket(
  message: IncomingMessage,
  webSocket: WebSocket,
  handler: HttpHandler,
  memory: SharedMemory | undefined,
  refusals: Refusals | undefined,
): void {
  // An error of the client closes its socket. Without a listener for `error` the process would end.
  webSocket.on('error', ({ code }: NodeJS.ErrnoException) => {
    if (code === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH') refusals?.report('request-size', address);
    webSocket.terminate();
  });
  const { address, secure, certificate } = peerOfSocket(message.socket);
  const request: HttpRequest = {
    method: 'POST',
    target: message.url ?? '/',
    headers: headersOf(message),
    body: {
      onData: (callback) => {
        webSocket.on('message', (frame) => {
          callback(frame as Buffer);
          callback(Uint8Array.of(lineEnd));
        });
      },
      onEnd: (callback) => void webSocket.once('close', callback),
      pause: () => webSocket.pause(),
      resume: () => webSocket.resume(),
    },
    secure,
    remoteAddress: address,
    commonName: certificate?.verified === true ? certificate.commonName : '',
  };
  const budget = memory && new SocketBudget(memory, message.socket, () => true);
  webSocket.once('close', () => budget?.close());
  handler(request, new WebSocketResponse(webSocket, budget));
}

/**
 * Counts the bytes of an incomplete frame, which the library keeps until the frame is complete. It then joins and
 * unmasks the frame at once, so long frames take turns.
 */
function limitFrames(socket: Socket, webSocket: WebSocket, { memory, slices }: MessageLimits): void {
  const budget = new SocketBudget(memory, socket, () => true);
  let completeBytes = socket.bytesRead;
  let receivedMs = 0;
  const onFrame = () => {
    if (socket.bytesRead - completeBytes > longJsonBytes) slices.charge('parse', performance.now() - receivedMs);
    completeBytes = socket.bytesRead;
  };
  webSocket.on('message', onFrame).on('ping', onFrame).on('pong', onFrame);
  webSocket.once('close', () => budget.close());
  socket.prependListener('data', () => {
    receivedMs = performance.now();
  });
  socket.on('data', () => {
    const bytes = socket.bytesRead - completeBytes;
    budget.reserve(bytes);
    if (bytes === 0 || webSocket.isPaused) return;
    webSocket.pause();
    const resume = () => budget.whenAvailable(() => webSocket.resume());
    if (bytes > longJsonBytes) slices.runSoon(resume, 'parse');
    else resume();
  });
}

/**
 * Returns the headers for the call. It uses few headers of the upgrade request. The token is in a cookie, or follows
 * the subprotocol `Bearer`. The dashboard sends its token and other headers as subprotocols.
 */
function headersOf(message: IncomingMessage): RequestHeaders {
  const { host, origin, referer, cookie = '' } = message.headers;
  const headers = new Map<string, string>();
  for (const [name, value] of Object.entries({ host, origin, referer })) {
    if (value !== undefined) headers.set(name, value);
  }
  const carried = headersOfProtocols(message.headers['sec-websocket-protocol']);
  if (carried !== undefined) {
    // The headers that reveal an HTTP proxy are missing here, so the certificate may be that of a proxy.
    carried.delete(certificateHeader);
    const agent = message.headers['user-agent'];
    if (agent !== undefined) headers.set('user-agent', agent);
    for (const [name, value] of carried) headers.set(name, value);
    return { get: (name) => headers.get(name), entries: () => headers };
  }
  const [protocol, offered] = (message.headers['sec-websocket-protocol'] ?? '').split(',').map((part) => part.trim());
  const token = /(?:^|;)\s*token=([^;]*)/.exec(cookie)?.[1] ?? (protocol === bearer ? offered : undefined);
  if (token !== undefined && token !== '') headers.set('authorization', `${bearer} ${token}`);
  return { get: (name) => headers.get(name), entries: () => headers };
}

class WebSocketResponse implements HttpResponse {
  readonly budget: CallBudget | undefined;
  private readonly webSocket: WebSocket;
  /** The operating system does not have these frames yet. */
  private unsentFrames = 0;
  private needsDrain = false;
  private ended = false;
  private drainCallback: () => void = () => {};

  constructor(webSocket: WebSocket, budget: CallBudget | undefined) {
    this.budget = budget;
    this.webSocket = webSocket;
  }

  send(_status: number, _headers: unknown, body: string | Uint8Array): void {
    const text = typeof body === 'string' ? body : Buffer.from(body).toString();
    for (const line of text.split('\n')) if (line !== '') this.write(line);
    this.end();
  }

  abort(): void {
    this.webSocket.terminate();
  }

  /** A WebSocket has no status and no headers. */
  begin(): void {}

  write(text: string | Uint8Array, endsLine = true): boolean {
    const { webSocket } = this;
    if (this.ended || webSocket.readyState !== webSocket.OPEN) return true;
    this.unsentFrames++;
    const line = typeof text === 'string' ? Buffer.from(text) : text;
    const frame = line.at(-1) === lineEnd ? line.subarray(0, -1) : line;
    webSocket.send(frame, { binary: false, fin: endsLine }, () => this.onFrameSent());
    this.needsDrain ||= webSocket.bufferedAmount > highWaterBytes;
    return !this.needsDrain;
  }

  private onFrameSent(): void {
    this.unsentFrames--;
    if (this.ended && this.unsentFrames === 0) this.close();
    if (!this.needsDrain || this.webSocket.bufferedAmount > highWaterBytes / 2) return;
    this.needsDrain = false;
    this.drainCallback();
  }

  /** Closes the connection after the written frames. */
  end(): void {
    if (this.ended) return;
    this.ended = true;
    if (this.unsentFrames === 0) this.close();
  }

  /** etcd sends no close frame. The dashboard gets one, because a browser delays new sockets after a failed one. */
  private close(): void {
    if (this.webSocket.protocol === headersProtocol) this.webSocket.close();
    else this.webSocket.terminate();
  }

  onDrain(callback: () => void): void {
    this.drainCallback = callback;
  }

  onClose(callback: () => void): void {
    this.webSocket.once('close', () => {
      if (!this.ended) callback();
    });
  }
}
