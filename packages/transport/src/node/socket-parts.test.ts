import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import type { Server as HttpServer } from 'node:http';
import type { Server, Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import type { Refusals } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { gunzip } from './gunzip.ts';
import { gzip } from './gzip.ts';
import { IdleConnections } from './idle-connections.ts';
import { NetByteStream } from './net-byte-stream.ts';
import { sniffProtocol } from './sniff.ts';
import { splitTls } from './split-tls.ts';
import { TlsWriter } from './tls-writer.ts';

/** A socket whose other end is the test. The system accepts its writes when the test calls `accept`. */
class FakeSocket extends EventEmitter {
  destroyed = false;
  writableEnded = false;
  isFlowing = true;
  hasDelay = true;
  timeoutMs = 0;
  unread = '';
  /** The bytes of each system call. */
  readonly writes: string[] = [];
  private corked: string | undefined;
  private readonly callbacks: (() => void)[] = [];

  get socket(): Socket {
    return double<Socket>(this);
  }

  readonly destroy = () => Object.assign(this, { destroyed: true });
  readonly destroySoon = this.destroy;
  readonly pause = () => Object.assign(this, { isFlowing: false });
  readonly resume = () => Object.assign(this, { isFlowing: true });
  readonly setNoDelay = (isSet: boolean) => Object.assign(this, { hasDelay: !isSet });
  readonly setTimeout = (timeoutMs: number) => Object.assign(this, { timeoutMs });
  readonly unshift = (bytes: Buffer) => Object.assign(this, { unread: `${bytes}${this.unread}` });
  readonly cork = () => Object.assign(this, { corked: '' });

  uncork(): void {
    this.writes.push(this.corked ?? '');
    this.corked = undefined;
  }

  write(bytes: Uint8Array, callback?: BufferEncoding | (() => void)): boolean {
    if (this.corked === undefined) this.writes.push(`${Buffer.from(bytes)}`);
    else this.corked += Buffer.from(bytes);
    if (typeof callback === 'function') this.callbacks.push(callback);
    return false;
  }

  end(): void {
    this.writes.push('end');
    this.writableEnded = true;
  }

  accept(): void {
    for (const callback of this.callbacks.splice(0)) callback();
  }

  receive(text: string): void {
    this.emit('data', Buffer.from(text));
  }
}

/** A task that finds the turn used up runs in one of the next turns. */
async function until(isDone: () => boolean): Promise<void> {
  for (let turns = 0; turns < 100 && !isDone(); turns++) await setImmediate();
}

test('idle connections above the limit are closed from the oldest on, once they have been idle long enough', (t) => {
  let nowMs = 5000;
  t.mock.method(performance, 'now', () => nowMs);
  const reports: string[] = [];
  const idle = new IdleConnections(2, 100, double<Refusals>({ report: (limit) => reports.push(limit) }));
  const sockets = Array.from({ length: 6 }, () => new FakeSocket().socket);
  const [busy, gone, oldest, third, fourth, fifth] = sockets as [Socket, Socket, Socket, Socket, Socket, Socket];
  const closed = () => sockets.map(({ destroyed }) => Number(destroyed)).join('');
  for (const socket of [busy, gone, oldest]) idle.opened(socket);
  idle.requestBegan(busy);
  idle.requestBegan(busy);
  idle.requestEnded(busy);
  gone.emit('close');
  nowMs += 99;
  for (const socket of [third, fourth]) idle.opened(socket);
  assert.equal(closed(), '000000');
  nowMs += 1;
  idle.opened(fifth);
  assert.deepEqual([closed(), reports], ['001000', ['idle-connections']]);
  nowMs += 1000;
  idle.requestEnded(busy);
  assert.equal(closed(), '001110');
  idle.requestBegan(oldest);
  idle.requestEnded(oldest);
  assert.deepEqual([idle.takeAll().map((socket) => sockets.indexOf(socket)), idle.takeAll()], [[5, 0], []]);
  idle.opened(busy);
  idle.closeAll();
  assert.deepEqual([closed(), idle.takeAll()], ['101110', []]);
});

test('a connection is passed on with its first bytes, and without the listeners and the time limit of the check', async () => {
  for (const [parts, expected] of [
    [['PRI * HTTP/', '2'], 'http2'],
    [['P', 'RI * HTTP/2.0'], 'http2'],
    [['PRI * HTTP/', '1'], 'http1'],
    [['G'], 'http1'],
  ] as const) {
    const [fake, silent, passed] = [new FakeSocket(), new IdleConnections(9), [] as string[]];
    const pass = (name: string) => () => passed.push(`${name} ${fake.isFlowing ? 'flowing' : 'paused'}`);
    const httpServer = new EventEmitter().on('connection', pass('http1')) as HttpServer;
    sniffProtocol(fake.socket, httpServer, pass('http2'), 500, silent);
    for (const [i, part] of parts.entries()) {
      assert.deepEqual([fake.timeoutMs, passed], [i === 0 ? 0 : 500, []], JSON.stringify(parts));
      fake.receive(part);
    }
    await until(() => passed.length > 0);
    assert.deepEqual(
      [passed, fake.unread, fake.isFlowing],
      [[`${expected} paused`], parts.join(''), true],
      JSON.stringify(parts),
    );
    assert.deepEqual([fake.eventNames(), fake.timeoutMs, silent.takeAll()], [['close'], 0, []], JSON.stringify(parts));
  }
});

test('a connection that fails or stays silent before its protocol is known is closed', () => {
  for (const event of ['error', 'timeout']) {
    const fake = new FakeSocket();
    sniffProtocol(fake.socket, null, () => assert.fail('the connection is not passed on'), 500);
    assert.equal(fake.timeoutMs, 500);
    fake.emit(event, new Error('reset'));
    assert.equal(fake.destroyed, true);
  }
});

test('a port for TLS and plain text chooses by the first byte, and closes both servers', () => {
  const events: string[] = [];
  const serverOf = (name: string) =>
    new EventEmitter()
      .on('connection', () => events.push(name))
      .on('close', () => events.push(`${name} closed`)) as Server;
  const silent = new IdleConnections(9);
  const server = splitTls(serverOf('plain'), serverOf('secure'), silent);
  const [secure, plain, waiting] = [new FakeSocket(), new FakeSocket(), new FakeSocket()];
  for (const fake of [secure, plain, waiting]) server.emit('connection', fake);
  secure.receive('\x16a');
  plain.receive('GET');
  waiting.emit('error', new Error('reset'));
  server.emit('close');
  assert.deepEqual(events, ['secure', 'plain', 'plain closed', 'secure closed']);
  assert.deepEqual([secure.unread, secure.isFlowing, plain.unread, plain.isFlowing], ['\x16a', false, 'GET', true]);
  assert.deepEqual([plain.listenerCount('error'), waiting.destroyed], [0, true]);
  assert.deepEqual(
    silent.takeAll().map((socket) => socket === waiting.socket),
    [true],
  );
});

test('a byte stream joins the chunks of a write, and reports each event of its socket', () => {
  for (const error of [undefined, Object.assign(new Error('reset'), { code: 'ECONNRESET' })]) {
    const [fake, events] = [new FakeSocket(), [] as string[]];
    const stream = new NetByteStream(fake.socket);
    stream.setHandler({
      onData() {},
      onWritten: () => events.push('written'),
      onEnd: () => events.push('end'),
      onClose: (reason) => events.push(reason),
    });
    assert.deepEqual(stream.peer, { address: 'unix', localAddress: 'unix', secure: false, certificate: null });
    for (const texts of [['ab', '', 'c'], ['d']]) {
      stream.write(texts.map((text) => Buffer.from(text)));
      fake.accept();
    }
    stream.pauseReading();
    assert.deepEqual([fake.isFlowing, fake.hasDelay], [false, false]);
    stream.resumeReading();
    stream.end();
    stream.end();
    stream.destroy();
    assert.deepEqual([fake.writes, fake.isFlowing, fake.destroyed], [['abc', 'd', 'end'], true, true]);
    fake.emit('end');
    if (error !== undefined) fake.emit('error', error);
    fake.emit('close');
    assert.deepEqual(events, ['written', 'written', 'end', error?.message ?? 'closed']);
  }
});

test('a TLS writer at least doubles its pieces within a 32nd of the free memory, which it gives back', () => {
  for (const [name, freeBytes, length, pieces, takenBytes] of [
    ['one byte too little memory to double', 32 * 32_000 - 1, 40_000, [16_000, 16_000, 8000], 0],
    ['just enough memory to double', 32 * 32_000, 40_000, [32_000, 8000], 32_000],
    ['a write below the doubled size', 1e9, 20_000, [20_000], 32_000],
    ['a write above the doubled size', 1e9, 40_000, [40_000], 40_000],
  ] as const) {
    const [fake, memory] = [new FakeSocket(), { freeBytes }];
    const texts = ['a'.repeat(16_000), 'b'.repeat(100), 'c'.repeat(length - 16_100)];
    let written = 0;
    new TlsWriter(fake.socket, memory).write(
      texts.map((text) => Buffer.from(text)),
      length,
      () => written++,
    );
    for (const [i] of pieces.entries()) {
      assert.deepEqual([fake.writes.length, written], [i + 1, 0], name);
      fake.accept();
    }
    assert.deepEqual(
      [fake.writes.map((text) => text.length), fake.writes.join(''), written],
      [pieces, texts.join(''), 1],
      name,
    );
    assert.equal(memory.freeBytes, freeBytes - takenBytes, name);
    fake.emit('close');
    assert.equal(memory.freeBytes, freeBytes, name);
  }
});

test('a TLS writer of a destroyed socket takes no memory, and stops after one piece', () => {
  const [fake, memory] = [new FakeSocket().destroy(), { freeBytes: 1e9 }];
  let written = 0;
  new TlsWriter(fake.socket, memory).write([Buffer.alloc(50_000)], 50_000, () => written++);
  fake.accept();
  assert.deepEqual([fake.writes.length, written, memory.freeBytes], [1, 1, 1e9]);
});

test('gzip compresses up to 8 KiB at once, and gunzip keeps to its limit', async () => {
  for (const length of [8192, 8193]) {
    const chunks = [Buffer.alloc(100, 1), Buffer.alloc(length - 100, 2)];
    let isDone = false;
    const result = new Promise<Buffer>((resolve) =>
      gzip(chunks, (parts) => {
        isDone = true;
        resolve(Buffer.concat(parts));
      }),
    );
    assert.equal(isDone, length === 8192);
    const compressed = await result;
    assert.deepEqual([gunzipSync(compressed), gunzip(compressed, length)], Array(2).fill(Buffer.concat(chunks)));
    assert.deepEqual(
      [length - 1, 0].map((bytesMax) => gunzip(compressed, bytesMax)),
      ['too-large', 'too-large'],
    );
    assert.equal(gunzip(compressed.subarray(1), length), 'corrupt');
  }
});
