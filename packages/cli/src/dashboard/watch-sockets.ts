import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  request as requestHttp,
  type Server,
} from 'node:http';
import type { Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import { headersOfProtocols } from '@quorate/api';
import { type HttpHandler, webSocketUpgrade } from 'quorate/parts';

type SocketResponse = Parameters<HttpHandler>[1];

const lineEnd = 0x0a;

/** Returns the headers of the call if a request opens the WebSocket of a watch, and otherwise undefined. */
export function watchSocketHeaders({ url = '', headers }: IncomingMessage): Map<string, string> | undefined {
  if (headers.upgrade?.toLowerCase() !== 'websocket' || !/^\/v3\/watch(?:\?|$)/.test(url)) return undefined;
  return headersOfProtocols(headers['sec-websocket-protocol']);
}

/**
 * Serves the WebSockets of watches. The first message of a socket becomes the body of a POST request within the
 * process, so a watch takes the same way to a member as all other calls. Each line of the response becomes a message.
 */
export class WatchSockets {
  /** It is never bound, and gets its connections from `post`. */
  private readonly server: Server;

  constructor(listener: RequestListener) {
    this.server = createServer(listener);
  }

  /** Accepts an upgrade that the caller has admitted. */
  accept(message: IncomingMessage, socket: Socket, head: Buffer): void {
    const headers = {
      ...Object.fromEntries(watchSocketHeaders(message) ?? []),
      'content-type': 'application/json',
      'user-agent': message.headers['user-agent'] ?? '',
    };
    const handler: HttpHandler = ({ target, body }, response) => {
      let isPosted = false;
      body.onData((chunk) => {
        if (!isPosted) this.post(target, headers, chunk, response);
        isPosted = true;
      });
    };
    webSocketUpgrade(this.server, handler, undefined, undefined)(message, socket, head);
  }

  private post(path: string, headers: Record<string, string>, body: Uint8Array, response: SocketResponse): void {
    const [near, far] = duplexPair();
    near.once('close', () => far.destroy());
    far.once('close', () => near.destroy());
    this.server.emit('connection', far);
    const sent = requestHttp({ method: 'POST', path, headers, createConnection: () => near }, (answer) =>
      sendLines(answer, response),
    );
    response.onClose(() => sent.destroy());
    sent.on('error', () => response.abort()).end(body);
  }
}

/** Passes each part of a line on when it arrives, because a line can have many megabytes. */
function sendLines(answer: IncomingMessage, response: SocketResponse): void {
  let isInLine = false;
  response.onDrain(() => answer.resume());
  answer.on('data', (chunk: Buffer) => {
    for (let start = 0; start < chunk.length;) {
      const end = chunk.indexOf(lineEnd, start) + 1 || chunk.length;
      isInLine = chunk[end - 1] !== lineEnd;
      if (!response.write(chunk.subarray(start, end), !isInLine)) answer.pause();
      start = end;
    }
  });
  answer.on('error', () => response.abort());
  answer.on('end', () => {
    if (isInLine) response.write('');
    response.end();
  });
}
