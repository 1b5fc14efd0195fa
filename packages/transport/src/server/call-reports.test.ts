import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Metrics, noMetrics } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { SettingId } from '../http2/constants.ts';
import { CountedSource } from '../testing/counted-source.ts';
import {
  cancel,
  data,
  lastData,
  openCall,
  textMessage,
  unaryRequest,
  windowUpdate,
  zeros,
} from '../testing/raw-frames.ts';
import { RecordedServer, shown } from '../testing/recorded-server.ts';
import { whenCapacity } from './call-budget.ts';
import type { StreamCall, UnaryCall } from './calls.ts';
import { type CallEnd, ObservedStreamCall, ObservedUnaryCall } from './observed-call.ts';

/** Returns a server that is a second old. `take` returns the reports of its meters, observers and counters. */
function start() {
  const reports: string[] = [];
  const totals = new Map<string, number>();
  const counter = (name: string) => ({ add: (n: number) => void totals.set(name, (totals.get(name) ?? 0) + n) });
  const metrics: Metrics = {
    ...noMetrics,
    counter: (name, _help, labels) =>
      counter(labels?.grpc_code ?? name.replace(/^(grpc_server|etcd_network_client_grpc)_|_total$/g, '')),
  };
  const server = new RecordedServer(
    {
      counterOf: (_metadata, isStream) => counter(isStream ? 'streams' : 'unaries'),
      observe: () => (tookMs, code) => reports.push(`observed ${code} ${tookMs} ms`),
      slowUnary: {
        ms: 10,
        answered: (one) => reports.push(`slow ${one.startedWallMs} ${one.requestBytes} ${one.responseBytes}`),
      },
      meter: () => (_call, request) => {
        reports.push(`meter ${request && shown(request)}`);
        return {
          received: (message) => reports.push(`received ${shown(message)}`),
          enter: () => reports.push('enter'),
          leave: () => reports.push('leave'),
          sent: (bytes) => reports.push(`sent ${bytes}`),
          ended: (code, tookMs) => reports.push(`ended ${code} ${tookMs} ms`),
        };
      },
    },
    metrics,
  ).begin([SettingId.initialWindowSize, 0]);
  server.wait(1000);
  const take = () => {
    server.exchange();
    return reports.splice(0);
  };
  return { server, take, counters: () => Object.fromEntries(totals) };
}

const unaryCounters = { started: 1, unaries: 1, msg_received: 1, received_bytes: 3, msg_sent: 1 };

test('a unary call reports its request, its response and its duration once', () => {
  const replies: ((call: UnaryCall) => unknown)[] = [
    (call) => call.reply(zeros(9), 2, 6),
    (call) => call.replyChunks([zeros(1), zeros(3)]),
  ];
  for (const reply of replies)
    for (const tookMs of [10, 11]) {
      const { server, take, counters } = start();
      server.feed(openCall(1, '/t.T/Hold'), lastData(1, textMessage('abc')));
      assert.deepEqual(take(), ['meter abc', 'enter', 'leave']);
      server.wait(tookMs);
      reply(server.held);
      reply(server.held);
      server.held.fail(3, '');
      const slow = tookMs > 10 ? ['slow 1000 3 4'] : [];
      assert.deepEqual(take(), ['sent 4', `observed 0 ${tookMs} ms`, `ended 0 ${tookMs} ms`, ...slow]);
      for (const id of [3, 5]) server.exchange(openCall(id, '/t.T/No'));
      server.feed(cancel(1));
      assert.deepEqual([take(), counters()], [[], { ...unaryCounters, sent_bytes: 4, OK: 1 }]);
    }
});

test('the duration of a unary call leaves out the time in which the client reads a source', () => {
  const { server, take, counters } = start();
  server.exchange(openCall(1, '/t.T/Hold'), lastData(1, textMessage('abc')));
  server.wait(5);
  server.held.replySource?.(new CountedSource(4));
  server.wait(100);
  take();
  server.feed(windowUpdate(1, 100));
  assert.deepEqual(take(), ['enter', 'leave', 'enter', 'leave', 'observed 0 5 ms', 'ended 0 5 ms']);
  assert.deepEqual(counters(), { ...unaryCounters, sent_bytes: 4, OK: 1 });
});

