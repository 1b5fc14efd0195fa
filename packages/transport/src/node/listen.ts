import type { Server as HttpServer } from 'node:http';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TLSSocket, type TlsOptions } from 'node:tls';
import type { GrpcServer, HttpFallback } from '@quorate/transport';
import { type IdleConnections, silentConnections } from './idle-connections.ts';
import { NetByteStream } from './net-byte-stream.ts';
import { sniffProtocol } from './sniff.ts';
import { tcpKeepAlive } from './tcp-keep-alive.ts';
import type { TlsWriteMemory } from './tls-writer.ts';

export interface ListenAddress {
  /** All addresses if it is empty or missing. */
  readonly host?: string;
  /** Any free port if it is 0. */
  readonly port?: number;
  /** The path of a unix socket, which replaces host and port. */
  readonly path?: string;
}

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

/** A bound port. */
export interface Listener {
  /** `host:port` as bound, or the path of the unix socket. */
  readonly address: string;
  readonly port: number;
  /** The `node:net` or `node:tls` server, for `setSecureContext` and the like. */
  readonly server: Server;
  /** Accepts no more connections. Those that have sent something stay open. The promise resolves at once. */
  close(): Promise<void>;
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
  const server =
    options.tls === undefined
      ? createServer({ noDelay: true, ...tcpKeepAlive }, onSocket)
      : tlsServer(options, onSocket);
  if (options.connectionsMax !== undefined) server.maxConnections = options.connectionsMax;
  return server;
}

/**
 * The number of connections that the system establishes before the server accepts them: as many as the system allows
 * (`somaxconn`), as in etcd. The event loop accepts one connection per turn, and a client that finds the backlog full
 * waits for seconds before it retries.
 */
const backlog = 65_535;

/** Binds a server to the address in the options. Rejects if the address cannot be bound. */
export function bindServer(server: Server, options: ListenAddress): Promise<Listener> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ ...bindOptions(options), backlog }, () => {
      server.off('error', reject);
      resolve(listenerOf(server));
    });
  });
}

function bindOptions(options: ListenAddress): { path: string } | { port: number; host?: string } {
  if (options.path !== undefined) return { path: options.path };
  const port = options.port ?? 0;
  return options.host === undefined || options.host === '' ? { port } : { port, host: options.host };
}

function tlsServer(options: ListenOptions, onSocket: (socket: Socket) => void): Server {
  const protocols = options.httpServer === undefined ? ['h2'] : ['h2', 'http/1.1'];
  const server = createTlsServer(
    { ALPNProtocols: protocols, handshakeTimeout: handshakeTimeoutMs, ...tcpKeepAlive, ...options.tls },
    onSocket,
  );
  server.on('tlsClientError', (error: Error, socket: TLSSocket) => {
    options.onTlsError?.(error, `${socket.remoteAddress ?? ''}:${socket.remotePort ?? ''}`);
  });
  return server;
}

function listenerOf(server: Server): Listener {
  const bound = server.address() as AddressInfo | string;
  const port = typeof bound === 'string' ? 0 : bound.port;
  const host = typeof bound === 'string' ? bound : bound.family === 'IPv6' ? `[${bound.address}]` : bound.address;
  return {
    address: typeof bound === 'string' ? bound : `${host}:${port}`,
    port,
    server,
    close() {
      server.close();
      return Promise.resolve();
    },
  };
}
