import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type ClientRequest, createServer, request as httpRequest } from 'node:http';
import * as http2 from 'node:http2';
import { request as httpsRequest } from 'node:https';
import { connect as connectSocket } from 'node:net';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { promisify } from 'node:util';
import { SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { programOnPath, scratchDir, skipWithout } from '@quorate/harness';
import { createGrpcServer, type GrpcServer, type HttpFallback, type Peer } from '@quorate/transport';
import { createGrpcClient, gunzip, type Listener, listen } from '@quorate/transport/node';

const clock = new NodeClock();
const curl = async (...args: string[]) => (await promisify(execFile)('curl', ['-sS', ...args])).stdout;

const noCurl = skipWithout(programOnPath('curl'));
const noOpenssl = skipWithout(programOnPath('openssl'));

let lastPeer: Peer | null = null;

function newServer(): GrpcServer {
  const server = createGrpcServer({ clock, logger: silentLogger }, { gunzip });
  server.registerUnary('/t.T/Echo', (call, message) => {
    lastPeer = call.peer;
    call.reply(message, 0, message.length);
  });
  return server;
}

const onHttpRequest: HttpFallback = (request, response) => {
  let length = 0;
  request.onData((chunk) => {
    length += chunk.length;
  });
  request.onEnd(() => {
    const body = `h2 ${request.method} ${request.path} ${length}`;
    response.send(request.path === '/health' ? 200 : 404, [['content-type', 'text/plain']], Buffer.from(body));
  });
};

const httpServer = createServer((request, response) => {
  response.end(`h1 ${request.method} ${request.url}`);
});

function client(settings: Parameters<typeof createGrpcClient>[1]) {
  return createGrpcClient({ clock, logger: silentLogger, random: new SeededRandom(1) }, settings);
}

async function bodyOf(request: ClientRequest): Promise<string> {
  const [response] = await once(request, 'response');
  return text(response);
}

describe('a plain-text port', () => {
  const server = newServer();
  let listener: Listener;

  before(async () => {
    listener = await listen(server, { host: '127.0.0.1', httpServer, onHttpRequest });
  });
  after(async () => {
    server.close();
    await listener.close();
    httpServer.closeAllConnections();
  });

  test('passes HTTP/1.1 to the HTTP server', async () => {
    const request = httpRequest(`http://127.0.0.1:${listener.port}/version`, { method: 'PUT', agent: false });
    assert.equal(await bodyOf(request.end('hello')), 'h1 PUT /version');
  });

  test('recognizes HTTP/1.1 that arrives byte by byte and starts like the HTTP/2 preface', async () => {
    const socket = connectSocket(listener.port, '127.0.0.1').setNoDelay(true);
    const response = text(socket);
    for (const character of 'PROPFIND / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n') {
      await new Promise((resolve) => socket.write(character, () => setImmediate(resolve)));
    }
    assert.match(await response, /200 OK[\s\S]*h1 PROPFIND \//);
  });

  test('serves gRPC and other requests of node:http2', async () => {
    const session = http2.connect(`http://127.0.0.1:${listener.port}`);
    const exchange = async (requestHeaders: http2.OutgoingHttpHeaders, requestBody: Uint8Array) => {
      const stream = session.request(requestHeaders).end(requestBody);
      const trailers = once(stream, 'trailers');
      const [[headers], body] = await Promise.all([once(stream, 'response'), buffer(stream)]);
      return { headers, trailers, body };
    };
    for (let i = 0; i < 3; i++) {
      const response = await exchange(
        { ':method': 'POST', ':path': '/t.T/Echo', 'content-type': 'application/grpc', te: 'trailers' },
        Buffer.from([0, 0, 0, 0, 2, 65, 66]),
      );
      assert.equal(response.headers[':status'], 200);
      assert.equal(response.body.toString('hex'), '00000000024142');
      assert.equal((await response.trailers)[0]['grpc-status'], '0');
    }
    const plain = await exchange({ ':method': 'POST', ':path': '/health' }, Buffer.alloc(100_000));
    assert.equal(plain.body.toString(), 'h2 POST /health 100000');
    session.close();
  });

  test('serves curl --http2-prior-knowledge', { skip: noCurl }, async () => {
    const url = `http://127.0.0.1:${listener.port}/health`;
    const second = await curl('--http2-prior-knowledge', '-w', ' %{http_version} %{http_code}', url);
    assert.equal(second, 'h2 GET /health 0 2 200');
    assert.equal(await curl('--http1.1', '-w', ' %{http_version}', url), 'h1 GET /health 1.1');
  });
});

test('a port without an HTTP server closes HTTP/1 connections', async () => {
  const server = newServer();
  const listener = await listen(server, { host: '127.0.0.1' });
  const seen = await new Promise<number>((resolve) => {
    const socket = connectSocket(listener.port, '127.0.0.1', () => socket.write('GET / HTTP/1.1\r\n\r\n'));
    let bytes = 0;
    socket.on('data', (chunk) => {
      bytes += chunk.length;
    });
    socket.on('error', () => {});
    socket.on('close', () => resolve(bytes));
  });
  assert.equal(seen, 0);
  server.close();
  await listener.close();
});

test('a port serves only the connections that it admits', async (t) => {
  let connections = 0;
  const listener = await listen(newServer(), { host: '127.0.0.1', httpServer, admit: () => ++connections > 1 });
  t.after(() => listener.close());
  const get = () => bodyOf(httpRequest(`http://127.0.0.1:${listener.port}/a`, { agent: false }).end());
  await assert.rejects(get(), { code: /^(ECONNRESET|EPIPE)$/ });
  assert.equal(await get(), 'h1 GET /a');
});

test('the server listens on a unix socket', async () => {
  const folder = scratchDir('transport');
  const server = newServer();
  const listener = await listen(server, { path: join(folder, 's') });
  const caller = client({ address: `unix:${join(folder, 's')}` });
  assert.equal((await caller.unary('/t.T/Echo', new Uint8Array(3))).length, 3);
  caller.close();
  server.close();
  await listener.close();
});

test('listen rejects if the port is in use', async () => {
  const server = newServer();
  const listener = await listen(server, { host: '127.0.0.1' });
  await assert.rejects(listen(server, { host: '127.0.0.1', port: listener.port }), { code: 'EADDRINUSE' });
  server.close();
  await listener.close();
});

describe('one TLS port', { skip: noOpenssl }, () => {
  const server = newServer();
  const folder = scratchDir('transport');
  const files = { key: join(folder, 'key.pem'), cert: join(folder, 'cert.pem') };
  let listener: Listener;
  let key: Buffer;
  let cert: Buffer;

  before(async () => {
    execFileSync(
      'openssl',
      [
        ...['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-days', '2'],
        ...['-keyout', files.key, '-out', files.cert, '-subj', '/CN=root-user'],
        ...['-addext', 'subjectAltName=DNS:localhost,IP:127.0.0.1'],
      ],
      { stdio: 'ignore' },
    );
    key = readFileSync(files.key);
    cert = readFileSync(files.cert);
    const tls = { key, cert, ca: cert, requestCert: true, rejectUnauthorized: false };
    listener = await listen(server, { host: '127.0.0.1', httpServer, onHttpRequest, tls });
  });
  after(async () => {
    server.close();
    await listener.close();
    httpServer.closeAllConnections();
  });

  test('accepts our client with and without a certificate', async () => {
    const address = `127.0.0.1:${listener.port}`;
    const anonymous = client({ address, tls: { ca: cert } });
    assert.equal((await anonymous.unary('/t.T/Echo', new Uint8Array(100_000))).length, 100_000);
    assert.deepEqual([lastPeer?.secure, lastPeer?.certificate], [true, null]);
    anonymous.close();
    const identified = client({ address, tls: { ca: cert, cert, key } });
    assert.equal((await identified.unary('/t.T/Echo', new Uint8Array(1))).length, 1);
    assert.equal(lastPeer?.certificate?.commonName, 'root-user');
    assert.equal(lastPeer?.certificate?.verified, true);
    assert.deepEqual(lastPeer?.certificate?.alternativeNames, ['DNS:localhost', 'IP Address:127.0.0.1']);
    identified.close();
  });

  test('a client that does not trust the server fails with status 14', async () => {
    const caller = client({ address: `127.0.0.1:${listener.port}`, tls: {} });
    await assert.rejects(caller.unary('/t.T/Echo', new Uint8Array(1)), { code: 14 });
    caller.close();
  });

  test('serves HTTP/1.1 with and without ALPN', async () => {
    const target = { host: '127.0.0.1', port: listener.port, ca: cert };
    assert.equal(await bodyOf(httpsRequest({ ...target, path: '/x', agent: false }).end()), 'h1 GET /x');
    const socket = connectTls(target, () => socket.write('GET /y HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n'));
    assert.match(await text(socket), /h1 GET \/y/);
  });

  test('negotiates h2 with curl', { skip: noCurl }, async () => {
    const url = `https://127.0.0.1:${listener.port}/health`;
    assert.equal(await curl('--cacert', files.cert, '-w', ' %{http_version}', url), 'h2 GET /health 0 2');
  });
});
