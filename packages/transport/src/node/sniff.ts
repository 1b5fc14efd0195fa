import type { Server as HttpServer } from 'node:http';
import type { Socket } from 'node:net';
import { clientPrefaceText } from '@quorate/transport';
import { runFairly } from './fair-socket-reader.ts';
import type { IdleConnections } from './idle-connections.ts';

const preface = Buffer.from(clientPrefaceText, 'latin1');

/** The number of bytes that distinguish the preface from every HTTP/1 request: `PRI * HTTP/2`. */
const distinctiveBytes = 12;

/**
 * Reads the first bytes of a connection and puts them back. Then passes the connection to `onHttp2` if they are a
 * preface, else to the HTTP/1 server. Without an HTTP/1 server the connection is closed.
 * @param timeoutMs the time in which the preface must arrive
 * @param silent contains the connection until its first byte, and the time starts with that byte, since proxies and
 * browsers connect before they have a request. Without it the time starts at once.
 */
export function sniffProtocol(
  socket: Socket,
  httpServer: HttpServer | null,
  onHttp2: (socket: Socket) => void,
  timeoutMs: number,
  silent?: IdleConnections,
): void {
  let seen: Buffer = Buffer.alloc(0);
  const onError = () => socket.destroy();
  const onTimeout = () => socket.destroy();
  const onData = (bytes: Buffer) => {
    if (seen.length === 0) silent?.requestBegan(socket);
    seen = seen.length === 0 ? bytes : Buffer.concat([seen, bytes]);
    const length = Math.min(seen.length, distinctiveBytes);
    const http2 = preface.compare(seen, 0, length, 0, length) === 0;
    if (http2 && length < distinctiveBytes) {
      socket.setTimeout(timeoutMs);
      return;
    }
    socket.off('data', onData);
    socket.off('timeout', onTimeout);
    socket.setTimeout(0);
    socket.pause();
    runFairly(() => pass(http2));
  };
  const pass = (http2: boolean) => {
    if (socket.destroyed) return;
    socket.off('error', onError);
    if (http2) {
      onHttp2(socket);
    } else if (httpServer === null) {
      socket.destroy();
      return;
    } else {
      httpServer.emit('connection', socket);
    }
    socket.unshift(seen);
    socket.resume();
  };
  socket.on('error', onError);
  socket.on('timeout', onTimeout);
  if (silent === undefined) socket.setTimeout(timeoutMs);
  else silent.opened(socket);
  socket.on('data', onData);
}