test('each unary call that ends before its request is reported once, without a request', () => {
  const { server, take, counters } = start();
  for (const id of [1, 3, 5]) {
    server.feed(openCall(id, '/t.T/Hold'), cancel(id));
    assert.deepEqual(take(), ['meter undefined', 'observed 1 0 ms', 'ended 1 0 ms']);
  }
  assert.deepEqual(counters(), { started: 3, unaries: 3, msg_sent: 3, Canceled: 3 });
});

test('a unary call is reported to an observer that has no meter beside it', () => {
  const codes: number[] = [];
  const server = new RecordedServer({ observe: () => (_, code) => codes.push(code) });
  server.begin([], unaryRequest(1, '/t.T/Echo'));
  assert.deepEqual(codes, [0]);
});

test('a stream call reports each message, and an unknown status counts as Unknown', () => {
  const { server, take, counters } = start();
  server.feed(openCall(1, '/t.T/Watch'), data(1, textMessage('ab')), lastData(1, textMessage('c')));
  assert.deepEqual(take(), ['meter undefined', 'received ab', 'leave', 'received c', 'leave']);
  const { watch } = server;
  watch.write(zeros(1));
  watch.writeShared(zeros(1), zeros(2));
  watch.writeChunks([zeros(2), zeros(3)]);
  watch.writeSource?.(new CountedSource(7));
  server.wait(20);
  watch.fail(99, '');
  watch.end();
  assert.deepEqual(take(), ['sent 1', 'sent 3', 'sent 5', 'sent 7', 'observed 99 20 ms', 'ended 99 20 ms']);
  // etcd also counts the end of the request as a received message.
  const messages = { msg_received: 3, received_bytes: 3, msg_sent: 4, sent_bytes: 16 };
  assert.deepEqual(counters(), { started: 1, streams: 1, ...messages, Unknown: 1 });
});

const describeEnd = ({ code, bytes }: CallEnd) => `observed ${code} ${bytes}`;

test('an observed unary call passes each end on, and reports it once with the size of the response', () => {
  const ok = ['observed 0 4', 'HEADERS 1 grpc', 'DATA 1 9', 'HEADERS 1 grpc-status=0 end'];
  const ends: [name: string, (call: ObservedUnaryCall, server: RecordedServer) => unknown, string[]][] = [
    ['reply', (call) => call.reply(zeros(9), 2, 6), ok],
    ['replyChunks', (call) => call.replyChunks([zeros(1), zeros(3)]), ok],
    [
      'replySource',
      (call) => assert.ok(call.replySource(new CountedSource(4))),
      ok.toSpliced(2, 1, 'DATA 1 5', 'DATA 1 4'),
    ],
    ['fail', (call) => call.fail(5, ''), ['observed 5 0', 'HEADERS 1 grpc grpc-status=5 end']],
    ['a cancellation', (_, server) => server.feed(cancel(1)), ['observed 1 0', 'cancel']],
  ];
  for (const [name, end, expected] of ends) {
    const server = new RecordedServer().begin([], unaryRequest(1, '/t.T/Hold'));
    const call = new ObservedUnaryCall(server.held, (one) => server.events.push(describeEnd(one)));
    call.onCancel(() => server.events.push('cancel'));
    end(call, server);
    assert.deepEqual(server.exchange(), expected, name);
    call.fail(3, '');
    call.onCancel(() => server.events.push('late'));
    assert.deepEqual(server.exchange(), call.cancelled ? ['late'] : [], name);
  }
});

test('an observed call passes notes on, and declines a source that its inner call cannot send', () => {
  const seen: unknown[] = [];
  const inner = { onCancel() {}, note: (facts: object) => seen.push(facts) };
  const call = new ObservedUnaryCall(double<UnaryCall>(inner), (end) => seen.push(end));
  call.onNote = (facts) => seen.push(facts);
  call.note({ a: 1 });
  const stream = new ObservedStreamCall(double<StreamCall>(inner), assert.ifError, assert.ifError);
  assert.deepEqual([call.replySource(new CountedSource(1)), stream.writeSource(new CountedSource(1))], [false, false]);
  assert.deepEqual(seen, [{ a: 1 }, { a: 1 }]);
});

