import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { protocolsOfHeaders } from '@quorate/api';
import type { Refusals, SliceScheduler } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { longJsonBytes } from '@quorate/gateway';
import { WebSocket } from 'ws';
import { until } from '../../testing/local-cluster.ts';
import { ScriptedMemory, serveHttp1 } from '../testing/served-http1.ts';
import type { Http1Limits } from './http1-server.ts';

async function open(t: TestContext, limits: Http1Limits = {}, protocols: string[] = [], headers = {}) {
  const server = await serveHttp1(t, limits);
  const client = new WebSocket(`ws://127.0.0.1:${server.port}/v3/watch?a=b`, protocols, { headers });
  t.after(() => client.terminate());
  const messages: string[] = [];
  client.on('message', (data, isBinary) => messages.push(isBinary ? 'binary' : String(data)));
  const closed = new Promise((resolve) => client.once('close', resolve));
  const [[upgrade]] = await Promise.all([once(client, 'upgrade'), once(client, 'open')]);
  /** Sends a text frame that announces this size, without its content. */
  const beginFrame = (bytes: number) => {
    const head = Buffer.alloc(14);
    head.writeUInt16BE(0x81ff);
    head.writeBigUInt64BE(BigInt(bytes), 2);
    upgrade.socket.write(head);
  };
  const sendBytes = (bytes: number) => upgrade.socket.write(Buffer.alloc(bytes, 'x'));
  return { ...server, ...(await server.next()), client, messages, closed, beginFrame, sendBytes };
}

test('a WebSocket is a POST request whose frames are lines, until the client closes it', async (t) => {
  const { client, request, seen } = await open(t, {}, [], { origin: 'http://page', 'x-other': 'a' });
  const { method, target, headers, secure, commonName } = request;
  assert.deepEqual([method, target, secure, commonName], ['POST', '/v3/watch?a=b', false, '']);
  assert.deepEqual(
    [[...headers.entries()].map(([name]) => name), headers.get('origin')],
    [['host', 'origin'], 'http://page'],
  );
  assert.equal(client.extensions, '');
  client.send('one');
  client.send('two');
  client.close();
  await until(() => seen.hasEnded);
  assert.deepEqual([seen.body, seen.closes], ['one\ntwo\n', 1]);
});

test('the token of a WebSocket is in a cookie, or follows the subprotocol Bearer', async (t) => {
  for (const [name, protocols, cookie, expected] of [
    ['a token after Bearer', ['Bearer', 'offered'], '', 'Bearer offered'],
    ['a cookie beside a subprotocol', ['Bearer', 'offered'], 'a=b; token=baked; c=d', 'Bearer baked'],
    ['a cookie with a similar name', ['Bearer'], 'mytoken=x', undefined],
    ['Bearer as the last subprotocol', ['other', 'Bearer'], '', undefined],
    ['an empty cookie', [], 'token=', undefined],
  ] as const) {
    const { request, client } = await open(t, {}, [...protocols], { cookie });
    assert.deepEqual(
      [request.headers.get('authorization'), client.protocol],
      [expected, protocols[0] ? 'Bearer' : ''],
      name,
    );
  }
});

test('each line of a response is one text message, and the connection ends after the last', async (t) => {
  const { response, messages, closed, seen } = await open(t);
  const results = [response.write('one\n'), response.write('t', false), response.write(Buffer.from('wo\n'))];
  response.end();
  results.push(response.write('late\n'));
  await closed;
  await until(() => seen.hasEnded);
  assert.deepEqual([results, messages, seen.closes, seen.drains], [[true, true, true, true], ['one', 'two'], 0, 0]);
});

test('a complete response is sent line by line, and an empty or aborted one only closes the connection', async (t) => {
  for (const [name, body, expected] of [
    ['several lines', 'one\n\ntwo\n', ['one', 'two']],
    ['a buffer without a newline', Buffer.from('bytes'), ['bytes']],
    ['an empty response', '', []],
    ['an aborted response', undefined, []],
  ] as const) {
    const { response, messages, closed } = await open(t);
    if (body === undefined) response.abort();
    else response.send(400, [], body);
    await closed;
    assert.deepEqual(messages, expected, name);
  }
});

test('a writer waits above 64 KiB that the client has not read, and an end does not cut these messages off', async (t) => {
  const { response, accepted, messages, closed, seen } = await open(t);
  const socket = accepted[0] ?? assert.fail();
  /** A frame of this size has a head of four bytes. */
  const write = (frameBytes: number) => response.write('x'.repeat(frameBytes - 4));
  for (let round = 1; round <= 2; round++) {
    socket.cork();
    assert.deepEqual([write(32_768), write(32_768), write(200)], [true, true, false]);
    if (round === 2) response.end();
    assert.equal(seen.drains, round - 1);
    socket.uncork();
    await until(() => messages.length === 3 * round && seen.drains === round);
  }
  await closed;
});

test('a frame above 16 MiB closes the connection and is reported, and a frame with an error is not reported', async (t) => {
  const refused: string[] = [];
  const refusals = double<Refusals>({ report: (limit: string) => refused.push(limit) });
  const invalid = await open(t, { refusals });
  invalid.sendBytes(2);
  await invalid.closed;
  const long = await open(t, { refusals });
  long.beginFrame(16 * 1024 * 1024 + 1);
  await long.closed;
  assert.deepEqual(refused, ['request-size']);
});

test('an incomplete frame holds memory and waits for more, and a long one takes turns with other work', async (t) => {
  const [memory, shares] = [new ScriptedMemory(), new Set<string>()];
  const slices = {
    charge: (share: string, tookMs: number) =>
      shares.add(`charge ${share} ${tookMs >= 0 && tookMs < performance.now()}`),
    runSoon(work: () => void, share: string) {
      shares.add(`turn ${share}`);
      work();
    },
  };
  const messages = { memory: memory.shared, slices: double<SliceScheduler>(slices) };
  const { client, response, seen, accepted, beginFrame, sendBytes } = await open(t, { messages });
  memory.hasRoom = false;
  client.send('short');
  await until(() => seen.body === 'short\n');
  assert.deepEqual([memory.bytes, accepted[0]?.isPaused()], [0, false]);
  beginFrame(longJsonBytes + 100);
  await until(() => memory.bytes === 14);
  assert.equal(accepted[0]?.isPaused(), true);
  memory.resume();
  sendBytes(longJsonBytes - 14);
  await until(() => memory.bytes === longJsonBytes);
  assert.deepEqual([...shares], []);
  sendBytes(1);
  await until(() => memory.bytes === longJsonBytes + 1);
  assert.deepEqual([...shares], ['turn parse']);
  sendBytes(113);
  await until(() => seen.body.length > longJsonBytes);
  response.budget?.reserve(7);
  assert.deepEqual([[...shares], memory.bytes], [['turn parse', 'charge parse true'], 7]);
  client.terminate();
  await until(() => memory.accounts.size === 0);
});

test('the dashboard sends its headers as subprotocols, but cannot ask for the user of a certificate', async (t) => {
  const sent = { authorization: 'a.1', 'grpc-metadata-hasleader': 'true', 'quorate-certificate': 'use' };
  const others = { cookie: 'token=baked', 'user-agent': 'browser' };
  const { request, client, response, closed } = await open(t, {}, protocolsOfHeaders(sent), others);
  const { host: _, ...headers } = Object.fromEntries(request.headers.entries());
  assert.deepEqual(headers, { authorization: 'a.1', 'grpc-metadata-hasleader': 'true', 'user-agent': 'browser' });
  assert.equal(client.protocol, 'quorate-headers');
  response.end();
  assert.equal(await closed, 1005);
});
