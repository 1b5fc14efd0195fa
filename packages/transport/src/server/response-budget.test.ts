import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { concatBytes } from '@quorate/base';
import { GrpcStatus } from '../grpc/status.ts';
import { FrameFlag, FrameType, Http2Code } from '../http2/constants.ts';
import { frame, grpcHeaders, httpHeaders, message, openCall, unaryRequest, word } from '../testing/raw-frames.ts';
import { ServerHarness, startWatches } from '../testing/server-harness.ts';
import type { StreamCall, UnaryCall } from './calls.ts';
import type { GrpcServerSettings } from './server-options.ts';

/** The setting with which the client sets the initial window of its streams. */
const initialWindow = 4;
const endOfBlockAndStream = FrameFlag.endHeaders | FrameFlag.endStream;
const responseBytes = 1000;
const answerBytesMax = 5000;

/**
 * Starts a client whose windows are closed, and a server whose `/t.T/Get` responds with {@link responseBytes}. `served`
 * has the ids of these calls in the order of the responses.
 */
function start(limits: GrpcServerSettings['limits'] = {}) {
  const harness = ServerHarness.start({ limits: { answerBytesMax, ...limits } }, [initialWindow, 0]);
  const served: string[] = [];
  harness.server.registerUnary('/t.T/Get', (call, bytes) => {
    served.push(String(bytes[0]));
    call.reply(new Uint8Array(responseBytes), 0, responseBytes);
  });
  return { harness, served };
}

function sendRequests(harness: ServerHarness, count: number, path = '/t.T/Get'): void {
  for (let i = 0; i < count; i++) harness.feed(unaryRequest(2 * i + 1, path, new Uint8Array([i])));
  harness.clock.settle();
}

const windowFor = (streamId: number, bytes: number): Uint8Array =>
  frame(FrameType.windowUpdate, 0, streamId, word(bytes));

/** Checks that the server has refused exactly these streams since the last look at its frames. */
function expectRefused(harness: ServerHarness, ids: readonly number[]): void {
  const resets = harness.framesOf(FrameType.rstStream).map((one) => [one.streamId, one.payload[3]]);
  const refusals = ids.map((id) => [id, Http2Code.refusedStream]);
  assert.deepEqual(resets, refusals);
}

describe('unread responses', () => {
  test('above the limit delay further requests, which are served in order when the client reads', () => {
    const { harness, served } = start();
    sendRequests(harness, 20);
    assert.equal(served.length, 5, 'five responses of 1,005 bytes exceed the limit');
    harness.feed(windowFor(1, 100_000));
    harness.clock.settle();
    assert.deepEqual(served, ['0', '1', '2', '3', '4', '5']);
    for (let i = 1; i < 20; i++) harness.feed(windowFor(2 * i + 1, 100_000));
    const frames = harness.frames();
    assert.deepEqual(served, [...Array(20).keys()].map(String));
    const ends = frames.filter((one) => one.type === FrameType.headers && (one.flags & FrameFlag.endStream) !== 0);
    assert.equal(ends.length, 20, 'all calls have ended');
    expectRefused(harness, []);
  });

  test('all end, although their unfinished parts exceed the limit together', () => {
    const harness = ServerHarness.start({ limits: { answerBytesMax } });
    let [ended, heldBytes, heldBytesMax] = [0, 0, 0];
    harness.server.registerUnary('/t.T/List', (call) => {
      const grow = (bytes: number) => {
        heldBytes += 200;
        heldBytesMax = Math.max(heldBytesMax, heldBytes);
        call.budget?.reserve(bytes);
        if (bytes < responseBytes)
          return call.budget?.whenAvailable(() => harness.clock.defer(() => grow(bytes + 200)));
        ended++;
        heldBytes -= bytes;
        call.reply(new Uint8Array(bytes), 0, bytes);
      };
      grow(200);
    });
    sendRequests(harness, 16, '/t.T/List');
    assert.equal(ended, 16);
    // Each call may make one more step after it has found capacity.
    assert.ok(heldBytesMax <= answerBytesMax + responseBytes + 16 * 200, `${heldBytesMax} bytes`);
  });

  test('do not delay pings, settings, resets and stream calls', () => {
    const { harness, served } = start();
    sendRequests(harness, 20);
    harness.frames();
    harness.feed(frame(FrameType.ping, 0, 0, new Uint8Array(8)));
    harness.feed(frame(FrameType.settings, 0, 0));
    harness.feed(openCall(101, '/t.T/Watch'));
    const responses = harness.frames().map((one) => [one.type, one.flags]);
    assert.deepEqual(responses, [
      [FrameType.ping, FrameFlag.ack],
      [FrameType.settings, FrameFlag.ack],
    ]);
    assert.equal(harness.watches.length, 1);
    // A cancelled response frees capacity, and a cancelled request is never served.
    harness.feed(frame(FrameType.rstStream, 0, 11, word(8)));
    harness.feed(frame(FrameType.rstStream, 0, 1, word(8)));
    harness.clock.settle();
    assert.deepEqual(served.slice(5), ['6']);
  });

  test('are sent when the client increases its initial window', () => {
    const { harness, served } = start();
    sendRequests(harness, 20);
    harness.feed(frame(FrameType.settings, 0, 0, new Uint8Array([0, initialWindow, 0, 1, 0, 0])));
    for (let turn = 0; turn < 10; turn++) harness.frames();
    assert.equal(served.length, 20);
  });

  test('cause a refusal if too many requests wait', () => {
    const { harness, served } = start({ waitingRequestsMax: 3 });
    sendRequests(harness, 20);
    assert.equal(served.length, 5);
    expectRefused(harness, [17, 19, 21, 23, 25, 27, 29, 31, 33, 35, 37, 39]);
  });

  test('cause a refusal if the waiting requests are too large', () => {
    const { harness } = start({ unfinishedBytesMax: 10_000 });
    sendRequests(harness, 5);
    for (let id = 11; id <= 29; id += 2) harness.feed(unaryRequest(id, '/t.T/Get', new Uint8Array(3000)));
    expectRefused(harness, [17, 19, 21, 23, 25, 27, 29]);
    assert.ok(!harness.stream.closed);
  });

  test('do not stop the deadline of a waiting request', () => {
    const { harness, served } = start();
    sendRequests(harness, 5);
    const headers = grpcHeaders('/t.T/Get', [['grpc-timeout', '50m']]);
    harness.feed(frame(FrameType.headers, FrameFlag.endHeaders, 11, headers));
    harness.feed(frame(FrameType.data, FrameFlag.endStream, 11, message(new Uint8Array([9]))));
    harness.frames();
    harness.clock.advance(1000);
    assert.equal(harness.headers()[0]?.['grpc-status'], '4');
    for (let id = 1; id < 11; id += 2) harness.feed(windowFor(id, 100_000));
    harness.clock.settle();
    assert.equal(served.length, 5);
  });

  test('end the connection if the client never reads', () => {
    const { harness, served } = start();
    sendRequests(harness, 20);
    harness.clock.advance(62_000);
    const goaway = harness.goaway();
    assert.deepEqual([goaway?.code, goaway?.debug], [Http2Code.enhanceYourCalm, 'responses are not read']);
    assert.ok(harness.stream.closed);
    assert.equal(served.length, 5);
  });
});

