import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { concatBytes, utf8ToBytes } from '@quorate/base';
import type { Compress, Decompress } from '../grpc/compression.ts';
import { SettingId } from '../http2/constants.ts';
import { CountedSource } from '../testing/counted-source.ts';
import {
  cancel,
  data,
  grpcHeaders,
  headersFrame,
  lastData,
  message,
  openCall,
  textMessage,
  unaryRequest,
  windowUpdate,
  zeros,
} from '../testing/raw-frames.ts';
import { RecordedServer, shown } from '../testing/recorded-server.ts';
import type { StreamCall, UnaryCall } from './calls.ts';
import type { GrpcServerSettings } from './server-options.ts';

const noWindow = [SettingId.initialWindowSize, 0];
const status = (code: number, text: string) => `HEADERS 1 grpc grpc-status=${code} grpc-message=${text} end`;
const okEnd = 'HEADERS 1 grpc-status=0 end';
const gzipHeaders = 'HEADERS 1 grpc grpc-encoding=gzip';
const openWith = (method: string, name: string, value: string, id = 1) =>
  headersFrame(id, grpcHeaders(`/t.T/${method}`, [[name, value]]));
const openGzip = (method: string, id = 1) => openWith(method, 'grpc-encoding', 'gzip', id);
/** It claims a length that no message may have, without the memory. */
const huge = { length: 2 ** 31 } as Uint8Array;

/** The compressed form of a message is its length as text, or the name of a failure. */
const gunzip: Decompress = (bytes) => {
  const text = shown(bytes);
  return text === 'corrupt' || text === 'too-large' ? text : zeros(Number(text));
};

/** Returns a server whose compression gives two bytes, when the test calls `finish`. */
function startGzip(settings: GrpcServerSettings, ...frames: Uint8Array[]) {
  const jobs: (() => void)[] = [];
  const inputs: string[] = [];
  const gzip: Compress = (chunks, onCompressed) =>
    void jobs.push(() => {
      inputs.push(shown(concatBytes(chunks)));
      onCompressed([zeros(2)]);
    });
  const server = new RecordedServer({ gunzip, gzip, ...settings }).begin([], ...frames);
  const finish = () => {
    jobs.shift()?.();
    return server.exchange();
  };
  return { server, finish, inputs, jobs };
}

test('an invalid request fails with the status of grpc-go, and a message of exactly the limit passes', () => {
  const cases: [string, Uint8Array, number, string][] = [
    ['a message above the limit', message(zeros(31)), 8, 'grpc: received message larger than max (31 vs. 30)'],
    ['an unknown payload format', textMessage('a', 2), 13, 'grpc: received unexpected payload format'],
    [
      'above the limit after decompression',
      textMessage('too-large', 1),
      8,
      'grpc: received message after decompression larger than max 30',
    ],
    ['corrupt compressed data', textMessage('corrupt', 1), 13, 'grpc: failed to decompress the received message'],
    ['an incomplete message', textMessage('abc').subarray(0, 7), 13, 'unexpected EOF'],
    ['an incomplete prefix', zeros(4), 13, 'unexpected EOF'],
  ];
  for (const method of ['Hold', 'Watch']) {
    const send = (head: Uint8Array, bytes: Uint8Array) =>
      new RecordedServer({ gunzip, limits: { messageBytesMax: 30 } }).begin().exchange(head, lastData(1, bytes));
    const notified = method === 'Watch' ? ['Watch cancel'] : [];
    for (const [name, bytes, code, text] of cases) {
      const refusals = code === 8 ? ['refusal request-size'] : [];
      assert.deepEqual(
        send(openGzip(method), bytes),
        [...refusals, ...notified, status(code, text)],
        `${method}: ${name}`,
      );
    }
    assert.deepEqual(send(openCall(1, `/t.T/${method}`), textMessage('30', 1)), [
      ...notified,
      status(13, 'grpc: compressed flag set with identity or empty encoding'),
    ]);
    for (const bytes of [message(zeros(30)), textMessage('30', 1)])
      assert.match(send(openGzip(method), bytes)[0] ?? '', / 30 bytes$/);
  }
});

