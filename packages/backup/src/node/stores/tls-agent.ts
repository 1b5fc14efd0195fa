import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import tls from 'node:tls';
import { type HttpProxy, hostOf, portOf } from './proxy-settings.ts';
import { type StoreError, targetError, transientError } from './store-error.ts';

/** Tells the agent how to open a connection if it has no idle one. */
export interface Route {
  readonly server: URL;
  readonly proxy: HttpProxy | undefined;
  /** Stops the attempt to connect. */
  readonly signal: AbortSignal;
}

export type RoutedOptions = https.RequestOptions & { readonly route: Route };

type Connect = (this: https.Agent, options: tls.ConnectionOptions) => tls.TLSSocket;

/** Node's agent caches TLS sessions in this method, which its types omit. */
const { createConnection: startTls } = https.Agent.prototype as unknown as { createConnection: Connect };

/** Keeps TLS connections, directly or through the tunnel of a proxy. Each request must have {@link RoutedOptions}. */
export class TlsAgent extends https.Agent {
  private readonly tcpSockets = new WeakMap<net.Socket, net.Socket>();

  /** Returns the TCP connection below a socket. It counts each received byte, while TLS counts only whole records. */
  tcpSocketOf(socket: net.Socket): net.Socket {
    return this.tcpSockets.get(socket) ?? socket;
  }

  override createConnection(
    options: http.ClientRequestArgs,
    callback?: (error: Error | null, socket: net.Socket) => void,
  ): undefined {
    const { server, proxy, signal } = (options as RoutedOptions).route;
    const peer = proxy?.url ?? server;
    const { lookup } = this.options;
    const tcp = net.connect({ host: hostOf(peer), port: portOf(peer), lookup, noDelay: true, keepAlive: true });
    const connect = async (): Promise<net.Socket> => {
      await once(tcp, 'connect', { signal });
      const socket = proxy === undefined ? tcp : await this.openTunnel(tcp, { server, proxy, signal });
      const secure = startTls.call(this, { ...(options as tls.ConnectionOptions), socket });
      this.tcpSockets.set(secure, tcp);
      return afterHandshake(secure, signal);
    };
    connect().then(
      (socket) => callback?.(null, socket),
      (error: Error) => callback?.(error, tcp.destroy()),
    );
  }

  private async openTunnel(tcp: net.Socket, route: Route & { readonly proxy: HttpProxy }): Promise<net.Socket> {
    const { server, proxy, signal } = route;
    const options = { socket: tcp, host: hostOf(proxy.url), servername: serverNameOf(proxy.url), ca: this.options.ca };
    const socket = proxy.url.protocol === 'https:' ? await afterHandshake(tls.connect(options), signal) : tcp;
    const path = `${server.hostname}:${portOf(server)}`;
    const headers = { ...proxy.headers, host: path, connection: 'keep-alive' };
    const request = http.request({ method: 'CONNECT', path, headers, createConnection: () => socket });
    // The request also fails after an abort, when nothing waits for it.
    request.on('error', () => {}).end();
    const [{ statusCode = 0 }] = (await once(request, 'connect', { signal })) as [http.IncomingMessage];
    if (statusCode < 200 || statusCode >= 300) throw proxyError(proxy, server, statusCode);
    // The TLS socket above reports the errors from now on.
    return socket.on('error', () => {});
  }
}

/**
 * A request must not get its socket during the handshake. Node.js would take the server's part of the handshake for
 * an unexpected response, and close the connection.
 */
async function afterHandshake(socket: tls.TLSSocket, signal: AbortSignal): Promise<tls.TLSSocket> {
  // The socket can also fail after an abort, when nothing waits for it.
  await once(
    socket.on('error', () => {}),
    'secureConnect',
    { signal },
  );
  return socket;
}

/** TLS sends only names to the server, and no addresses. */
export function serverNameOf(url: URL): string {
  return net.isIP(hostOf(url)) === 0 ? url.hostname : '';
}

export function proxyError({ url }: HttpProxy, server: URL, status: number): StoreError {
  const refusal = `the proxy ${url.origin} has refused the request to ${server.origin} with HTTP status ${status}`;
  if (status === 407) return targetError(`${refusal}: its URL needs the right user and password`);
  return status >= 500 || status === 408 || status === 429 ? transientError(refusal) : targetError(refusal);
}
