import { type ClientHttp2Session, connect as connectHttp2, type OutgoingHttpHeaders } from 'node:http2';
import { connect, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { inParallel } from './data.ts';

/** The sender leaves a stream that has been silent for this time, because streams do not end by themselves. */
const QUIET_MS = 200;
/** The sender gives up if the member has not read one whole request within this time. */
const FIRST_WRITE_MS = 2000;
/** The sender lets its sockets write after this number of new requests. */
const REQUESTS_PER_TURN = 64;
const HTTP2_OPTIONS = { maxSendHeaderBlockLength: 2 ** 26, maxSessionMemory: 4096, peerMaxConcurrentStreams: 100_000 };

export type Protocol = 'grpc' | 'http1' | 'http2' | 'websocket';
type Ports = Readonly<Record<'plain' | 'tls', number>>;
export type Headers = Readonly<Record<string, string>>;

export interface Request {
  readonly protocol: Protocol;
  readonly path: string;
  /** A gRPC body consists of framed messages. Without a body, the method is GET. */
  readonly body?: Buffer;
  /** Returns the headers of the request with this index. */
  readonly headers?: (index: number) => Headers;
  readonly isStream?: boolean;
  /** The sender does not read the responses. */
  readonly isUnread?: boolean;
  /** The sender omits the last byte of the body. */
  readonly isUnfinished?: boolean;
  readonly count?: number;
  /** The number of requests that are open at the same time; by default all. */
  readonly width?: number;
  /** The number of HTTP/2 connections. With the other protocols, each request has its own connection. */
  readonly connections?: number;
}

/** Returns the head of a masked WebSocket frame. The mask is zero, so the payload stays unchanged. */
function webSocketHead(payloadBytes: number): Buffer {
  if (payloadBytes < 126) return Buffer.from([0x81, 0x80 | payloadBytes, 0, 0, 0, 0]);
  if (payloadBytes < 65_536) return Buffer.from([0x81, 0xfe, payloadBytes >> 8, payloadBytes & 0xff, 0, 0, 0, 0]);
  const head = Buffer.from([0x81, 0xff, ...new Array<number>(12).fill(0)]);
  head.writeUInt32BE(payloadBytes, 6);
  return head;
}

/** Sends raw requests to a member on loopback, and discards the responses. Any response or refusal is acceptable. */
export class Sender {
  /** The number of requests for each outcome, such as `grpc 7` or `http 400`. */
  readonly outcomes = new Map<string, number>();
  private readonly ports: Ports;
  private readonly token: string | undefined;
  private readonly durationMs: number;
  private readonly open = new Set<Socket | ClientHttp2Session>();
  private timer: NodeJS.Timeout | undefined;
  private hasWritten = false;
  private isExpired = false;

  constructor(ports: Ports, token: string | undefined, durationMs: number) {
    this.ports = ports;
    this.token = token;
    this.durationMs = durationMs;
  }

  /** Sends the request `count` times. Closes the connections when all requests have ended or the time is over. */
  async send(request: Request): Promise<void> {
    const { protocol, count = 1, width = count, connections = 1 } = request;
    const sessions: ClientHttp2Session[] = [];
    let turn = Promise.resolve();
    this.timer = setTimeout(() => this.close(), FIRST_WRITE_MS);
    try {
      await inParallel(count, width, async (index) => {
        if (this.isExpired) return;
        if ((index + 1) % REQUESTS_PER_TURN === 0) turn = turn.then(() => setImmediate());
        await turn;
        if (this.isExpired) return;
        const headers = { ...this.credentials(protocol), ...request.headers?.(index) };
        const outcome = await (protocol === 'grpc' || protocol === 'http2'
          ? this.overHttp2(this.session(sessions, index % connections, protocol), request, headers)
          : this.overHttp1(request, headers));
        this.outcomes.set(outcome, (this.outcomes.get(outcome) ?? 0) + 1);
      });
    } finally {
      this.close();
    }
  }

  /** The duration counts from the end of the first request, so that a slow machine still delivers a large request. */
  private startDuration(): void {
    if (this.hasWritten || this.isExpired) return;
    this.hasWritten = true;
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.close(), this.durationMs);
  }

  private close(): void {
    this.isExpired = true;
    clearTimeout(this.timer);
    for (const connection of this.open) connection.destroy();
  }

  private credentials(protocol: Protocol): Headers {
    if (this.token === undefined) return {};
    if (protocol === 'websocket') return { cookie: `token=${this.token}` };
    return { [protocol === 'grpc' ? 'token' : 'authorization']: this.token };
  }

  private socket(): Socket {
    const socket = connect(this.ports.plain, '127.0.0.1').setNoDelay();
    this.open.add(socket);
    return socket.on('error', () => {}).on('close', () => this.open.delete(socket));
  }

  private session(sessions: ClientHttp2Session[], index: number, protocol: Protocol): ClientHttp2Session {
    const known = sessions[index];
    if (known !== undefined && !known.closed && !known.destroyed) return known;
    const url = protocol === 'grpc' ? `http://127.0.0.1:${this.ports.plain}` : `https://127.0.0.1:${this.ports.tls}`;
    // The member has generated its own certificate.
    const session = connectHttp2(url, { ...HTTP2_OPTIONS, rejectUnauthorized: false }).on('error', () => {});
    this.open.add(session);
    sessions[index] = session;
    return session;
  }

  private async overHttp2(session: ClientHttp2Session, request: Request, headers: Headers): Promise<string> {
    const { body, protocol } = request;
    const grpc = protocol === 'grpc' ? { 'content-type': 'application/grpc', te: 'trailers' } : {};
    const method = body === undefined ? 'GET' : 'POST';
    const stream = session.request({ ':method': method, ':path': request.path, ...grpc, ...headers });
    let outcome: string | undefined;
    const onHeaders = (received: OutgoingHttpHeaders): void => {
      const code = received['grpc-status'];
      outcome = code === undefined ? `http ${received[':status']}` : `grpc ${code}`;
    };
    stream.on('response', onHeaders).on('trailers', onHeaders);
    stream.on('error', () => {}).on('end', () => stream.destroy());
    const closed = this.transfer(stream, request);
    if (body !== undefined && !request.isUnfinished && !request.isStream) stream.end();
    await closed;
    return outcome ?? (this.isExpired ? 'no response' : `reset ${stream.rstCode}`);
  }

  private async overHttp1(request: Request, headers: Headers): Promise<string> {
    const { body, path } = request;
    const isWebSocket = request.protocol === 'websocket';
    const framing = isWebSocket
      ? {
          connection: 'Upgrade',
          upgrade: 'websocket',
          'sec-websocket-version': 13,
          'sec-websocket-key': btoa('0123456789abcdef'),
        }
      : { connection: 'close', 'content-length': body?.length ?? 0 };
    const lines = Object.entries({ host: '127.0.0.1', ...framing, ...headers }).map((field) => field.join(': '));
    const socket = this.socket();
    socket.write(
      `${body === undefined || isWebSocket ? 'GET' : 'POST'} ${path} HTTP/1.1\r\n${lines.join('\r\n')}\r\n\r\n`,
    );
    let outcome: string | undefined;
    const responded = new Promise<void>((resolve) => {
      socket.once('close', resolve).once('data', (chunk: Buffer) => {
        outcome = `http ${chunk.toString('latin1', 9, 12)}`;
        if (request.isUnread) socket.pause();
        resolve();
      });
    });
    if (isWebSocket) {
      await responded;
      socket.write(webSocketHead(body?.length ?? 0));
    }
    await this.transfer(socket, isWebSocket ? { ...request, isStream: true } : request);
    return outcome ?? (this.isExpired ? 'no response' : 'closed');
  }

  /** Writes the body, reads the response, and waits until the stream has closed. */
  private transfer(stream: Duplex, { body, isStream, isUnread, isUnfinished }: Request): Promise<void> {
    return new Promise((resolve) => {
      if (stream.destroyed) return resolve();
      let quiet: NodeJS.Timeout | undefined;
      const onWritten = (): void => {
        this.startDuration();
        if (isStream && !isUnread && !isUnfinished) quiet = setTimeout(() => stream.destroy(), QUIET_MS).unref();
      };
      if (!isUnread) stream.on('data', () => quiet?.refresh());
      if (body === undefined) onWritten();
      else stream.write(isUnfinished ? body.subarray(0, -1) : body, onWritten);
      stream.once('close', () => {
        clearTimeout(quiet);
        resolve();
      });
    });
  }
}
