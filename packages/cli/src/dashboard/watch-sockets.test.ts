import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, get, type IncomingMessage, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { protocolsOfHeaders } from '@quorate/api';
import { Authority } from '@quorate/tls/testing';
import { listenOnLoopback } from '../testing/servers.ts';
import { Site, type Tls } from './site.ts';

async function open(t: TestContext, tls: Tls = {}) {
  const member = createServer();
  const endpoints = [new URL(`http://127.0.0.1:${await listenOnLoopback(t, member)}`)];
  const deps = { dashboard: { respond: () => assert.fail() }, log: () => {} };
  const site = new Site(deps, { endpoints, tls, pageRules: { origins: ['http://front.example'] } });
  const url = `http://127.0.0.1:${await listenOnLoopback(t, site.server)}`;
  /** Starts a watch, and collects its messages until the socket closes. */
  const watch = (headers: Record<string, string> = {}) => {
    const socket = new WebSocket(`${url}/v3/watch?endpoint=0`, protocolsOfHeaders(headers));
    const messages: string[] = [];
    socket.onopen = () => socket.send('{"a":1}');
    socket.onmessage = ({ data }) => messages.push(data);
    return { socket, messages: once(socket, 'close').then(() => messages) };
  };
  const nextRequest = () => once(member, 'request') as Promise<[IncomingMessage, ServerResponse]>;
  return { site, url, member, watch, nextRequest };
}

/** Returns the status of the response to a browser's upgrade. */
function upgradeStatus(url: string, headers: Record<string, string>, carried: Record<string, string> = {}) {
  const upgrade = {
    connection: 'upgrade',
    upgrade: 'websocket',
    'accept-language': 'en',
    'sec-websocket-version': '13',
    'sec-websocket-key': btoa('0123456789abcdef'),
    'sec-websocket-protocol': protocolsOfHeaders(carried).join(', '),
  };
  return new Promise<number | undefined>((resolve, reject) => {
    const onAnswer = ({ statusCode, socket }: IncomingMessage) => {
      socket.destroy();
      resolve(statusCode);
    };
    get(url, { agent: false, headers: { ...upgrade, ...headers } }, onAnswer)
      .on('upgrade', onAnswer)
      .on('error', reject);
  });
}

test('a watch reaches the member as a POST request, and each line of the response is a message', async (t) => {
  const { watch, nextRequest } = await open(t);
  const { messages } = watch({ authorization: 'a.1', 'grpc-metadata-hasleader': 'true' });
  const [request, response] = await nextRequest();
  const { method, headers } = request;
  assert.deepEqual(
    [method, headers.authorization, headers['grpc-metadata-hasleader'], await text(request)],
    ['POST', 'a.1', 'true', '{"a":1}'],
  );
  const long = 'ä'.repeat(3_000_000);
  response.end(`one\n${long}\nno line end`);
  assert.deepEqual(await messages, ['one', long, 'no line end']);
});

test('the request to the member ends with the socket, and the socket with the connection to the member', async (t) => {
  const { watch, nextRequest } = await open(t);
  for (const side of ['page', 'member']) {
    const { socket, messages } = watch();
    const [, response] = await nextRequest();
    response.write('one\n');
    await once(socket, 'message');
    const closed = once(response, 'close');
    if (side === 'page') socket.close();
    else response.destroy();
    await closed;
    assert.deepEqual(await messages, ['one'], side);
  }
});

test('a socket gets the reason of an outage', async (t) => {
  const { watch, member } = await open(t);
  await once(member.close(), 'close');
  const [message = ''] = await watch().messages;
  assert.match(JSON.parse(message).outage.problem, /ECONNREFUSED/);
});

test('only the own page and listed origins open a socket, and only for a watch', async (t) => {
  const { url, member } = await open(t);
  const address = `${url}/v3/watch`;
  for (const origin of [url, 'http://front.example']) assert.equal(await upgradeStatus(address, { origin }), 101);
  for (const origin of ['http://other.example', 'http://127.0.0.1:1', 'null'])
    assert.equal(await upgradeStatus(address, { origin }), 403, origin);
  assert.equal(await upgradeStatus(address, { origin: 'http://rebound.example', host: 'rebound.example' }), 403);
  member.on('request', (_request, response) => response.writeHead(405).end());
  assert.equal(await upgradeStatus(`${url}/v3/kv/put`, { origin: url }), 405);
});

test('with a certificate, only a page that knows the secret opens a socket', async (t) => {
  const { site, url } = await open(t, new Authority().issue({ commonName: 'root' }));
  const secret = site.link?.secret ?? assert.fail('the site has no link');
  const statusWith = (carried: Record<string, string>) => upgradeStatus(`${url}/v3/watch`, { origin: url }, carried);
  assert.equal(await statusWith({}), 403);
  for (const wrong of ['use', 'x'.repeat(secret.length)])
    assert.equal(await statusWith({ 'quorate-certificate': wrong }), 403);
  assert.equal(await statusWith({ 'quorate-certificate': secret }), 101);
});