test('an observed stream call behaves like its inner call, and reports the size of all messages', () => {
  const server = new RecordedServer({ streamHighWaterBytes: 20 });
  server.begin([SettingId.initialWindowSize, 0], openCall(1, '/t.T/Watch'));
  const { events } = server;
  const call = new ObservedStreamCall(
    server.watch,
    (message) => events.push(`observed ${shown(message)}`),
    (end) => events.push(describeEnd(end)),
  );
  call.onMessage((message) => events.push(shown(message)));
  call.onEnd(() => events.push('end'));
  call.onDrain(() => events.push('drain'));
  call.sendHeaders();
  call.pause();
  assert.deepEqual(server.exchange(lastData(1, textMessage('a'))), ['HEADERS 1 grpc']);
  call.resume();
  assert.deepEqual(server.exchange(), ['observed a', 'a', 'end']);
  const results = [call.write(zeros(1)), call.writeShared(zeros(1), zeros(2)), call.writeChunks([zeros(2), zeros(3)])];
  assert.deepEqual([results, call.hasCapacity(), call.queuedBytes], [[true, true, false], false, 24]);
  assert.equal(call.writeSource(new CountedSource(7)), true);
  assert.deepEqual(server.exchange(windowUpdate(1, 100)), ['drain', 'DATA 1 24', 'DATA 1 5', 'DATA 1 7']);
  call.end();
  assert.deepEqual(server.exchange(), ['observed 0 16', 'HEADERS 1 grpc-status=0 end']);
});

test('the released names of the budget reserve and wait, also through an observed call', async () => {
  const server = new RecordedServer({ limits: { answerBytesMax: 10 } });
  server.begin([], unaryRequest(1, '/t.T/Hold'), unaryRequest(3, '/t.T/Hold'));
  const [first, second] = server.pending.map((call) => new ObservedUnaryCall(call, () => {}));
  assert.equal(whenCapacity(second?.budget), undefined);
  first?.budget?.reserve(11);
  second?.budget?.whenAvailable(() => server.events.push('observed'));
  server.held.budget?.whenAvailable(() => server.events.push('inner'));
  const capacity = whenCapacity(second?.budget);
  assert.deepEqual([server.exchange(), capacity instanceof Promise], [[], true]);
  first?.budget?.reserve(0);
  assert.deepEqual(server.exchange(), ['observed', 'inner']);
  await capacity;
});

test('the wrapper of a server runs around unary and stream handlers', () => {
  const wrap =
    (kind: string) =>
    <Args extends unknown[]>(handler: (...args: Args) => void) =>
    (...args: Args) => {
      server.events.push(`before ${kind}`);
      handler(...args);
    };
  const server: RecordedServer = new RecordedServer({ wrapper: { unary: wrap('unary'), stream: wrap('stream') } });
  server.begin();
  assert.deepEqual(server.exchange(openCall(1, '/t.T/Hold'), lastData(1, textMessage('a'))), [
    'before unary',
    'Hold request a',
  ]);
  assert.deepEqual(server.exchange(openCall(3, '/t.T/Watch'), data(3, textMessage('b'))), [
    'before stream',
    'Watch message b',
  ]);
});

test('an observed call has the properties of the call that it wraps', () => {
  const names = ['path', 'metadata', 'peer', 'parent', 'refusals', 'budget', 'meter', 'deadlineMs'] as const;
  const inner = double<UnaryCall>({ ...Object.fromEntries(names.map((name) => [name, name])), onCancel() {} });
  const observed = new ObservedUnaryCall(inner, () => {});
  assert.deepEqual(
    names.map((name) => observed[name]),
    names,
  );
});

test('a call without a budget does not wait for capacity', () => {
  assert.equal(whenCapacity(undefined), undefined);
});
