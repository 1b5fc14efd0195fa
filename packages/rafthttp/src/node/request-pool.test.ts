import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { after, test } from 'node:test';
import { utf8FromBytes } from '@quorate/base';
import type { PeerExchange } from '../peer-http.ts';
import { RequestPool, responseBytesMax } from './request-pool.ts';

const closers: (() => void)[] = [];
after(() => {
  for (const close of closers) close();
});

/** Starts a server that passes each request to `respond`, and a pool for it. */
async function startServer(respond: (socket: Socket, path: string) => void) {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    socket.on('error', () => {});
    socket.on('data', (bytes: Buffer) => respond(socket, /^(?:GET|POST) (\S+)/.exec(String(bytes))?.[1] ?? ''));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const pool = new RequestPool({ dialTimeoutMs: 1000 });
  closers.push(
    () => pool.close(),
    () => void server.close(),
  );
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    sockets,
    post: (path: string, isRepeatable: boolean) =>
      pool.request({ method: 'POST', url, path, headers: {}, isRepeatable }),
    get: (path: string, fresh = false) => pool.request({ method: 'GET', url, path, headers: {} }, fresh),
  };
}

const responseTo = (path: string, headers = '') =>
  `HTTP/1.1 200 OK\r\nContent-Length: ${path.length}\r\n${headers}\r\n${path}`;

async function bodyOf({ reply }: PeerExchange): Promise<string> {
  return utf8FromBytes((await reply).body);
}

test('a connection is used again, but not by two requests at the same time', async () => {
  const { sockets, get } = await startServer((socket, path) => socket.write(responseTo(path)));
  for (const path of ['/a', '/bb', '/']) assert.equal(await bodyOf(get(path)), path);
  assert.equal(sockets.length, 1);
  assert.deepEqual(await Promise.all([get('/a'), get('/b'), get('/c')].map(bodyOf)), ['/a', '/b', '/c']);
  assert.equal(sockets.length, 3);
});

test('a fresh request opens its own connection, and closes it after the response', async () => {
  const { sockets, get } = await startServer((socket, path) => socket.write(responseTo(path)));
  await get('/a').reply;
  assert.equal(await bodyOf(get('/b', true)), '/b');
  const fresh = sockets[1] as Socket;
  if (!fresh.closed) await once(fresh, 'close');
  assert.equal(await bodyOf(get('/c')), '/c');
  assert.equal(sockets.length, 2);
});

test('a POST whose reused connection breaks before the response is sent again only if it is repeatable', async () => {
  const handled: string[] = [];
  const used = new Set<Socket>();
  const { get, post } = await startServer((socket, path) => {
    handled.push(path);
    if (used.has(socket)) socket.resetAndDestroy();
    else socket.write(responseTo(path));
    used.add(socket);
  });
  await get('/first').reply;
  assert.equal(await bodyOf(post('/leases', true)), '/leases');
  await assert.rejects(post('/raft', false).reply, { code: 'peer/unreachable' });
  assert.deepEqual(handled, ['/first', '/leases', '/leases', '/raft']);
});

test('a connection that the server wants to close is not used again', async () => {
  const { sockets, get } = await startServer((socket, path) => socket.write(responseTo(path, 'Connection: close\r\n')));
  assert.deepEqual([await bodyOf(get('/a')), await bodyOf(get('/b'))], ['/a', '/b']);
  assert.equal(sockets.length, 2);
});

test('a response without a length ends with the connection', async () => {
  const { get } = await startServer((socket, path) => socket.end(`HTTP/1.0 200 OK\r\n\r\n${path}`));
  assert.equal(await bodyOf(get('/whole')), '/whole');
});

test('a cancelled request rejects, and a late cancellation does not affect the next request', async () => {
  const { get } = await startServer((socket, path) => {
    if (path !== '/never') setImmediate(() => socket.write(responseTo(path)));
  });
  const first = get('/a');
  await first.reply;
  const second = get('/b');
  first.cancel();
  assert.equal(await bodyOf(second), '/b');
  const never = get('/never');
  never.cancel();
  await assert.rejects(never.reply, { code: 'peer/unreachable' });
});

test('invalid, cut and too long responses are errors', async () => {
  const { get } = await startServer((socket, path) => {
    if (path === '/invalid') socket.write('hello\r\n\r\n');
    else if (path === '/cut') socket.end('HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n1234');
    else socket.write(`HTTP/1.1 200 OK\r\nContent-Length: ${responseBytesMax + 1}\r\n\r\n`);
    if (path === '/long') socket.write(new Uint8Array(responseBytesMax + 1));
  });
  for (const path of ['/invalid', '/cut', '/long'])
    await assert.rejects(get(path).reply, { code: 'peer/unreachable' }, path);
});
