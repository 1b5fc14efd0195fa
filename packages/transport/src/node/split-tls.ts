import { createServer, type Server } from 'node:net';
import type { IdleConnections } from './idle-connections.ts';

/** The type of a TLS record that contains a handshake message. No HTTP request starts with this byte. */
const handshakeRecord = 0x16;

/**
 * Creates a server for a port that accepts both TLS and plain-text connections. As in etcd, the first byte
 * distinguishes them. None of the three servers is bound: another server accepts the connections and passes them on by
 * the `connection` event.
 * @param silent contains the connections that have not sent a byte yet
 */
export function splitTls(plain: Server, secure: Server, silent: IdleConnections): Server {
  const server = createServer((socket) => {
    const onError = () => socket.destroy();
    socket.on('error', onError);
    silent.opened(socket);
    socket.once('data', (bytes: Buffer) => {
      silent.requestBegan(socket);
      socket.pause();
      socket.off('error', onError);
      socket.unshift(bytes);
      if (bytes[0] === handshakeRecord) {
        // TLS reads directly from the handle of the socket, so the socket stays paused.
        secure.emit('connection', socket);
      } else {
        plain.emit('connection', socket);
        socket.resume();
      }
    });
  });
  server.once('close', () => {
    for (const one of [plain, secure]) one.emit('close');
  });
  return server;
}
