import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import type { Refusals } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { createHttpServer, type HttpServer } from './create-http-server.ts';

describe('an HTTP/1 server', () => {
  const seen: string[] = [];
  const refused: string[] = [];
  let http: HttpServer;
  const sockets: Socket[] = [];

  before(async () => {
    http = createHttpServer({
      headersTimeoutMs: 10_000,
      idleConnectionsMax: 2,
      idleKeptMs: 0,
      refusals: double<Refusals>({ report: (limit: string) => void refused.push(limit) }),
      shouldUpgrade: (message) => message.headers.upgrade === 'websocket',
      onUpgrade: (message, socket) => socket.end(`upgraded ${message.url} ${message.headers.host}`),
      onRequest: (message, response) => {
        seen.push(`${message.method} ${message.url} ${message.headers.host}`);
        message.resume();
        message.on('end', () => response.end('done'));
      },
    });
    http.server.listen(0, '127.0.0.1');
    await once(http.server, 'listening');
  });
  after(() => {
    for (const socket of sockets) socket.destroy();
    http.server.close();
  });

  function open(): Socket {
    const socket = connect((http.server.address() as AddressInfo).port, '127.0.0.1').setEncoding('latin1');
    sockets.push(socket);
    return socket;
  }

  /** Returns everything that the server sends until it closes the connection. */
  function exchange(request: string): Promise<string> {
    const socket = open();
    socket.write(request, 'latin1');
    return text(socket);
  }

  const statuses = (response: string) => [...response.matchAll(/HTTP\/1\.1 (\d+)/g)].map(([, status]) => status).join();
  const end = 'Host: h\r\nConnection: close\r\n\r\n';

  test('serves what clients and proxies send', async () => {
    const requests = {
      'lines that end in a bare line feed': 'GET /a HTTP/1.1\nHost: h\nConnection: close\n\n',
      'a folded header': `GET /a HTTP/1.1\r\nX: a\r\n b\r\n${end}`,
      'an absolute URL': 'GET http://h/a HTTP/1.1\r\nHost: other\r\nConnection: close\r\n\r\n',
      'an escaped letter': `GET /%61 HTTP/1.1\r\n${end}`,
      'an empty Expect header': `GET /a HTTP/1.1\r\nExpect:\r\n${end}`,
      'a header of 900 KB': `GET /a HTTP/1.1\r\nX: ${'x'.repeat(900_000)}\r\n${end}`,
      '3000 headers': `GET /a HTTP/1.1\r\n${'X: 1\r\n'.repeat(3000)}${end}`,
    };
    for (const [what, request] of Object.entries(requests)) {
      seen.length = 0;
      assert.equal(statuses(await exchange(request)), '200', what);
      assert.deepEqual(seen, ['GET /a h'], what);
    }
  });

  test('rejects what etcd rejects', async () => {
    seen.length = 0;
    assert.equal(statuses(await exchange(`GET /a HTTP/1.1\r\nExpect: cake\r\n${end}`)), '417');
    assert.equal(statuses(await exchange(`GET /a HTTP/1.1\r\nHost: b\r\n${end}`)), '400');
    // The head ends at the limit, because unread bytes would reset the connection.
    assert.equal(statuses(await exchange(`GET /a HTTP/1.1\r\nX: ${'x'.repeat(1024 * 1024 + 4096)}`)), '431');
    assert.equal(statuses(await exchange('CONNECT h:1 HTTP/1.1\r\nHost: h\r\n\r\n')), '405');
    assert.deepEqual([seen, refused.filter((limit) => limit === 'header-size')], [[], ['header-size']]);
  });

  test('checks the head of a request for another protocol before it passes the connection on', async () => {
    const upgrade = 'Host: other\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n';
    assert.equal(await exchange(`GET http://h/%61 HTTP/1.1\r\n${upgrade}`), 'upgraded /a h');
    assert.equal(statuses(await exchange(`GET /a HTTP/1.1\r\nHost: b\r\n${upgrade}`)), '400');
  });

  test('does not serve a request that a proxy may have read as part of the previous body', async () => {
    const hidden = `GET /hidden HTTP/1.1\r\n${end}`;
    const bodies = {
      'a bare line feed in a chunk': `Host: h\r\nTransfer-Encoding: chunked\r\n\r\n1\na\r\n0\r\n\r\n${hidden}`,
      'two lengths': `Host: h\r\nContent-Length: 90\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n${hidden}`,
      'a name that ends in a space': `Host: h\r\nContent-Length : 1\r\n\r\na${hidden}`,
      'a request after the last': `Host: h\r\nConnection: close\r\n\r\n${hidden}`,
    };
    for (const [what, rest] of Object.entries(bodies)) {
      seen.length = 0;
      const response = await exchange(`POST /a HTTP/1.1\r\n${rest}`);
      assert.equal(statuses(response).length, 3, what);
      assert.match(response, /\r\nConnection: close\r\n/, what);
      assert.ok(!seen.includes('GET /hidden h'), what);
    }
  });

  test('keeps idle connections, and closes the oldest one if there are too many', async () => {
    const used = async () => {
      const socket = open();
      socket.write('GET /a HTTP/1.1\r\nHost: h\r\n\r\n');
      const [response] = await once(socket, 'data');
      // Node announces its timeout here if it has one.
      assert.doesNotMatch(response, /Keep-Alive: timeout/);
      return socket;
    };
    const [first, second] = [await used(), await used()];
    const closed = once(first, 'close');
    const third = await used();
    await closed;
    assert.deepEqual([second.destroyed, third.destroyed], [false, false]);
    const all = Promise.all([once(second, 'close'), once(third, 'close')]);
    http.closeIdle();
    await all;
  });
});
