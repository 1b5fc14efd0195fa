import { createConnection, type LookupFunction, type Socket } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { type Clock, connectionReasonOf, type Logger, type Random } from '@quorate/base';
import { type Connect, type ConnectionObserver, GrpcClient, type GrpcClientSettings } from '@quorate/transport';
import { gunzip } from './gunzip.ts';
import { NetByteStream } from './net-byte-stream.ts';
import { readBytesMax } from './shared-read-buffer.ts';
import { keepProbing } from './tcp-keep-alive.ts';

export interface GrpcClientNodeDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly random: Random;
  readonly observer?: ConnectionObserver;
}

export interface GrpcClientNodeSettings extends Partial<Omit<GrpcClientSettings, 'scheme'>> {
  /** `host:port` or `unix:PATH`. */
  readonly address: string;
  /** Connects over TLS with these options. Without them the connection is plain text. */
  readonly tls?: ConnectionOptions;
  /** Resolves the name of the host. The default is `dns.lookup`. */
  readonly lookup?: LookupFunction;
}

type Target =
  { readonly path: string } | { readonly host: string; readonly port: number; readonly lookup?: LookupFunction };

function parseAddress(address: string): Target {
  if (address.startsWith('unix:')) return { path: address.slice(5).replace(/^\/\/(?=\/)/, '') };
  const colon = address.lastIndexOf(':');
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/, '$1');
  return { host, port: Number(address.slice(colon + 1)) };
}

function connector(target: Target, tls: ConnectionOptions | undefined): Connect {
  return (onConnected, onFailed, onStarted) => {
    try {
      const socket = connect(target, tls, onConnected, onFailed);
      onStarted?.(() => socket.destroy());
    } catch (error) {
      // Node throws if the port is not a valid number.
      onFailed((error as Error).message);
    }
  };
}

function connect(
  target: Target,
  tls: ConnectionOptions | undefined,
  onConnected: Parameters<Connect>[0],
  onFailed: Parameters<Connect>[1],
): Socket {
  const onError = (error: NodeJS.ErrnoException) =>
    onFailed(error.message || `${error.code}`, connectionReasonOf(error));
  const ready = (socket: Socket) => {
    socket.off('error', onError);
    keepProbing(socket);
    onConnected(new NetByteStream(socket, readBytesMax));
  };
  if (tls === undefined) {
    const socket = createConnection({ ...target, noDelay: true });
    socket.once('connect', () => ready(socket));
    socket.on('error', onError);
    return socket;
  }
  // A program without TLS does not load the module, which takes a quarter of the time of importing the client.
  const { connect: connectTls } = process.getBuiltinModule('node:tls');
  const socket = connectTls({ ...target, ALPNProtocols: ['h2'], ...serverName(target), ...tls });
  socket.once('secureConnect', () => {
    if (socket.alpnProtocol === 'h2') {
      ready(socket);
    } else {
      socket.destroy();
      onFailed('the server did not agree on h2 (ALPN)');
    }
  });
  socket.on('error', onError);
  return socket;
}

/**
 * Returns the server name to send and to verify. IP addresses have none, since TLS does not allow them as server names.
 */
function serverName(target: Target): { servername?: string } {
  if ('path' in target || /^[\d.]+$|:/.test(target.host)) return {};
  return { servername: target.host };
}

/** Creates a gRPC client over TCP, TLS or a unix socket. It connects with the first call. */
export function createGrpcClient(deps: GrpcClientNodeDeps, settings: GrpcClientNodeSettings): GrpcClient {
  const { address, tls, lookup, ...rest } = settings;
  const target = { ...parseAddress(address), ...(lookup && { lookup }) };
  return new GrpcClient(
    { ...deps, connect: connector(target, tls) },
    {
      authority: 'path' in target ? 'localhost' : address,
      gunzip,
      ...rest,
      scheme: tls === undefined ? 'http' : 'https',
    },
  );
}