describe('a unary call', () => {
  const start = (peerSettings: number[] = []) => new RecordedServer().begin(peerSettings, unaryRequest(1, '/t.T/Hold'));

  test('gets the same request for every split, and counts a split request until it ends', () => {
    const bytes = textMessage('abc');
    for (let split = 1; split <= bytes.length; split++) {
      const server = new RecordedServer().begin([], openCall(1, '/t.T/Hold'), data(1, bytes.subarray(0, split)));
      assert.deepEqual(server.exchange(lastData(1, bytes.subarray(split))), ['Hold request abc']);
      assert.equal(server.server.requestMemory.bytes, 3);
      server.held.fail(2, '');
      assert.equal(server.server.requestMemory.bytes, 0);
    }
  });

  test('does not take the last part of its request for a message of its own', () => {
    const bytes = message(textMessage('a'));
    const server = new RecordedServer().begin([], openCall(1, '/t.T/Hold'), data(1, bytes.subarray(0, 5)));
    assert.deepEqual(server.exchange(lastData(1, bytes.subarray(5))), [`Hold request ${shown(textMessage('a'))}`]);
  });

  test('has one end, after which its methods do nothing', () => {
    const ok = ['HEADERS 1 grpc', 'DATA 1 7', okEnd];
    const tooLong = [
      'refusal response-size',
      'Hold cancel',
      status(8, 'grpc: trying to send message larger than max (2147483648 vs. 2147483647)'),
    ];
    const ends: [name: string, (call: UnaryCall, server: RecordedServer) => unknown, string[]][] = [
      ['reply', (call) => call.reply(zeros(9), 3, 5), ok],
      ['replyChunks', (call) => call.replyChunks([zeros(1), zeros(1)]), ok],
      ['fail', (call) => call.fail(5, 'gone'), [status(5, 'gone')]],
      ['fail with the status OK', (call) => call.fail(0, 'no response'), [status(2, 'no response')]],
      ['chunks above the limit', (call) => call.replyChunks([huge]), tooLong],
      ['a source above the limit', (call) => call.replySource?.(new CountedSource(2 ** 31)), tooLong],
      ['a cancellation', (_, server) => server.feed(cancel(1)), ['Hold cancel']],
    ];
    for (const [name, end, expected] of ends) {
      const server = start();
      const { held } = server;
      end(held, server);
      const source = new CountedSource(1);
      held.reply(zeros(1), 0, 1);
      held.replyChunks([zeros(1)]);
      held.fail(3, 'again');
      held.budget?.reserve(100);
      assert.deepEqual(
        [held.replySource?.(source), source.closes, server.server.responseMemory.bytes],
        [true, 1, 0],
        name,
      );
      assert.deepEqual(server.exchange(), expected, name);
      let isNotified = false;
      held.onCancel(() => (isNotified = true));
      assert.deepEqual([held.cancelled, isNotified], Array(2).fill(expected.includes('Hold cancel')), name);
    }
  });

  test('is not cancelled after its handler has responded, although the response still waits', () => {
    const server = new RecordedServer().begin(noWindow, openWith('Hold', 'grpc-timeout', '1S'), lastData(1, zeros(5)));
    server.held.reply(zeros(1), 0, 1);
    assert.deepEqual([server.wait(2000), server.exchange(cancel(1))], [['HEADERS 1 grpc'], []]);
    assert.deepEqual([server.held.cancelled, server.server.responseMemory.bytes], [false, 0]);
  });

  test('has a deadline from the arrival of its headers, which resets a response from a source', () => {
    for (const hasSource of [false, true]) {
      const server = new RecordedServer().begin(noWindow);
      server.wait(500);
      server.exchange(openWith('Hold', 'grpc-timeout', '1S'), lastData(1, zeros(5)));
      const source = new CountedSource(10);
      if (hasSource) server.held.replySource?.(source);
      server.wait(999);
      assert.deepEqual(server.wait(1), [
        'Hold cancel',
        hasSource ? 'RST 1 cancel' : status(4, 'context deadline exceeded'),
      ]);
      assert.deepEqual([server.held.deadlineMs, server.held.cancelled, source.closes], [1500, true, Number(hasSource)]);
    }
  });

  test('gives up its request and its reservation when it responds with a source', () => {
    const server = new RecordedServer().begin(noWindow, openCall(1, '/t.T/Hold'), data(1, textMessage('abc')));
    server.exchange(lastData(1, zeros(0)));
    server.held.budget?.reserve(100);
    const { requestMemory, responseMemory } = server.server;
    assert.deepEqual([requestMemory.bytes, responseMemory.bytes], [3, 100]);
    assert.equal(server.held.replySource?.(new CountedSource(10)), true);
    assert.deepEqual([server.exchange(), requestMemory.bytes, responseMemory.bytes], [['HEADERS 1 grpc'], 0, 0]);
    assert.deepEqual(server.exchange(windowUpdate(1, 15)), ['DATA 1 5', 'DATA 1 10', okEnd]);
  });

  test('ignores its handler during the compression of its response', () => {
    const { server, finish, inputs, jobs } = startGzip({}, openGzip('Hold'), lastData(1, zeros(5)));
    const { held } = server;
    const source = new CountedSource(1);
    held.replyChunks([utf8ToBytes('ab'), utf8ToBytes('c')], () => server.events.push('sent'));
    held.reply(zeros(1), 0, 1);
    held.replyChunks([zeros(1)]);
    held.fail(3, 'late');
    assert.deepEqual([held.replySource?.(source), source.closes, jobs.length], [true, 1, 1]);
    assert.deepEqual([server.exchange(), server.server.responseMemory.bytes], [[], 3]);
    assert.deepEqual([finish(), inputs], [['sent', gzipHeaders, 'DATA 1 7', okEnd], ['abc']]);
    assert.deepEqual([server.log.bodyOf(1), server.server.responseMemory.bytes], [message(zeros(2), 1), 0]);
  });

  test('sends an empty response without compression', () => {
    const { server } = startGzip({}, openGzip('Hold'), lastData(1, zeros(5)));
    server.held.reply(zeros(0), 0, 0);
    assert.deepEqual([server.exchange(), server.log.bodyOf(1)], [[gzipHeaders, 'DATA 1 5', okEnd], zeros(5)]);
  });

  test('counts a decompressed request, and in the budget if it exceeds 16 KiB', () => {
    for (const [length, reserved] of [
      [16_384, 0],
      [16_385, 16_385],
    ]) {
      const { server } = startGzip({}, openGzip('Hold'), lastData(1, textMessage(`${length}`, 1))).server;
      assert.deepEqual([server.requestMemory.bytes, server.responseMemory.bytes], [length, reserved]);
    }
  });

  test('waits for the budget, compressed or not, as long as the waiting requests have room', () => {
    for (const request of [message(zeros(30)), textMessage('30', 1)]) {
      const { server } = startGzip(
        { limits: { answerBytesMax: 10, waitingRequestsMax: 2 } },
        unaryRequest(1, '/t.T/Hold'),
      );
      const first = server.held;
      server.exchange(...[3, 5, 7, 9].map((id) => openGzip('Hold', id)));
      first.budget?.reserve(10);
      assert.deepEqual(server.exchange(lastData(3, message(zeros(30)))), ['Hold request 30 bytes']);
      first.budget?.reserve(11);
      assert.deepEqual(server.exchange(lastData(5, request), lastData(7, request)), []);
      assert.deepEqual(server.exchange(lastData(9, request)), ['refusal unread-responses', 'RST 9 refusedStream']);
      assert.deepEqual(server.exchange(openGzip('Hold', 11)), ['refusal open-calls', 'RST 11 refusedStream']);
      assert.deepEqual(server.exchange(cancel(5)), []);
      first.budget?.reserve(10);
      assert.deepEqual(server.exchange(), ['Hold request 30 bytes']);
    }
  });
});