describe('responses that handlers are creating', () => {
  test('count for all other calls, but not for the call that creates them', () => {
    const { harness } = start();
    sendRequests(harness, 3, '/t.T/Hold');
    const [first, second, third] = harness.pending as [UnaryCall, UnaryCall, UnaryCall];
    const log: string[] = [];
    first.budget?.reserve(4000);
    second.budget?.reserve(2000);
    first.budget?.whenAvailable(() => log.push('first'));
    second.budget?.whenAvailable(() => log.push('second'));
    third.budget?.whenAvailable(() => log.push('third'));
    assert.deepEqual(log, ['first', 'second'], 'for these two, the bytes of the other calls are within the limit');
    second.budget?.reserve(6000);
    first.budget?.whenAvailable(() => log.push('first again'));
    second.budget?.whenAvailable(() => log.push('second again'));
    harness.clock.settle();
    assert.deepEqual(log, ['first', 'second', 'second again']);
    second.replyChunks([new Uint8Array(6000)]);
    harness.clock.settle();
    assert.equal(log.length, 3, 'bytes count while they are created and while they wait to be sent');
    harness.feed(windowFor(3, 100_000));
    harness.clock.settle();
    assert.deepEqual(log.slice(3), ['first again', 'third'], 'a call with a partial response comes first');
  });

  test('do not count after the call has failed, and the callback of a cancelled call runs', () => {
    const { harness } = start();
    sendRequests(harness, 3, '/t.T/Hold');
    const [first, second, third] = harness.pending as [UnaryCall, UnaryCall, UnaryCall];
    const log: string[] = [];
    first.budget?.reserve(9000);
    second.budget?.whenAvailable(() => log.push(`second, cancelled: ${second.cancelled}`));
    third.budget?.whenAvailable(() => log.push(`third, cancelled: ${third.cancelled}`));
    harness.feed(frame(FrameType.rstStream, 0, 3, word(8)));
    harness.clock.settle();
    assert.deepEqual(log, ['second, cancelled: true']);
    first.fail(GrpcStatus.unknown, 'no');
    harness.clock.settle();
    assert.deepEqual(log.slice(1), ['third, cancelled: false']);
  });

  test('let waiting calls continue when the connection is lost', () => {
    const { harness } = start();
    sendRequests(harness, 3, '/t.T/Hold');
    const log: boolean[] = [];
    harness.pending[0]?.budget?.reserve(9000);
    for (const call of harness.pending) call.budget?.whenAvailable(() => log.push(call.cancelled));
    harness.stream.close();
    harness.clock.settle();
    assert.deepEqual(log, [false, true, true]);
  });
});

