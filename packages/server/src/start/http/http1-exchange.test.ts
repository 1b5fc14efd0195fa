import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SliceScheduler } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { until } from '../../testing/local-cluster.ts';
import { ScriptedMemory, serveHttp1 } from '../testing/served-http1.ts';

const get = (version = '1.1') => `GET /path?a=b HTTP/${version}\r\nHost: a\r\n\r\n`;
const bodyOf = ({ text }: { text: string }) => text.slice(text.indexOf('\r\n\r\n') + 4);

test('a handler gets the target, each header value and the body, also beside an upgrade to another protocol', async (t) => {
  const { send, next } = await serveHttp1(t);
  for (const upgrade of [
    '',
    'Connection: Upgrade\r\nUpgrade: h2c\r\n',
    'Connection: Upgrade\r\nUpgrade: websocket\r\n',
  ]) {
    const head = `Host: a\r\nSet-Cookie: 1\r\nSet-Cookie: 2\r\nContent-Length: 4\r\n${upgrade}`;
    const client = send(`PUT /path?a=b HTTP/1.1\r\n${head}\r\nbody`);
    const { request, response, seen } = await next();
    await until(() => seen.hasEnded);
    const { method, target, secure, commonName, headers } = request;
    assert.deepEqual([method, target, secure, commonName, seen.body], ['PUT', '/path?a=b', false, '', 'body']);
    const entries = [...headers.entries()].filter(([name]) => name !== 'connection' && name !== 'upgrade');
    assert.equal(entries.join(' '), 'host,a set-cookie,1 set-cookie,2 content-length,4');
    assert.deepEqual([headers.get('host'), headers.get('set-cookie')], ['a', '1']);
    response.send(201, [], 'ä');
    await until(() => bodyOf(client).length === 2);
    assert.match(client.text, /^HTTP\/1.1 201 .*Content-Length: 2\r\n/s);
  }
});

test('each line of a stream is one chunk, however many writes it takes, and HTTP/1.0 has no chunks', async (t) => {
  const { send, next } = await serveHttp1(t);
  const chunks = '4\r\nline\r\nc\r\na long line.\r\n4\r\nlast\r\n5\r\nerror\r\n0\r\n\r\n';
  for (const [version, expected] of [
    ['1.1', chunks],
    ['1.0', 'linea long line.lasterror'],
  ] as const) {
    const client = send(get(version));
    const { response, seen } = await next();
    response.begin(200, [['X-A', 'b']]);
    response.begin(500, []);
    response.send(500, [], 'too late');
    assert.deepEqual([response.write('', true), response.write('line', true)], [true, true]);
    response.beginChunk?.(12);
    for (const part of ['a long', '', ' line']) response.write(part, false);
    response.write('.', true);
    response.write('last', true);
    response.write('error');
    response.end();
    response.beginChunk?.(4);
    assert.equal(response.write('late', true), true);
    await until(() => bodyOf(client).length >= expected.length);
    assert.deepEqual([bodyOf(client), seen.closes], [expected, 0]);
    assert.match(client.text, /^HTTP\/1.1 200 OK\r\nX-A: b\r\n/);
  }
});

test('the first line of a stream follows its headers without a further write', async (t) => {
  const { send, next } = await serveHttp1(t);
  const client = send(get());
  const { response } = await next();
  response.begin(200, []);
  response.write('line', true);
  await until(() => client.text.endsWith('line\r\n'));
  assert.match(client.text, /^HTTP\/1.1 200 OK\r\n.*\r\n\r\n4\r\nline\r\n$/s);
});

test('a writer of a full stream is told to wait, and learns each time that the client has read the lines', async (t) => {
  const { send, next, accepted } = await serveHttp1(t);
  const client = send(get());
  const { response, seen } = await next();
  const line = 'x'.repeat(100_000);
  response.begin(200, []);
  for (let round = 1; round <= 2; round++) {
    const listeners = accepted[0]?.listenerCount('drain') ?? 0;
    assert.deepEqual([response.write(line, true), response.write(line, true)], [false, false]);
    assert.equal(accepted[0]?.listenerCount('drain'), listeners + 1);
    seen.drains = 0;
    await until(() => client.text.length > 2 * round * line.length && seen.drains > 0);
  }
});

test('a handler learns that its client has gone, and its later writes have no effect', async (t) => {
  const { send, next } = await serveHttp1(t);
  const client = send(get());
  const { response, seen } = await next();
  client.socket.destroy();
  await until(() => seen.closes === 1);
  response.begin(200, []);
  response.beginChunk?.(4);
  assert.equal(response.write('x'.repeat(100_000), true), true);
});

test('an aborted response closes the connection without its last chunk', async (t) => {
  const { send, next } = await serveHttp1(t);
  const client = send(get());
  const { response } = await next();
  response.begin(200, []);
  response.write('part');
  await until(() => client.text.includes('part'));
  response.abort();
  await client.closed;
  assert.equal(bodyOf(client), '4\r\npart\r\n');
});

test('a request holds memory until its response ends, and its client counts as stalled only during the body', async (t) => {
  const memory = new ScriptedMemory();
  const { send, next } = await serveHttp1(t, {
    messages: { memory: memory.shared, slices: new SliceScheduler(new ManualClock()) },
  });
  const client = send('POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nbo');
  const { response, seen } = await next();
  response.budget?.reserve(10);
  const isStalled = () => {
    const { holder } = [...memory.accounts][0] ?? assert.fail();
    const sinceMs = holder.stalledSinceMs();
    const later = t.mock.method(performance, 'now', () => sinceMs + 1000);
    const result = holder.stalledSinceMs() === sinceMs;
    later.mock.restore();
    return result;
  };
  assert.deepEqual([memory.bytes, isStalled()], [10, true]);
  client.socket.write('dy');
  await until(() => seen.hasEnded);
  assert.equal(isStalled(), false);
  response.send(200, [], '');
  await until(() => memory.accounts.size === 0);
});
