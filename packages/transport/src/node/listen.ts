import type { Server as HttpServer } from 'node:http';
import { createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TLSSocket, type TlsOptions } from 'node:tls';
import { addressText } from '@quorate/base';
import type { GrpcServer, HttpFallback } from '@quorate/transport';
import { bindServer, type ListenAddress, type Listener } from './bind-server.ts';
import { type IdleConnections, silentConnections } from './idle-connections.ts';
import { NetByteStream } from './net-byte-stream.ts';
import { sniffProtocol } from './sniff.ts';
import { keepProbing } from './tcp-keep-alive.ts';
import type { TlsWriteMemory } from './tls-writer.ts';

export interface ListenOptions extends ListenAddress {
  /**
   * Serves TLS with these options. ALPN offers `h2` and, with an HTTP/1 server, `http/1.1`, unless the options set it.
   */
  readonly tls?: TlsOptions;
  /**
   * Receives the connections that use HTTP/1, by its `connection` event. It does not have to listen. Without it they
   * are closed.
   */
  readonly httpServer?: HttpServer;
  /** Serves HTTP/2 requests that are not gRPC. Without it they get status 415. */
  readonly onHttpRequest?: HttpFallback;
  /**
   * Checks a connection before its first byte is read, after the TLS handshake. If it returns false, the connection is
   * closed.
   */
  readonly admit?: (socket: Socket) => boolean;
  /** Receives the error of each failed TLS handshake, with the remote address. */
  readonly onTlsError?: (error: Error, address: string) => void;
  /** Contains the connections that have not sent a byte yet. The code that stops the server closes them. */
  readonly silent?: IdleConnections;
  /** The number of open connections. Further ones are closed. */
  readonly connectionsMax?: number;
  readonly tlsWriteMemory?: TlsWriteMemory | undefined;
}

/** etcd's time limit for TLS handshakes. */
const handshakeTimeoutMs = 10_000;

/** Binds an address and passes its connections to the gRPC server. Rejects if the address cannot be bound. */
export async function listen(grpc: GrpcServer, options: ListenOptions): Promise<Listener> {
  const silent = options.silent ?? silentConnections();
  const listener = await bindServer(feedingServer(grpc, { ...options, silent }), options);
  return {
    ...listener,
    close: () => {
      const closed = listener.close();
      silent.closeAll();
      return closed;
    },
  };
}

/**
 * Creates a server that passes its connections to the gRPC server. It is not bound yet. Either {@link bindServer} binds
 * it, or another server accepts the connections and passes them on by the `connection` event.
 */
export function feedingServer(grpc: GrpcServer, options: ListenOptions): Server {
  const firstBytesMs = Math.min(grpc.options.limits.prefaceMs, 0x7fff_ffff);
  const httpServer = options.httpServer ?? null;
  const silent = options.silent ?? silentConnections();
  const onSocket = (socket: Socket) => {
    if (options.admit !== undefined && !options.admit(socket)) {
      socket.destroy();
      return;
    }
    sniffProtocol(
      socket,
      httpServer,
      (http2) => grpc.accept(new NetByteStream(http2, undefined, options.tlsWriteMemory), options.onHttpRequest),
      firstBytesMs,
      silent,
    );
  };
  const server = options.tls === undefined ? createServer({ noDelay: true }, onSocket) : tlsServer(options, onSocket);
  server.on('connection', keepProbing);
  if (options.connectionsMax !== undefined) server.maxConnections = options.connectionsMax;
  return server;
}

function tlsServer(options: ListenOptions, onSocket: (socket: Socket) => void): Server {
  const protocols = options.httpServer === undefined ? ['h2'] : ['h2', 'http/1.1'];
  const server = createTlsServer(
    { ALPNProtocols: protocols, handshakeTimeout: handshakeTimeoutMs, ...options.tls },
    onSocket,
  );
  server.on('tlsClientError', (error: Error, socket: TLSSocket) => {
    options.onTlsError?.(error, addressText(socket.remoteAddress ?? '', socket.remotePort));
  });
  return server;
}