describe('unread streams', () => {
  const streamBytesMax = 10_000;

  /** Writes to all streams in turn until none has capacity. Returns the number of bytes that are queued then. */
  function fill(calls: readonly StreamCall[]): number {
    for (let hasWritten = true; hasWritten;) {
      hasWritten = false;
      for (const call of calls) {
        if (!call.hasCapacity()) continue;
        hasWritten = true;
        call.write(new Uint8Array(responseBytes));
      }
    }
    return calls.reduce((sum, call) => sum + call.queuedBytes, 0);
  }

  for (const [name, settings] of [
    ['of a connection', { limits: { streamBytesMax } }],
    ['of all connections', { allStreamBytesMax: streamBytesMax }],
  ] as const) {
    test(`${name} queue at most the limit and one message each`, () => {
      const [harness, calls] = startWatches(100, { ...settings, streamHighWaterBytes: 5000 }, [initialWindow, 0]);
      assert.equal(fill(calls), 10_050, 'without a window, only the first ten streams get a message');
      const drained: StreamCall[] = [];
      for (const call of calls) call.onDrain(() => drained.push(call));
      harness.feed(windowFor(1, 20));
      assert.deepEqual(drained, [], 'the first stream still has most of its message in the queue');
      harness.feed(windowFor(199, 1));
      assert.deepEqual(drained, [calls[99]], 'a stream with an empty queue has capacity when its window opens');
      assert.equal(fill(calls), 10_050 - 20 + 1004);
      harness.feed(windowFor(3, 1005));
      assert.deepEqual(drained, [calls[99]], 'the second stream has an empty queue, but its window is closed');
      harness.feed(windowFor(3, 1));
      assert.deepEqual(drained, [calls[99], calls[1]]);
    });
  }

  test('do not stop a stream whose client reads', () => {
    const [harness, calls] = startWatches(20, { limits: { streamBytesMax } }, [initialWindow, 0]);
    fill(calls.slice(0, 10));
    const reader = calls[10] as StreamCall;
    let receivedBytes = 0;
    for (let i = 0; i < 100; i++) {
      for (const id of [0, 21]) harness.feed(windowFor(id, 2000));
      assert.ok(reader.hasCapacity());
      reader.write(new Uint8Array(responseBytes));
      for (const one of harness.frames())
        if (one.type === FrameType.data && one.streamId === 21) receivedBytes += one.payload.length;
    }
    assert.equal(receivedBytes, 100 * 1005);
  });

  test('release their bytes when they end', () => {
    const [harness, calls] = startWatches(20, { limits: { streamBytesMax } }, [initialWindow, 0]);
    fill(calls);
    for (let i = 0; i < 19; i++) harness.feed(frame(FrameType.rstStream, 0, 2 * i + 1, word(8)));
    const last = calls[19] as StreamCall;
    assert.ok(last.hasCapacity());
    assert.ok(last.write(new Uint8Array(responseBytes)), 'the queues are below the limit');
  });
});

describe('requests that are not gRPC', () => {
  const page = 3000;
  const block = httpHeaders('GET', '/metrics');

  test('are refused if too much is queued for other ones', () => {
    const harness = new ServerHarness({ limits: { streamBytesMax: 10_000 } });
    harness.connect(true, [initialWindow, 0], (_request, response) => response.send(200, [], new Uint8Array(page)));
    const open = (id: number) => harness.feed(frame(FrameType.headers, endOfBlockAndStream, id, block));
    for (let id = 1; id <= 13; id += 2) open(id);
    expectRefused(harness, [9, 11, 13]);
    harness.feed(windowFor(1, page));
    open(15);
    assert.ok(harness.frames().some((one) => one.type === FrameType.headers && one.streamId === 15));
  });

  test('limit the local calls that are made for them', async () => {
    const { harness } = start();
    const budget = { callbacks: [] as (() => void)[], reserved: [] as number[] };
    const called = harness.server.local.unary('/t.T/Hold', new Uint8Array(1), {
      budget: {
        whenAvailable: (callback) => budget.callbacks.push(callback),
        reserve: (bytes) => budget.reserved.push(bytes),
      },
    });
    harness.clock.settle();
    const [call] = harness.pending as [UnaryCall];
    call.budget?.reserve(700);
    call.budget?.whenAvailable(() => call.reply(new Uint8Array(700), 0, 700));
    assert.deepEqual([budget.reserved.at(-1), budget.callbacks.length], [700, 1]);
    budget.callbacks[0]?.();
    assert.equal((await called).length, 700);
  });

  test('a local call copies a large response over several turns', async () => {
    const { harness } = start();
    const called = harness.server.local.unary('/t.T/Hold', new Uint8Array(1));
    harness.clock.settle();
    const chunks = Array.from({ length: 40 }, (_, i) => new Uint8Array(100_000).fill(i));
    let isOver = false;
    void called.then(() => {
      isOver = true;
    });
    harness.pending[0]?.replyChunks(chunks);
    await Promise.resolve();
    assert.ok(!isOver);
    harness.clock.settle();
    assert.deepEqual(await called, concatBytes(chunks));
  });
});
