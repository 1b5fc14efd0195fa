import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import type { Duplex } from 'node:stream';
import type { TestContext } from 'node:test';
import { setTimeout } from 'node:timers/promises';

/** Describes a slow link. It moves `bytes` at a time, every 10 ms. */
export interface Pace {
  readonly bytes: number;
  /** The link accepts everything at once and forwards it later, as a proxy with large buffers does. */
  readonly isBuffered?: boolean;
  /** The link stops for good after this many bytes. */
  readonly bytesMax?: number;
}

export interface Link {
  readonly up?: Pace;
  readonly down?: Pace;
}

export interface MockProxy {
  url: string;
  readonly requests: http.IncomingMessage[];
  /** Replaces the response to the next requests for a tunnel. */
  readonly refusals: (number | 'silence')[];
}

const stepMs = 10;
const catchUpMsMax = 100;

/** Starts a server on loopback and returns its port. The server and its connections end with the test. */
export async function listen(t: TestContext, server: net.Server): Promise<number> {
  const sockets: net.Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket));
  t.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as net.AddressInfo).port;
}

/** Returns a URL that leads to the server of `url` over a link. */
export async function startLink(t: TestContext, url: string, link: Link): Promise<string> {
  const { protocol, port } = new URL(url);
  const server = net.createServer((socket) => join(socket, port, link));
  return `${protocol}//127.0.0.1:${await listen(t, server)}`;
}

/** Starts a proxy that takes every host for loopback. */
export async function startProxy(t: TestContext, options: Link & { tls?: https.ServerOptions } = {}) {
  const proxy: MockProxy = { url: '', requests: [], refusals: [] };
  const server: http.Server = options.tls === undefined ? http.createServer() : https.createServer(options.tls);
  server.on('request', (incoming, response) => {
    proxy.requests.push(incoming);
    const { port, pathname, search } = new URL(incoming.url ?? '');
    const { 'proxy-authorization': _, ...headers } = incoming.headers;
    const forwarded = http.request({
      host: '127.0.0.1',
      port,
      method: incoming.method,
      path: pathname + search,
      headers,
    });
    forwarded.on('response', (reply) => reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers)));
    incoming.pipe(forwarded).on('error', () => response.destroy());
  });
  server.on('connect', (incoming, socket) => {
    proxy.requests.push(incoming);
    const status = proxy.refusals.shift() ?? 200;
    socket.on('error', () => {});
    if (status === 'silence') return void socket.resume();
    socket.write(`HTTP/1.1 ${status} ${http.STATUS_CODES[status]}\r\n\r\n`);
    if (status === 200) join(socket, incoming.url?.split(':').at(-1) ?? '', options);
  });
  proxy.url = `${options.tls === undefined ? 'http' : 'https'}://127.0.0.1:${await listen(t, server)}`;
  return proxy;
}

function join(client: Duplex, port: string, { up, down }: Link): void {
  const server = net.connect({ host: '127.0.0.1', port: Number(port), noDelay: true });
  const close = (): void => {
    client.destroy();
    server.destroy();
  };
  for (const socket of [client, server]) socket.on('error', close).on('close', close);
  forward(client, server, up).catch(close);
  forward(server, client, down).catch(close);
}

async function forward(from: Duplex, to: Duplex, pace: Pace | undefined): Promise<void> {
  if (pace === undefined) return void from.pipe(to);
  let forwardedBytes = 0;
  let dueMs = performance.now();
  let sending = Promise.resolve();
  const send = async (chunk: Buffer): Promise<void> => {
    for (let start = 0; start < chunk.length && !to.destroyed; start += pace.bytes) {
      const slice = chunk.subarray(start, start + pace.bytes);
      forwardedBytes += slice.length;
      if (forwardedBytes > (pace.bytesMax ?? Infinity)) return void (await once(to, 'close').catch(() => {}));
      to.write(slice);
      // The link catches up after late timers, so that a busy machine does not lower its rate.
      dueMs = Math.max(dueMs, performance.now() - catchUpMsMax) + (stepMs * slice.length) / pace.bytes;
      const delayMs = dueMs - performance.now();
      if (delayMs > 0) await setTimeout(delayMs);
    }
  };
  for await (const chunk of from) {
    sending = sending.then(() => send(chunk));
    if (pace.isBuffered !== true) await sending;
  }
}
