import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { type Metrics, noMetrics, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { GrpcStatus, GrpcStatusError } from '../grpc/status.ts';
import { createGrpcServer } from '../grpc-server.ts';
import type { StreamCall, UnaryCall } from '../server/calls.ts';
import type { GrpcServerSettings, UnaryStats } from '../server/server-options.ts';
import { Cancellation } from './cancellation.ts';
import type { LocalStream } from './local-stream-call.ts';

const bytes = (...values: number[]) => Uint8Array.from(values);

/** Starts a server. `pending` has the calls of `/t.T/Hold`, and `streams` has those of `/t.T/Stream`. */
function start(settings: GrpcServerSettings = {}, metrics: Metrics = noMetrics) {
  const clock = new ManualClock();
  const server = createGrpcServer({ clock, logger: silentLogger, metrics }, settings);
  const pending: UnaryCall[] = [];
  const streams: StreamCall[] = [];
  server.registerUnary('/t.T/Echo', (call, message) => call.reply(message, 0, message.length));
  server.registerUnary('/t.T/Chunks', (call) => call.replyChunks([bytes(1, 2), bytes(3)]));
  server.registerUnary('/t.T/Fail', (call) => call.fail(GrpcStatus.failedPrecondition, call.metadata.get('why') ?? ''));
  server.registerUnary('/t.T/Hold', (call) => void pending.push(call));
  server.registerStream('/t.T/Stream', (call) => void streams.push(call));
  return { clock, server, pending, streams };
}

/** Runs deferred callbacks and reactions of promises. */
async function settle(clock: ManualClock): Promise<void> {
  for (let i = 0; i < 5; i++) {
    clock.settle();
    await Promise.resolve();
  }
}

const statusError = (code: number, details: string | RegExp) => ({ constructor: GrpcStatusError, code, details });

/** Records what the caller of a stream receives. */
function listen(stream: LocalStream): { messages: number[][]; end: string | null; drains: number } {
  const received: { messages: number[][]; end: string | null; drains: number } = { messages: [], end: null, drains: 0 };
  stream.onMessage((message) => received.messages.push([...message]));
  stream.onEnd(({ code, message }) => {
    received.end = `${code} ${message}`;
  });
  stream.onDrain(() => received.drains++);
  return received;
}

describe('unary', () => {
  test('a call asks once for its meter, and passes its request only if the handler gets that', async () => {
    const lengths: (number | undefined)[] = [];
    const meter = () => (_: unknown, request?: Uint8Array) => void lengths.push(request?.length);
    const { clock, server } = start({ meter, limits: { messageBytesMax: 2 } });
    const calls = Promise.allSettled([bytes(1, 2), bytes(1, 2, 3)].map((one) => server.local.unary('/t.T/Echo', one)));
    await settle(clock);
    await calls;
    assert.deepEqual(lengths, [2, undefined]);
  });

  test('the handler of a unary or stream call sees the peer for which the call is made', async () => {
    const { clock, server, pending, streams } = start();
    const peer = { address: 'a client', secure: true, certificate: null };
    const response = server.local.unary('/t.T/Hold', bytes(), { peer });
    server.local.stream('/t.T/Stream', { peer });
    server.local.stream('/t.T/Stream');
    await settle(clock);
    assert.equal(pending[0]?.peer, peer);
    assert.deepEqual(
      streams.map((call) => call.peer.address),
      ['a client', 'in-process'],
    );
    pending[0]?.reply(bytes(), 0, 0);
    await response;
  });

  test('a response arrives in a later turn and has its own memory', async () => {
    const { clock, server } = start();
    const request = bytes(7, 8);
    const response = server.local.unary('/t.T/Echo', request);
    await settle(clock);
    request[0] = 0;
    assert.deepEqual(await response, bytes(7, 8));
    const chunks = server.local.unary('/t.T/Chunks', bytes());
    await settle(clock);
    assert.deepEqual(await chunks, bytes(1, 2, 3));
  });

  test('metadata reaches the handler, and its status reaches the caller', async () => {
    const { clock, server } = start();
    const failed = server.local.unary('/t.T/Fail', bytes(), { metadata: [['why', 'so']] });
    await Promise.all([assert.rejects(failed, statusError(9, 'so')), settle(clock)]);
    await assert.rejects(server.local.unary('/t.T/No', bytes()), statusError(12, 'unknown method No for service t.T'));
    await assert.rejects(server.local.unary('/t.T/Stream', bytes()), statusError(12, /Stream/));
  });

  test('a message above the limit fails the call', async () => {
    const { clock, server } = start({ limits: { messageBytesMax: 3 } });
    const fits = server.local.unary('/t.T/Echo', bytes(1, 2, 3));
    const large = server.local.unary('/t.T/Echo', bytes(1, 2, 3, 4));
    const rejected = assert.rejects(large, statusError(8, 'grpc: received message larger than max (4 vs. 3)'));
    await Promise.all([fits, rejected, settle(clock)]);
  });

  test('a deadline and a cancellation notify the caller and the handler', async () => {
    const { clock, server, pending } = start();
    const cancellation = new Cancellation();
    const expired = server.local.unary('/t.T/Hold', bytes(), { timeoutMs: 50 });
    const cancelled = server.local.unary('/t.T/Hold', bytes(), { cancellation });
    const ends = Promise.all([
      assert.rejects(expired, statusError(4, 'context deadline exceeded')),
      assert.rejects(cancelled, statusError(1, 'context canceled')),
    ]);
    await settle(clock);
    let notified = 0;
    for (const call of pending) call.onCancel(() => notified++);
    assert.equal((pending[0]?.deadlineMs ?? 0) - clock.nowMs(), 50);
    clock.advance(100);
    cancellation.cancel();
    await ends;
    assert.deepEqual([notified, pending.map((call) => call.cancelled)], [2, [true, true]]);
    // A response after the end does nothing.
    pending[0]?.reply(bytes(1), 0, 1);
    pending[1]?.fail(GrpcStatus.notFound, 'x');
  });

  test('an expired call never reaches the handler', async () => {
    const { clock, server, pending, streams } = start();
    const call = server.local.unary('/t.T/Hold', bytes(), { timeoutMs: 0 });
    const received = listen(server.local.stream('/t.T/Stream', { timeoutMs: 0 }));
    await Promise.all([assert.rejects(call, statusError(4, 'context deadline exceeded')), settle(clock)]);
    assert.deepEqual([received.end, pending.length, streams.length], ['4 context deadline exceeded', 0, 0]);
  });

  test('a cancelled call never reaches the handler', async () => {
    const { clock, server, pending } = start();
    const cancellation = new Cancellation();
    const call = server.local.unary('/t.T/Hold', bytes(), { cancellation });
    cancellation.cancel();
    await Promise.all([assert.rejects(call, statusError(1, 'context canceled')), settle(clock)]);
    assert.equal(pending.length, 0);
  });
});

test('a slow call is reported', async () => {
  const slow: UnaryStats[] = [];
  const { clock, server, pending } = start({ slowUnary: { ms: 100, answered: (stats) => slow.push(stats) } });
  const calls = [server.local.unary('/t.T/Hold', bytes(1, 2)), server.local.unary('/t.T/Hold', bytes())];
  await settle(clock);
  pending[1]?.reply(bytes(), 0, 0);
  clock.advance(150);
  pending[0]?.reply(bytes(7), 0, 1);
  await Promise.all(calls);
  assert.deepEqual(
    slow.map(({ path, tookMs, requestBytes, responseBytes }) => [path, tookMs, requestBytes, responseBytes]),
    [['/t.T/Hold', 150, 2, 1]],
  );
});

describe('streams', () => {
  test('messages, half-close, metadata and the end arrive in both directions', () => {
    const { clock, server } = start();
    server.registerStream('/t.T/Twice', (call) => {
      call.onMessage((message) => {
        call.write(message);
        call.writeShared(message, message);
        call.writeChunks([message, message, message]);
      });
      call.onEnd(() => call.fail(GrpcStatus.failedPrecondition, call.metadata.get('why') ?? ''));
    });
    const stream = server.local.stream('/t.T/Twice', { metadata: [['why', 'so']] });
    const received = listen(stream);
    stream.write(bytes(1));
    stream.write(bytes(2));
    stream.end();
    clock.settle();
    assert.deepEqual(received, { messages: [[1], [1, 1], [1, 1, 1], [2], [2, 2], [2, 2, 2]], end: '9 so', drains: 0 });
  });

  test('a paused caller stops the handler, and the end arrives last', () => {
    const { clock, server, streams } = start({ streamHighWaterBytes: 4 });
    const stream = server.local.stream('/t.T/Stream');
    const received = listen(stream);
    stream.pause();
    clock.settle();
    const call = streams[0] as StreamCall;
    let drained = 0;
    call.onDrain(() => drained++);
    assert.deepEqual([call.write(bytes(1, 2, 3)), call.write(bytes(4, 5))], [true, false]);
    clock.settle();
    assert.deepEqual([received.messages, call.queuedBytes, drained], [[], 5, 0]);
    call.fail(GrpcStatus.unavailable, 'gone');
    clock.settle();
    assert.equal(received.end, null);
    stream.resume();
    clock.settle();
    assert.deepEqual(received.messages, [
      [1, 2, 3],
      [4, 5],
    ]);
    assert.deepEqual([received.end, call.queuedBytes], ['14 gone', 0]);
  });

  test('a paused handler stops the caller', () => {
    const { clock, server } = start({ streamHighWaterBytes: 4 });
    let call: StreamCall | undefined;
    const got: number[] = [];
    server.registerStream('/t.T/Slow', (opened) => {
      call = opened;
      opened.onMessage((message) => {
        got.push(message.length);
        opened.pause();
      });
    });
    const stream = server.local.stream('/t.T/Slow');
    const received = listen(stream);
    assert.deepEqual([stream.write(bytes(1, 2, 3)), stream.write(bytes(4, 5, 6, 7))], [true, false]);
    clock.settle();
    assert.deepEqual([got, received.drains], [[3], 0]);
    call?.resume();
    clock.settle();
    assert.deepEqual([got, received.drains], [[3, 4], 1]);
  });

  test('a cancellation, a deadline and the close of the server end a stream even if messages are queued', () => {
    for (const [how, end] of [
      ['cancel', '1 context canceled'],
      ['deadline', '4 context deadline exceeded'],
      ['close', '14 server closed'],
    ] as const) {
      const { clock, server, streams } = start();
      const stream = server.local.stream('/t.T/Stream', { timeoutMs: 1000 });
      const received = listen(stream);
      clock.settle();
      const call = streams[0] as StreamCall;
      let notified = 0;
      call.onCancel(() => notified++);
      if (how !== 'close') {
        stream.pause();
        call.write(bytes(1));
      }
      if (how === 'cancel') stream.cancel();
      else if (how === 'deadline') clock.advance(2000);
      else server.close();
      clock.settle();
      call.write(bytes(2));
      call.end();
      clock.settle();
      assert.deepEqual([received.end, received.messages, notified, call.cancelled], [end, [], 1, true], how);
    }
  });

  test('a message above the limit ends the stream', () => {
    const { clock, server, streams } = start({ limits: { messageBytesMax: 1 } });
    const stream = server.local.stream('/t.T/Stream');
    const received = listen(stream);
    stream.write(bytes(1, 2));
    clock.settle();
    assert.equal(received.end, '8 grpc: received message larger than max (2 vs. 1)');
    assert.equal(streams[0]?.cancelled, true);
  });

  test('stream throws for an unknown method and after the close of the server', () => {
    const { server } = start();
    assert.throws(() => server.local.stream('/t.U/X'), statusError(12, 'unknown service t.U'));
    server.close();
    assert.throws(() => server.local.stream('/t.T/Stream'), statusError(14, 'the server is closed'));
  });
});

test('drain waits for local calls', async () => {
  const { clock, server, pending } = start();
  const call = server.local.unary('/t.T/Hold', bytes());
  await settle(clock);
  let drained = 0;
  const drain = server.drain(1000).then(() => drained++);
  await settle(clock);
  assert.equal(drained, 0);
  pending[0]?.reply(bytes(1), 0, 1);
  await Promise.all([call, drain]);
  assert.equal(drained, 1);
});

test('local calls count in the metrics like remote ones', async () => {
  const counted = new Map<string, number>();
  const metrics: Metrics = {
    ...noMetrics,
    counter: (name, _help, labels) => ({
      add: (amount) => {
        const shortName = name.replace(/^(etcd_network_client_)?grpc_(server_)?/, '');
        const text = [shortName, labels?.grpc_method, labels?.grpc_code].filter((part) => part !== undefined).join(' ');
        counted.set(text, (counted.get(text) ?? 0) + amount);
      },
    }),
  };
  const { clock, server } = start({}, metrics);
  const calls = [
    server.local.unary('/t.T/Echo', bytes(1, 2)),
    assert.rejects(server.local.unary('/t.T/Fail', bytes(1))),
  ];
  await settle(clock);
  await Promise.all(calls);
  assert.deepEqual(Object.fromEntries(counted), {
    'started_total Echo': 1,
    'msg_received_total Echo': 1,
    'msg_sent_total Echo': 1,
    'handled_total Echo OK': 1,
    'started_total Fail': 1,
    'msg_received_total Fail': 1,
    'msg_sent_total Fail': 1,
    'handled_total Fail FailedPrecondition': 1,
    received_bytes_total: 3,
    sent_bytes_total: 2,
  });
});
