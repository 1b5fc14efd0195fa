import assert from 'node:assert/strict';
import { createServer, type RequestListener } from 'node:http';
import { connect, type Socket, type TcpNetConnectOpts } from 'node:net';
import { type TestContext, test } from 'node:test';
import { listenOnLoopback } from '../testing/servers.ts';
import { Forwarder, isForwarded } from './forwarder.ts';

async function listen(t: TestContext, listener: RequestListener): Promise<URL> {
  return new URL(`http://127.0.0.1:${await listenOnLoopback(t, createServer(listener))}`);
}

/** Returns a server that forwards to these endpoints. */
function front(t: TestContext, ...endpoints: URL[]): Promise<URL> {
  const forwarder = new Forwarder(endpoints, {}, () => {}, 500);
  return listen(t, (request, response) => void forwarder.forward(request, response));
}

const nobody = new URL('http://127.0.0.1:1');

test('a request goes to the first endpoint that can be reached, and streams come through at once', async (t) => {
  let finish = () => {};
  const member = await listen(t, (request, response) => {
    request.resume();
    response.writeHead(200, { 'Content-Type': 'application/json' });
    response.write(`first ${request.method} ${request.url} ${request.headers.authorization}\n`);
    finish = () => response.end('last\n');
  });
  const url = new URL('/v3/watch?x=1', await front(t, nobody, member));
  const response = await fetch(url, { method: 'POST', body: '{}', headers: { authorization: 'token' } });
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  assert.equal((await reader?.read())?.value, 'first POST /v3/watch?x=1 token\n');
  finish();
  assert.equal((await reader?.read())?.value, 'last\n');
});

test('the page can choose the endpoint', async (t) => {
  const answering = (text: string) => listen(t, (_, response) => response.end(text));
  const [first, second] = [await answering('first'), await answering('second')];
  const url = await front(t, first, second);
  const answer = async (path: string) => (await fetch(new URL(path, url))).text();
  assert.deepEqual(
    [await answer('/v3/x?endpoint=1'), await answer('/v3/x?endpoint=2'), await answer('/v3/x')],
    ['second', 'first', 'first'],
  );
  const lost = await fetch(new URL('/v3/x?endpoint=0', await front(t, nobody, second)));
  assert.equal(lost.status, 502);
});

test('a request that an endpoint may have processed is not sent to another one', async (t) => {
  const received: string[] = [];
  const failing = await listen(t, (request) => {
    received.push('failing');
    request.socket.destroy();
  });
  const other = await listen(t, (_, response) => {
    received.push('other');
    response.end();
  });
  const response = await fetch(new URL('/v3/kv/put', await front(t, failing, other)), { method: 'POST', body: '{}' });
  assert.deepEqual([response.status, received], [502, ['failing']]);
});

test('a write is not sent to another endpoint if the route to its member is lost after the request', async (t) => {
  const sockets: Socket[] = [];
  const createConnection = (options: object) => {
    const { host, port } = options as TcpNetConnectOpts;
    sockets.push(connect(port, host));
    return sockets.at(-1) as Socket;
  };
  const noRoute = Object.assign(new Error('read EHOSTUNREACH'), { code: 'EHOSTUNREACH', syscall: 'read' });
  const lost = await listen(t, () => sockets[0]?.destroy(noRoute));
  const other = await listen(t, (_, response) => response.end());
  const forwarder = new Forwarder([lost, other], { createConnection }, () => {});
  const url = await listen(t, (request, response) => void forwarder.forward(request, response));
  assert.equal((await fetch(new URL('/v3/kv/put', url), { method: 'POST', body: '{}' })).status, 502);
});

test('a read goes to the next endpoint if one is silent, and waits for one that is only slow', async (t) => {
  const silent = await listen(t, () => {});
  let finish = () => {};
  let probes = 0;
  const slow = await listen(t, (request, response) => {
    if (request.url !== '/') {
      finish = () => response.end('late');
      return;
    }
    response.end();
    if (++probes === 4) finish();
  });
  const response = await fetch(new URL('/v3/kv/range', await front(t, silent, slow)), { method: 'POST', body: '{}' });
  assert.equal(await response.text(), 'late');
});

test('only the paths that the page needs are forwarded', () => {
  for (const url of ['/v3/kv/range', '/metrics', '/health?serializable=true', '/readyz/x'])
    assert.ok(isForwarded(url), url);
  for (const url of ['/', '/debug/vars', '/metricsx', '/raft', '/v3', '/v3/../debug/vars', '/v3/%2e%2e/debug/vars'])
    assert.ok(!isForwarded(url), url);
});

test('the page learns why no endpoint can be reached, and whether the endpoint is silent', async (t) => {
  const outageOf = async (endpoint: URL) => {
    const response = await fetch(new URL('/v3/kv/range', await front(t, endpoint)));
    return ((await response.json()) as { outage: unknown }).outage;
  };
  const refused = `${nobody.origin}: connect ECONNREFUSED ${nobody.host}.`;
  assert.deepEqual(await outageOf(nobody), { problem: refused, isTimeout: false });
  const silent = await listen(t, () => {});
  const problem = `${silent.origin}: ${silent.host} does not respond.`;
  assert.deepEqual(await outageOf(silent), { problem, isTimeout: true });
});
