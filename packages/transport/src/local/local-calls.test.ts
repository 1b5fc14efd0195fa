import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { type ByteSource, type Metrics, noMetrics, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import type { GrpcStatusError } from '../grpc/status.ts';
import type { UnaryCall } from '../server/calls.ts';
import { CountedSource } from '../testing/counted-source.ts';
import { zeros } from '../testing/raw-frames.ts';
import { RecordedServer, shown } from '../testing/recorded-server.ts';
import { Cancellation } from './cancellation.ts';
import type { LocalUnaryOptions } from './local-client.ts';
import { MessagePipe } from './message-pipe.ts';

/** Returns a server that is a second old, and whose events include the reports of its meters and observers. */
function start() {
  const totals: Record<string, number> = {};
  const counter = (name: string) => ({
    add: (n: number) => Object.assign(totals, { [name]: (totals[name] ?? 0) + n }),
  });
  const metrics: Metrics = {
    ...noMetrics,
    counter: (name, _help, labels) =>
      counter(labels?.grpc_code ?? name.replace(/^(grpc_server|etcd_network_client_grpc)_|_total$/g, '')),
  };
  const note = (text: string) => void server.events.push(text);
  const server: RecordedServer = new RecordedServer(
    {
      limits: { messageBytesMax: 3 },
      streamHighWaterBytes: 10,
      counterOf: (_metadata, isStream) => counter(isStream ? 'streams' : 'unaries'),
      observe: () => (tookMs, code) => note(`observed ${code} ${tookMs} ms`),
      slowUnary: {
        ms: 10,
        answered: (one) => note(`slow ${one.startedWallMs} ${one.requestBytes} ${one.responseBytes}`),
      },
      meter: () => () => ({
        received: () => note('received'),
        enter: () => note('enter'),
        leave: () => note('leave'),
        sent: (bytes) => note(`sent ${bytes}`),
        ended: (code) => note(`ended ${code}`),
      }),
    },
    metrics,
  );
  server.wait(1000);
  const unary = (options: LocalUnaryOptions = {}, text = 'abc') =>
    server.server.local
      .unary('/t.T/Hold', utf8ToBytes(text), options)
      .then(shown, ({ code }: GrpcStatusError) => `status ${code}`);
  const stream = () => {
    const caller = server.server.local.stream('/t.T/Watch');
    caller.onMessage((bytes) => note(`caller ${shown(bytes)}`));
    caller.onEnd(({ code }) => note(`caller end ${code}`));
    server.exchange();
    return caller;
  };
  return { server, totals, unary, stream, note };
}

describe('a local unary call', () => {
  test('has one end, which it reports with its duration', async () => {
    const [a, b] = [utf8ToBytes('a'), utf8ToBytes('b')];
    const ends: [name: string, (call: UnaryCall) => void, string, number][] = [
      ['reply', (call) => call.reply(utf8ToBytes('xaby'), 1, 3), 'ab', 0],
      ['replyChunks', (call) => call.replyChunks([a, b]), 'ab', 0],
      ['fail', (call) => call.fail(0, ''), 'status 2', 2],
    ];
    for (const [name, end, expected, code] of ends)
      for (const tookMs of [10, 11]) {
        const { server, totals, unary, note } = start();
        const cancellation = new Cancellation();
        const result = unary({ cancellation, timeoutMs: 100, onSource: () => note('source') });
        assert.deepEqual(server.wait(tookMs), ['enter', 'Hold request abc', 'leave'], `${name} after ${tookMs} ms`);
        const { held } = server;
        end(held);
        for (const [, again] of ends) again(held);
        assert.equal(held.replySource?.(new CountedSource(1)), false, `${name} after ${tookMs} ms`);
        held.onCancel(() => note('late'));
        cancellation.cancel();
        const [sent, slow] = [code === 0 ? ['sent 2'] : [], tookMs > 10 ? [`slow 1000 3 ${code === 0 ? 2 : 0}`] : []];
        assert.deepEqual(
          server.wait(200),
          [...sent, `observed ${code} ${tookMs} ms`, `ended ${code}`, ...slow],
          `${name} after ${tookMs} ms`,
        );
        const own = code === 0 ? { sent_bytes: 2, OK: 1 } : { Unknown: 1 };
        assert.deepEqual(
          totals,
          { started: 1, unaries: 1, msg_received: 1, received_bytes: 3, msg_sent: 1, ...own },
          `${name} after ${tookMs} ms`,
        );
        assert.deepEqual([await result, held.cancelled], [expected, false], `${name} after ${tookMs} ms`);
      }
  });

  test('reports the refusal of a request above the limit', async () => {
    const { server, unary } = start();
    const result = unary({}, 'abcd');
    assert.deepEqual(
      [server.exchange(), await result],
      [['refusal request-size', 'observed 8 0 ms', 'ended 8'], 'status 8'],
    );
  });

  test('ends when the caller closes its source, and the source fails after a cancellation', async () => {
    for (const isCancelled of [false, true]) {
      const { server, unary } = start();
      const [cancellation, source, received] = [new Cancellation(), new CountedSource(9), [] as ByteSource[]];
      const result = unary({ cancellation, onSource: (one) => received.push(one) });
      server.wait(5);
      assert.equal(server.held.replySource?.(source), true);
      assert.deepEqual([received[0]?.read(4).length, server.wait(50)], [4, ['enter', 'leave']]);
      if (isCancelled) {
        cancellation.cancel();
        assert.throws(() => received[0]?.read(4), { code: 14 });
      }
      received[0]?.close?.();
      const events = isCancelled
        ? ['observed 1 5 ms', 'ended 1', 'Hold cancel']
        : ['sent 9', 'observed 0 5 ms', 'ended 0'];
      assert.deepEqual([server.exchange(), source.closes, await result], [events, 1, isCancelled ? 'status 1' : '']);
    }
  });

  test('copies a mebibyte of its response in a turn, and then releases the chunks', async () => {
    const half = zeros(512 * 1024);
    for (const [name, count, expected] of [
      ['1 MiB', 2, 0],
      ['1.5 MiB', 3, 1],
      ['2.5 MiB', 5, 2],
    ] as const) {
      const { server, unary } = start();
      const result = unary();
      server.exchange();
      assert.equal(server.held.replySource?.(new CountedSource(1)), false, name);
      let [isSent, turns] = [false, 0];
      server.held.replyChunks(Array(count).fill(half), () => (isSent = true));
      for (; !isSent && turns < 9; turns++) server.clock.turn();
      const length = count * half.length;
      assert.deepEqual([turns, await result, server.events[0]], [expected, `${length} bytes`, `sent ${length}`], name);
    }
  });

  test('passes the use of its budget to the budget of its caller', () => {
    const { server, unary, note } = start();
    void unary({
      budget: { whenAvailable: (callback) => [note('wait'), callback()], reserve: (bytes) => note(`hold ${bytes}`) },
    });
    server.exchange();
    server.held.budget?.reserve(7);
    server.held.budget?.whenAvailable(() => note('continue'));
    assert.deepEqual(server.exchange(), ['hold 7', 'wait', 'continue']);
  });
});

describe('a local stream', () => {
  test('reports each message in both directions, and nothing after its end', () => {
    const { server, totals, stream } = start();
    const caller = stream();
    const { watch } = server;
    caller.write(utf8ToBytes('abc'));
    caller.end();
    assert.deepEqual(server.exchange(), ['received', 'Watch message abc', 'leave', 'Watch end']);
    const results = [watch.write(utf8ToBytes('a')), watch.writeChunks([zeros(30)]), watch.hasCapacity()];
    assert.deepEqual(
      [results, watch.queuedBytes, watch.writeSource?.(new CountedSource(1))],
      [[true, false, false], 31, false],
    );
    watch.end();
    watch.end();
    assert.deepEqual([watch.write(zeros(30)), watch.hasCapacity()], [true, true]);
    assert.deepEqual(
      server.exchange().filter((event) => event !== 'Watch drain'),
      [...['sent 1', 'sent 30', 'observed 0 0 ms', 'ended 0'], ...['caller a', 'caller 30 bytes', 'caller end 0']],
    );
    const messages = { msg_received: 2, received_bytes: 3, msg_sent: 2, sent_bytes: 31 };
    assert.deepEqual(totals, { started: 1, streams: 1, ...messages, OK: 1 });
  });

  test('shares a body from 16 KiB on with a caller that accepts shared messages', () => {
    for (const accepts of [false, true]) {
      const { server, stream, note } = start();
      const caller = stream();
      const body = zeros(16_384);
      if (accepts) caller.onShared?.((message) => note(`caller shares ${message.body === body} ${message.length}`));
      server.watch.writeShared(zeros(2), body.subarray(1));
      server.watch.writeShared(zeros(2), body);
      assert.deepEqual(
        server.exchange().filter((event) => event.startsWith('caller')),
        ['caller 16385 bytes', accepts ? 'caller shares true 16386' : 'caller 16386 bytes'],
      );
    }
  });

  test('passes a source to its caller, and closes a source that a cancellation discards', () => {
    const { server, stream, note } = start();
    const caller = stream();
    caller.onSource?.((source) => note(`source ${source.length}`));
    const [delivered, discarded] = [new CountedSource(4), new CountedSource(5)];
    assert.deepEqual([server.watch.writeSource?.(delivered), server.exchange()], [true, ['sent 4', 'source 4']]);
    caller.pause();
    server.watch.writeSource?.(discarded);
    caller.write(zeros(1));
    caller.cancel();
    assert.deepEqual(server.exchange(), ['sent 5', 'observed 1 0 ms', 'ended 1', 'Watch cancel', 'caller end 1']);
    assert.deepEqual([delivered.closes, discarded.closes, server.watch.writeSource?.(delivered)], [0, 1, false]);
    assert.deepEqual([caller.write(zeros(50)), server.exchange()], [true, []]);
  });
});

describe('a pipe', () => {
  /** Its reader pauses after each message. */
  function open() {
    const [clock, events] = [new ManualClock(), [] as string[]];
    const pipe = new MessagePipe(clock, 10);
    pipe.onMessage = () => pipe.pause();
    pipe.onDrain = () => events.push('drain');
    pipe.onEnd = () => events.push('end');
    const read = () => {
      pipe.resume();
      clock.settle();
      return events.splice(0).join();
    };
    return { pipe, clock, read };
  }

  test('is full above its high-water mark, drains at half of that, and ends once', () => {
    const { pipe, read } = open();
    assert.deepEqual(
      [5, 1, 4, 1].map((length) => pipe.write(zeros(length))),
      [true, true, true, false],
    );
    pipe.end();
    assert.deepEqual([pipe.write(zeros(50)), pipe.queuedBytes], [true, 11]);
    assert.deepEqual([read(), read(), read(), read(), read()], ['', 'drain', '', '', 'end']);
    pipe.end();
    assert.equal(read(), '');
  });

  test('is full above 4096 messages, and drains at half of them', () => {
    const { pipe, read } = open();
    const empty = zeros(0);
    assert.equal(Array.from({ length: 4100 }, () => pipe.write(empty)).indexOf(false), 4096);
    assert.equal(Array.from({ length: 2060 }, read).indexOf('drain'), 4100 - 2048 - 1);
  });

  test('delivers a message that its reader writes only in the next turn, and calls nothing after it is closed', () => {
    const { pipe, clock, read } = open();
    let count = 0;
    pipe.onMessage = () => [count++, pipe.write(zeros(11))];
    pipe.write(zeros(11));
    clock.turn();
    clock.turn();
    pipe.close();
    assert.deepEqual([read(), count], ['', 2]);
  });
});
