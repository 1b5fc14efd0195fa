import type { IncomingMessage } from 'node:http';
import { connect, isIP, type LookupFunction, type OnReadOpts, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectSecurely, type TLSSocket } from 'node:tls';
import { NameResolver, nodeClock } from '@quorate/base/node';
import { handshakeTimeoutMs, type TlsMaterial, verifyServerOptions } from '@quorate/tls/node';
import { keepProbing } from '@quorate/transport/node';
import type { PeerRequest } from '../peer-http.ts';

/** Where a peer URL leads. */
export interface PeerTarget {
  readonly isSecure: boolean;
  readonly address: { readonly socketPath: string } | { readonly host: string; readonly port?: string };
  /** The value of the header `Host`. */
  readonly authority: string;
}

/** @throws TypeError for an invalid URL */
export function peerTarget(url: string): PeerTarget {
  const unix = /^(unixs?):\/\/(.*)$/.exec(url);
  if (unix !== null) {
    const socketPath = (unix[2] as string).replace(/\/$/, '');
    return { isSecure: unix[1] === 'unixs', address: { socketPath }, authority: 'localhost' };
  }
  const { protocol, hostname, host: authority, port } = new URL(url);
  const host = hostname.replace(/^\[|\]$/g, '');
  return { isSecure: protocol === 'https:', address: port === '' ? { host } : { host, port }, authority };
}

const portOf = ({ port }: { readonly port?: string }, isSecure: boolean): number =>
  Number(port ?? (isSecure ? 443 : 80));

/** Sets the options of a new socket, and calls `fail` if it does not connect in time. */
export function prepareSocket(
  socket: Socket,
  isSecure: boolean,
  dialTimeoutMs: number,
  fail: (error: Error) => void,
): void {
  let timer = nodeClock.setTimer(dialTimeoutMs, () => fail(new Error('dial timeout')));
  socket.once('connect', () => {
    timer.cancel();
    socket.setNoDelay(true);
    keepProbing(socket);
    if (!isSecure) return;
    timer = nodeClock.setTimer(handshakeTimeoutMs, () => fail(new Error('TLS handshake timeout')));
    socket.once('secureConnect', () => timer.cancel());
  });
  socket.once('close', () => timer.cancel());
}

export interface PeerConnectOptions {
  /** The time in which a connection must be established. etcd uses 1 s plus an election timeout. */
  readonly dialTimeoutMs: number;
  /** The certificates for `https` and `unixs` URLs. */
  readonly tls?: TlsMaterial;
}

export interface PeerSocketOptions extends PeerConnectOptions {
  readonly lookup?: LookupFunction;
}

/**
 * Opens a connection, and calls `fail` if it is not established in time.
 * @throws errors of invalid certificates
 */
export function connectPeer(
  target: PeerTarget,
  onread: OnReadOpts,
  options: PeerSocketOptions,
  fail: (error: Error) => void,
): Socket {
  // If the files have changed, only later connections use them. A connection that fails for this reason is retried.
  if (target.isSecure) void options.tls?.refresh();
  const socket = openSocket(target, onread, options);
  prepareSocket(socket, target.isSecure, options.dialTimeoutMs, fail);
  if (target.isSecure) options.tls?.watchServer(socket as TLSSocket);
  return socket;
}

function openSocket({ isSecure, address }: PeerTarget, onread: OnReadOpts, { tls, lookup }: PeerSocketOptions): Socket {
  if ('socketPath' in address) {
    const where = { path: address.socketPath, onread };
    return isSecure ? connectSecurely({ ...where, ...secureOptions(tls) }) : connect(where);
  }
  const { host } = address;
  const where = { host, port: portOf(address, isSecure), onread, lookup };
  if (!isSecure) return connect(where);
  // A name goes into the handshake, an address does not (RFC 6066).
  const name = isIP(host) === 0 ? { servername: host } : {};
  return connectSecurely({ ...where, ...name, ALPNProtocols: ['http/1.1'], ...secureOptions(tls) });
}

/** Returns the options of a connection with TLS. A member without TLS files still verifies a peer with an https URL. */
export function secureOptions(tls: TlsMaterial | undefined): ConnectionOptions {
  return tls?.clientOptions ?? verifyServerOptions();
}

/** Returns the request line and the headers, with the empty line after them. */
export function requestHead({ authority }: PeerTarget, { method, path, headers, body }: PeerRequest): string {
  let head = `${method} ${path} HTTP/1.1\r\nHost: ${authority}\r\n`;
  for (const [name, value] of Object.entries(headers)) head += `${name}: ${value}\r\n`;
  if (body !== undefined) head += `Content-Length: ${body.length}\r\n`;
  return `${head}\r\n`;
}

/** Tells what happens to a new connection to a peer URL. It makes no TLS handshake. */
export function probePeer(url: string, timeoutMs: number): Promise<'accepted' | 'refused' | 'failed'> {
  return new Promise((resolve) => {
    const { address, isSecure } = peerTarget(url);
    const resolver = new NameResolver();
    const socket =
      'socketPath' in address
        ? connect(address.socketPath)
        : connect({ host: address.host, port: portOf(address, isSecure), lookup: resolver.lookup });
    socket.on('close', () => resolver.cancel());
    prepareSocket(socket, false, timeoutMs, (error) => socket.destroy(error));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'ECONNREFUSED' ? 'refused' : 'failed'));
    socket.on('connect', () => {
      socket.destroy();
      resolve('accepted');
    });
  });
}

/** Returns a header of a request or a response. */
export function headerOf({ headers }: IncomingMessage, name: string): string | undefined {
  const value = headers[name];
  return Array.isArray(value) ? value.join(', ') : value;
}
