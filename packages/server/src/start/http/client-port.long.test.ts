import assert from 'node:assert/strict';
import { on, once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import * as http2 from 'node:http2';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { after, before, describe, test } from 'node:test';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { WebSocket } from 'ws';
import type { RunningMember } from '../start-member.ts';
import { startQuorate } from '../start-quorate.ts';

const watchFoo = '{"create_request":{"key":"Zm9v"}}';
const limited = { timeout: 60_000 };

interface WatchResult {
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly events: { kv: { value: string } }[];
}

/** Returns a function that waits for the next response of a watch. Each line or frame contains one response. */
function resultsOf(source: Readable | WebSocket): () => Promise<WatchResult> {
  const texts = source instanceof WebSocket ? on(source, 'message') : on(createInterface(source), 'line');
  return async () => JSON.parse(String((await texts.next()).value?.[0])).result;
}

/** Resolves when the stream is closed, with or without an error. */
function whenClosed(stream: Readable): Promise<void> {
  stream.on('error', () => {});
  return new Promise((resolve) => stream.once('close', resolve));
}

async function put(url: string, value: string, key = 'foo'): Promise<void> {
  const body = JSON.stringify({ key: btoa(key), value: btoa(value) });
  assert.equal((await fetch(`${url}/v3/kv/put`, { method: 'POST', body })).status, 200);
}

const firstValue = ({ events }: WatchResult) => atob(events[0]?.kv.value ?? '');

describe('a client port without TLS', () => {
  let member: RunningMember;
  let url: string;

  before(async () => {
    member = await startQuorate({ inMemory: true });
    url = member.clientUrls[0] as string;
  });
  after(() => member.stop());

  test('a watch sends responses while its request is open, and accepts further requests', limited, async () => {
    const request = httpRequest(`${url}/v3/watch`, { method: 'POST' });
    request.write(watchFoo);
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    assert.equal(response.headers['grpc-metadata-content-type'], 'application/grpc');
    const next = resultsOf(response);
    assert.ok(await next());
    await put(url, 'one');
    assert.equal(firstValue(await next()), 'one');
    request.write('{"cancel_request":{"watch_id":0}}');
    assert.equal((await next()).canceled, true);
    const closed = whenClosed(response);
    request.destroy();
    await closed;
  });

  test('a request with an unsupported upgrade is served without the upgrade', async () => {
    const socket = connect(Number(new URL(url).port), '127.0.0.1');
    const body = '{"key":"Zm9v"}';
    socket.write(
      `POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAM\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
    );
    let received = '';
    while (!received.includes('raft_term')) received += String((await once(socket, 'data'))[0]);
    assert.match(received, /^HTTP\/1\.1 200 OK\r\n/);
    // The connection remains usable.
    socket.write('GET /version HTTP/1.1\r\nHost: a\r\n\r\n');
    assert.match(String((await once(socket, 'data'))[0]), /etcdserver/);
    socket.destroy();
  });

  test('a WebSocket has one frame for each request and each response', limited, async () => {
    const socket = new WebSocket(`${url.replace('http', 'ws')}/v3/watch`, ['Bearer', 'some-token']);
    const next = resultsOf(socket);
    await once(socket, 'open');
    assert.equal(socket.protocol, 'Bearer');
    socket.send(watchFoo);
    assert.equal((await next()).created, true);
    await put(url, 'two');
    assert.equal(firstValue(await next()), 'two');
    // A malformed request half-closes the call, like the end of a body.
    socket.send('x');
    await put(url, 'three');
    assert.equal(firstValue(await next()), 'three');
    socket.close();
    await once(socket, 'close');
  });

  test('a large response arrives completely', limited, async () => {
    for (let i = 0; i < 3; i++) await put(url, 'x'.repeat(100_000), `large${i}`);
    const range = JSON.stringify({ key: btoa('large'), range_end: btoa('largf') });
    const response = await fetch(`${url}/v3/kv/range`, { method: 'POST', body: range });
    const text = await response.text();
    assert.deepEqual([response.status, response.headers.get('transfer-encoding')], [200, 'chunked']);
    const { kvs } = JSON.parse(text) as { kvs: { value: string }[] };
    assert.deepEqual(
      kvs.map(({ value }) => Buffer.from(value, 'base64').length),
      [100_000, 100_000, 100_000],
    );
  });

  test('a client that does not read its WebSocket makes its watch slow, and loses no event', limited, async () => {
    const socket = new WebSocket(`${url.replace('http', 'ws')}/v3/watch`);
    const next = resultsOf(socket);
    await once(socket, 'open');
    socket.send(watchFoo);
    await next();
    socket.pause();
    const isSlow = async () =>
      /^etcd_debugging_mvcc_slow_watcher_total 1$/m.test(await (await fetch(`${url}/metrics`)).text());
    let written = 0;
    while (!(await isSlow())) {
      assert.ok(written++ < 500, 'the watch becomes slow');
      await put(url, `${written} ${'x'.repeat(200_000)}`);
    }
    socket.resume();
    for (let seen = 0; seen < written;) {
      const { events } = await next();
      for (const { kv } of events) assert.equal(atob(kv.value).split(' ')[0], String(++seen));
    }
    socket.terminate();
  });

  test('a WebSocket receives errors as lines and ends without a close frame', limited, async () => {
    const socket = new WebSocket(`${url.replace('http', 'ws')}/v3/nothing`);
    const closed = once(socket, 'close');
    const [frame] = await once(socket, 'message');
    assert.deepEqual(JSON.parse(String(frame)), { code: 5, message: 'Not Found' });
    assert.equal((await closed)[0], 1006);
  });

  test('a WebSocket on another path gets an ordinary response', async () => {
    const socket = new WebSocket(`${url.replace('http', 'ws')}/nothing`);
    const [error] = await once(socket, 'error');
    assert.match(String(error), /404/);
  });

  test('HTTP/2 without TLS serves only gRPC', async () => {
    const session = http2.connect(url);
    const stream = session.request({ ':path': '/health' });
    const [headers] = await once(stream, 'response');
    assert.equal(headers[':status'], 415);
    session.destroy();
  });
});

test('open streams and idle connections do not delay a stop', limited, async () => {
  const member = await startQuorate({ inMemory: true });
  const url = member.clientUrls[0] as string;
  const idle = connect(Number(new URL(url).port), '127.0.0.1');
  idle.write('GET /health HTTP/1.1\r\nHost: a\r\n\r\n');
  await once(idle, 'data');
  const watch = httpRequest(`${url}/v3/watch`, { method: 'POST' });
  watch.on('error', () => {});
  watch.end(watchFoo);
  const [response] = (await once(watch, 'response')) as [IncomingMessage];
  const closed = [whenClosed(idle), whenClosed(response)];
  response.resume();
  idle.resume();
  await member.stop();
  await Promise.all(closed);
});

test('HTTP/2 over TLS serves the gateway and gRPC on one port', limited, async (t) => {
  const files = new CertificateFolder();
  t.after(() => files.remove());
  const { certFile, keyFile } = new Authority().issueFiles(files);
  const flags = { 'cert-file': certFile, 'key-file': keyFile };
  const member = await startQuorate({ inMemory: true, clientUrls: ['https://127.0.0.1:0'], flags });
  const session = http2.connect(member.clientUrls[0] as string, { rejectUnauthorized: false });
  t.after(() => {
    session.destroy();
    return member.stop();
  });
  const post = (path: string) => session.request({ ':method': 'POST', ':path': path });
  const watch = post('/v3/watch');
  const next = resultsOf(watch);
  watch.write(watchFoo);
  await next();
  const putting = post('/v3/kv/put');
  putting.end('{"key":"Zm9v","value":"YQ=="}');
  const [headers] = await once(putting, 'response');
  assert.deepEqual([headers[':status'], headers['access-control-allow-origin']], [200, undefined]);
  assert.equal(firstValue(await next()), 'a');
  watch.write('{"cancel_request":{}}');
  assert.equal((await next()).canceled, true);
  const large = { key: 'Zg==', value: Buffer.alloc(200_000).toString('base64') };
  const putLarge = post('/v3/kv/put');
  putLarge.end(JSON.stringify(large));
  await once(putLarge, 'response');
  const range = post('/v3/kv/range');
  range.end('{"key":"Zg=="}');
  let text = '';
  for await (const chunk of range.setEncoding('utf8')) text += chunk;
  assert.equal((JSON.parse(text) as { kvs: { value: string }[] }).kvs[0]?.value, large.value);
  const grpc = session.request({
    ':method': 'POST',
    ':path': '/etcdserverpb.KV/Range',
    'content-type': 'application/grpc',
    te: 'trailers',
  });
  grpc.end(Buffer.from([0, 0, 0, 0, 3, 0x0a, 1, 0x61]));
  const [grpcHeaders] = await once(grpc, 'response');
  assert.equal(grpcHeaders['content-type'], 'application/grpc');
});