test('a call that compresses asks for a whole message only if both memory limits have room for it', () => {
  const limits: GrpcServerSettings[] = [
    { limits: { answerBytesMax: 100 } },
    { responseMemory: { waitBytes: 110, fullBytes: 1000 } },
  ];
  for (const settings of limits)
    for (const length of [70, 71])
      for (const method of ['Hold', 'Watch']) {
        const { server } = startGzip(
          settings,
          unaryRequest(1, '/t.T/Hold'),
          openGzip(method, 3),
          lastData(3, zeros(5)),
        );
        server.pending[0]?.budget?.reserve(30);
        (method === 'Hold' ? server.held : server.watch).budget?.reserve(10);
        const source = new CountedSource(length);
        const isTaken = method === 'Hold' ? server.held.replySource?.(source) : server.watch.writeSource?.(source);
        assert.deepEqual([isTaken, server.server.responseMemory.bytes], length === 70 ? [false, 100] : [true, 40]);
        server.exchange();
        assert.deepEqual(server.log.bodyOf(3), length === 70 ? zeros(0) : message(zeros(71)));
      }
});

describe('a stream call', () => {
  const start = (settings: GrpcServerSettings = {}, peerSettings: number[] = []) =>
    new RecordedServer(settings).begin(peerSettings, openCall(1, '/t.T/Watch'));
  const writers: ((call: StreamCall, bytes: Uint8Array) => boolean | undefined)[] = [
    (call, bytes) => call.write(bytes),
    (call, bytes) => call.writeShared(zeros(0), bytes),
    (call, bytes) => call.writeShared(bytes, zeros(0)),
    (call, bytes) => call.writeChunks([zeros(0), bytes]),
  ];
  const writeSource = (call: StreamCall, { length }: Uint8Array) => call.writeSource?.(new CountedSource(length));

  test('sends its headers once, and nothing after its end', () => {
    for (const write of [...writers, writeSource]) {
      const server = start({ streamHighWaterBytes: 1 }, noWindow);
      const { watch } = server;
      watch.write(zeros(1));
      watch.sendHeaders();
      watch.end();
      assert.deepEqual([write(watch, zeros(50)), watch.hasCapacity()], [true, true]);
      watch.fail(3, 'late');
      assert.deepEqual(server.exchange(lastData(1, textMessage('a')), windowUpdate(1, 100)), [
        'HEADERS 1 grpc',
        'DATA 1 6',
        okEnd,
      ]);
    }
  });

  test('sends headers before the trailers of an end without messages, and none after a failure', () => {
    const [ended, failed] = [start(), start()];
    ended.watch.end();
    assert.deepEqual(ended.exchange(), ['HEADERS 1 grpc', okEnd, 'RST 1 noError']);
    failed.watch.fail(5, 'gone');
    failed.watch.sendHeaders();
    failed.watch.end();
    assert.deepEqual(failed.exchange(), [status(5, 'gone'), 'RST 1 noError']);
  });

  test('fails when a message is too long, and tells its handler in a later turn', () => {
    for (const write of [...writers, writeSource]) {
      const server = start();
      assert.deepEqual([write(server.watch, huge), server.events], [true, ['refusal response-size']]);
      assert.match(server.exchange().join(), /^refusal response-size,Watch cancel,HEADERS 1 grpc grpc-status=8 /);
    }
  });

  test('stops its writer above the high-water mark, and lets it continue at half of that', () => {
    for (const write of writers) {
      const server = start({ streamHighWaterBytes: 20 }, noWindow);
      const { watch } = server;
      assert.deepEqual([write(watch, zeros(15)), write(watch, zeros(1)), watch.hasCapacity()], [true, false, false]);
      assert.deepEqual(server.exchange(windowUpdate(1, 15)), ['HEADERS 1 grpc', 'DATA 1 15']);
      assert.deepEqual(server.exchange(windowUpdate(1, 1)), ['Watch drain', 'DATA 1 1']);
    }
  });

  test('needs an empty queue and an open window while all streams together have queued too much', () => {
    for (const settings of [{ limits: { streamBytesMax: 10 } }, { allStreamBytesMax: 10 }]) {
      const server = start(settings, noWindow);
      server.exchange(openCall(3, '/t.T/Watch'));
      const [full, other] = server.watches as [StreamCall, StreamCall];
      assert.deepEqual([full.write(zeros(5)), server.server.lacksStreamMemory], [true, false]);
      assert.deepEqual([full.write(zeros(0)), other.hasCapacity()], [false, false]);
      assert.equal(server.server.lacksStreamMemory, 'allStreamBytesMax' in settings);
      assert.deepEqual(server.exchange(windowUpdate(3, 1)), ['Watch drain', 'HEADERS 1 grpc']);
    }
  });

  test('delivers buffered messages and the end in order, and counts them until then', () => {
    const server = start();
    const { watch } = server;
    watch.onMessage((bytes) => {
      server.events.push(shown(bytes));
      watch.pause();
      if (shown(bytes) === 'b') watch.resume();
    });
    const bytes = concatBytes(['a', 'b', 'c', 'd'].map((text) => textMessage(text)));
    assert.deepEqual([server.exchange(lastData(1, bytes)), server.server.requestMemory.bytes], [['a'], 18]);
    for (const expected of [['b', 'c'], ['d'], ['Watch end'], []]) {
      watch.pause();
      watch.resume();
      assert.deepEqual(server.exchange(), expected);
    }
    assert.equal(server.server.requestMemory.bytes, 0);
  });

  test('delivers no further message after its handler has ended it', () => {
    const server = start();
    server.watch.onMessage((bytes) => server.watch.fail(3, shown(bytes)));
    server.watch.budget?.reserve(1);
    assert.deepEqual(server.exchange(lastData(1, concatBytes([textMessage('a'), textMessage('b', 2)]))), [
      status(3, 'a'),
    ]);
    assert.deepEqual([server.server.requestMemory.bytes, server.server.responseMemory.bytes], [0, 0]);
  });

  test('delivers 16 KiB of buffered messages in a turn, however often its handler resumes', () => {
    const server = start();
    const { watch, events, clock } = server;
    const part = data(1, message(zeros(16_379)));
    watch.pause();
    server.exchange(part, part, part, part);
    watch.resume();
    watch.pause();
    watch.resume();
    assert.equal(events.length, 1);
    clock.turn();
    assert.equal(events.length, 2);
    watch.pause();
    assert.equal(server.exchange().length, 2);
    watch.resume();
    assert.deepEqual(server.exchange(), ['Watch message 16379 bytes', 'Watch message 16379 bytes', 'WINDOW 1 65536']);
  });

  test('keeps the order of compressed messages that wait for their turn', () => {
    for (const isCancelled of [false, true]) {
      const { server } = startGzip({}, openGzip('Watch'));
      server.server.slices.charge('request', 3);
      server.feed(lastData(1, concatBytes([textMessage('30', 1), textMessage('b')])));
      assert.deepEqual([server.events, server.server.requestMemory.bytes], [[], 2 + 6]);
      if (isCancelled) server.feed(cancel(1));
      const expected = isCancelled ? ['Watch cancel'] : ['Watch message 30 bytes', 'Watch message b', 'Watch end'];
      assert.deepEqual([server.exchange(), server.server.requestMemory.bytes], [expected, 0]);
    }
  });

  test('compresses copies of its messages one at a time, and counts them as queued', () => {
    const { server, finish, inputs, jobs } = startGzip({ streamHighWaterBytes: 4 }, openGzip('Watch'));
    const { watch } = server;
    const reused = utf8ToBytes('ab');
    const results = [watch.write(reused), watch.writeShared(reused, zeros(0)), watch.writeChunks([utf8ToBytes('c')])];
    reused.fill(0);
    assert.deepEqual([results, watch.queuedBytes, jobs.length], [[true, true, false], 5, 1]);
    assert.deepEqual(finish(), [gzipHeaders, 'DATA 1 7']);
    assert.deepEqual(finish(), ['Watch drain', 'DATA 1 7']);
    watch.budget?.reserve(9);
    watch.fail(5, 'gone');
    for (const write of [...writers, writeSource]) assert.equal(write(watch, zeros(9)), true);
    watch.end();
    assert.deepEqual(finish(), ['DATA 1 7', 'HEADERS 1 grpc-status=5 grpc-message=gone end', 'RST 1 noError']);
    assert.deepEqual([inputs, jobs.length, server.log.bodyOf(1)[0]], [['ab', 'ab', 'c'], 0, 1]);
  });

  test('sends a source after the messages in compression, or closes it after a cancellation', () => {
    for (const isCancelled of [false, true]) {
      const { server, finish } = startGzip({ limits: { answerBytesMax: 5 } }, openGzip('Watch'));
      const source = new CountedSource(10);
      server.watch.budget?.reserve(1);
      server.watch.write(zeros(1));
      assert.equal(server.watch.writeSource?.(source), true);
      server.exchange(...(isCancelled ? [cancel(1)] : []));
      assert.deepEqual(finish(), isCancelled ? [] : ['DATA 1 7', 'DATA 1 5', 'DATA 1 10']);
      assert.deepEqual([source.closes, server.server.responseMemory.bytes], [1, 0]);
    }
  });
});
