import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { double, type PartOf } from '@quorate/base/testing';
import type { HttpRequest, HttpResponse } from '@quorate/gateway';
import type { SharedMemory } from '@quorate/transport';
import { until } from '../../testing/local-cluster.ts';
import { createHttp1Server, type Http1Limits } from '../http/http1-server.ts';
import { guardFor } from './page-guard.ts';

type MemoryHolder = Parameters<SharedMemory['open']>[0];

/** Serves HTTP/1 until the test ends. The test gets each request with `next`, and writes the response itself. */
export async function serveHttp1(t: TestContext, limits: Http1Limits = {}) {
  const exchanges: { request: HttpRequest; response: HttpResponse; seen: typeof nothingSeen }[] = [];
  const nothingSeen = { body: '', hasEnded: false, closes: 0, drains: 0 };
  const handler = (request: HttpRequest, response: HttpResponse) => {
    const seen = { ...nothingSeen };
    request.body.onData((chunk) => Object.assign(seen, { body: seen.body + Buffer.from(chunk).toString() }));
    request.body.onEnd(() => Object.assign(seen, { hasEnded: true }));
    response.onClose(() => seen.closes++);
    response.onDrain(() => seen.drains++);
    exchanges.push({ request, response, seen });
  };
  const http = createHttp1Server(handler, guardFor('http://page'), limits);
  const accepted: Socket[] = [];
  const net = createServer({ noDelay: true }, (socket) => {
    accepted.push(socket);
    http.server.emit('connection', socket);
  });
  t.after(() => {
    http.close();
    net.close();
  });
  await once(net.listen(0, '127.0.0.1'), 'listening');
  const { port } = net.address() as AddressInfo;
  const next = async () => {
    await until(() => exchanges.length > 0);
    return exchanges.shift() as (typeof exchanges)[number];
  };
  /** Opens a connection, and sends a text. */
  const send = (text: string) => {
    const socket = connect(port, '127.0.0.1').setNoDelay().setEncoding('latin1');
    const client = { socket, text: '', closed: new Promise((resolve) => socket.once('close', resolve)) };
    socket.on('error', () => {}).on('data', (more) => Object.assign(client, { text: client.text + more }));
    t.after(() => socket.destroy());
    socket.write(text);
    return client;
  };
  return { http, port, accepted, next, send };
}

/** Stands for the memory that all clients share. The test decides whether it has room. */
export class ScriptedMemory {
  hasRoom = true;
  readonly accounts = new Set<{ readonly bytes: number; readonly holder: MemoryHolder }>();
  /** The arguments of each question for more memory. */
  readonly questions: [isStarted: boolean, restBytes: number | undefined][] = [];

  get shared(): SharedMemory {
    return double<SharedMemory>(this);
  }

  get bytes(): number {
    return [...this.accounts].reduce((sum, { bytes }) => sum + bytes, 0);
  }

  open(holder: MemoryHolder): PartOf<ReturnType<SharedMemory['open']>> {
    const account = {
      holder,
      bytes: 0,
      set: (bytes: number): unknown => Object.assign(account, { bytes }),
      mayGrow: (isStarted: boolean, restBytes?: number) => {
        this.questions.push([isStarted, restBytes]);
        return this.hasRoom;
      },
      close: (): unknown => this.accounts.delete(account),
    };
    this.accounts.add(account);
    return account;
  }

  resume(hasRoom = true): void {
    this.hasRoom = hasRoom;
    for (const { holder } of this.accounts) holder.resume();
  }
}
