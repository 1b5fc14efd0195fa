import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { after, before, describe, test } from 'node:test';
import type { HttpResponse } from '@quorate/gateway';
import { guardFor } from '../testing/page-guard.ts';
import { createHttp1Server } from './http1-server.ts';

/** Runs a server during the current suite. */
function serve(handler: Parameters<typeof createHttp1Server>[0]) {
  const http = createHttp1Server(handler, guardFor());
  const net = createServer({ noDelay: true }, (socket) => void http.server.emit('connection', socket));
  before(() => once(net.listen(0, '127.0.0.1'), 'listening'));
  after(() => {
    http.close();
    net.close();
  });
  return { http, dial: () => connect((net.address() as AddressInfo).port, '127.0.0.1').setEncoding('latin1') };
}

describe('an HTTP/1 server that finishes', () => {
  const responses: HttpResponse[] = [];
  const { http, dial } = serve((request, response) => {
    if (request.target === '/slow') responses.push(response);
    else response.send(200, [['X-Seen', request.headers.get('x-a') ?? '']], 'done');
  });

  function open(path: string): Socket {
    const socket = dial();
    socket.write(`GET ${path} HTTP/1.1\r\nHost: a\r\nX-A: b\r\n\r\n`);
    return socket;
  }

  test('closes idle connections at once and others after their response, and close() closes the rest', async () => {
    const idle = open('/');
    const [text] = await once(idle, 'data');
    assert.match(text, /^HTTP\/1\.1 200 OK\r\nX-Seen: b\r\nContent-Length: 4\r\n/);
    const slow = open('/slow');
    const stuck = open('/slow');
    while (responses.length < 2) await new Promise((resolve) => setImmediate(resolve));
    const idleClosed = once(idle, 'close');
    http.finish();
    await idleClosed;
    responses[0]?.send(200, [], 'late');
    const sockets = [slow, stuck];
    const [first] = await Promise.race(sockets.map((socket) => once(socket, 'data')));
    assert.match(first, /late$/);
    await Promise.race(sockets.map((socket) => once(socket, 'close')));
    const left = sockets.filter((socket) => !socket.destroyed);
    assert.equal(left.length, 1);
    const cut = once(left[0] as Socket, 'close');
    http.close();
    await cut;
  });
});

describe('pipelined requests', () => {
  const responses: [string, HttpResponse][] = [];
  const { dial } = serve((request, response) => responses.push([request.target, response]));

  function send(count: number): Socket {
    const socket = dial();
    for (let i = 0; i < count; i++) socket.write(`GET /${i} HTTP/1.1\r\nHost: a\r\n\r\n`);
    return socket;
  }

  test('are served one by one', async () => {
    const socket = send(3);
    let text = '';
    socket.on('data', (more) => {
      text += more;
    });
    for (let i = 0; i < 3; i++) {
      while (responses.length === i) await new Promise((resolve) => setImmediate(resolve));
      // The server has read all requests by now, and serves only this one.
      assert.deepEqual(
        responses.map(([target]) => target),
        ['/0', '/1', '/2'].slice(0, i + 1),
      );
      responses[i]?.[1].send(200, [], `answer ${i}`);
    }
    while (!text.includes('answer 2')) await once(socket, 'data');
    assert.deepEqual([...text.matchAll(/answer \d/g)].flat(), ['answer 0', 'answer 1', 'answer 2']);
    socket.destroy();
  });

  test('are limited: a client that sends too many is disconnected', async () => {
    responses.length = 0;
    const socket = send(150);
    socket.on('error', () => {});
    await once(socket, 'close');
    assert.equal(responses.length, 1);
  });
});
