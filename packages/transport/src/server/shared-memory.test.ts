import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { ManualClock } from '@quorate/base/testing';
import { GrpcStatus } from '../grpc/status.ts';
import { FrameType, Http2Code } from '../http2/constants.ts';
import { frame, message, openCall, unaryRequest } from '../testing/raw-frames.ts';
import { ServerHarness } from '../testing/server-harness.ts';
import { WindowedClient } from '../testing/windowed-client.ts';
import { type MemoryAccount, SharedMemory } from './shared-memory.ts';

const large = 100_000;

function start(fullBytes = 10 * large) {
  const clock = new ManualClock();
  const events: string[] = [];
  const memory = new SharedMemory(clock, () => {}, { waitBytes: 2.5 * large, fullBytes });
  const open = (name: string, bytes: number, stalledSinceMs = Number.POSITIVE_INFINITY) => {
    const account = memory.open({
      address: name,
      resume: () => events.push(`resume ${name}`),
      disconnect: () => events.push(`disconnect ${name}`),
      stalledSinceMs: () => stalledSinceMs,
    });
    account.set(bytes);
    return account;
  };
  return { clock, events, memory, open };
}

test('old messages wait for a reservation in their order, while young and small ones pass', () => {
  const { clock, events, open } = start(100 * large);
  const [slow, second, third] = [open('slow', 3 * large), open('second', large), open('third', large)];
  const ask = (...accounts: MemoryAccount[]) => accounts.map((account) => account.request(4 * large));
  assert.deepEqual(ask(slow, second, third), [4 * large, 128 * 1024, 128 * 1024]);
  clock.advance(500);
  assert.deepEqual(ask(slow, second, third, open('fast', large)), [4 * large, 0, 0, 128 * 1024]);
  assert.ok(open('small', 100).mayGrow(false));
  clock.advance(600_000);
  assert.deepEqual(events, [], 'a client that makes progress is not disconnected');
  slow.close();
  assert.deepEqual(ask(third), [0]);
  clock.settle();
  assert.deepEqual(
    [events, ask(second, third)],
    [
      ['resume second', 'resume third'],
      [4 * large, 0],
    ],
  );
});

for (const [name, isArriving, expected] of [
  ['requests that arrive slowly get reservations for more than half of the memory', true, 27],
  ['complete requests that wait for a slow server let no further request begin', false, 2],
] as const) {
  test(name, () => {
    const { clock, memory, open } = start(100 * large);
    open('other', 3 * large);
    const uploads = Array.from({ length: 50 }, () => {
      const resume = (): void => void account.request(2 * large);
      const holder = { address: '', resume, disconnect: assert.fail, stalledSinceMs: () => Infinity };
      const account: MemoryAccount = memory.open(holder, () => isArriving);
      resume();
      return account;
    });
    const reserved = () => uploads.filter(({ reservedBytes }) => reservedBytes > 0).length;
    assert.equal(reserved(), 2);
    clock.advance(500);
    for (const account of uploads) account.holder.resume();
    clock.advance(60_000);
    assert.equal(reserved(), expected);
    for (const account of uploads) account.close();
    const later = Array.from({ length: 5 }, () => open('later', 0).request(2 * large));
    assert.ok(later.filter((bytes) => bytes === 2 * large).length <= 2, 'the small limit applies again');
  });
}

test('a burst of young messages gets only the steps that fit, although none of their bytes has arrived', () => {
  const { clock, open } = start(100 * large);
  open('reserved', 3 * large).request(4 * large);
  const burst = Array.from({ length: 500 }, () => open('burst', 0).request(4 * large));
  assert.equal(burst.filter((bytes) => bytes > 0).length, 32);
  clock.advance(500);
  assert.equal(open('later', 0).request(4 * large), 128 * 1024);
});

test('a client without progress is disconnected only while others wait for it', () => {
  const { clock, events, memory, open } = start();
  const stalled = open('stalled', 7 * large, clock.nowMs());
  const other = open('other', large);
  assert.ok(stalled.mayGrow(true));
  clock.advance(60_000);
  assert.deepEqual(events, []);
  assert.equal(other.mayGrow(true), false);
  clock.advance(200);
  assert.deepEqual([events, memory.bytes], [['disconnect stalled', 'resume other'], large]);
});

test('a long request waits for its window, while a short call on its connection passes', () => {
  const requestMemory = { waitBytes: large, fullBytes: 10 * large };
  const harness = new ServerHarness({ requestMemory, limits: { streamWindowBytes: 16_384 } });
  const lengths: number[] = [];
  harness.server.registerUnary('/t.T/Put', (call, { length }) => {
    lengths.push(length);
    call.replyChunks([]);
  });
  const other = harness.server.requestMemory.open({
    address: '',
    resume() {},
    disconnect: assert.fail,
    stalledSinceMs: () => Infinity,
  });
  other.request(2 * large);
  other.set(7 * large);
  const client = new WindowedClient(harness);
  for (const [i, length] of [2 * large, 2 * large, 20_000, 10].entries()) {
    client.open(2 * i + 1, openCall(1, '/t.T/Put').subarray(9), message(new Uint8Array(length)));
    client.run();
  }
  harness.clock.advance(200_000);
  assert.deepEqual(lengths, [20_000, 10]);
  other.close();
  client.run();
  assert.deepEqual([lengths.length, harness.server.requestMemory.bytes], [4, 0]);
});

test('while the memory is full everybody waits, and the largest client is disconnected if that lasts', () => {
  const { clock, events, open } = start();
  const [largest, other, small] = [open('largest', 7 * large), open('other', 4 * large), open('small', 0)];
  clock.advance(150);
  other.set(2 * large);
  other.set(4 * large);
  clock.settle();
  assert.equal(small.mayGrow(false), false);
  clock.advance(100);
  assert.deepEqual(events, [], 'the memory has not been full all the time');
  clock.advance(100);
  assert.deepEqual(events, ['disconnect largest', 'resume small']);
  assert.deepEqual([largest.bytes, small.mayGrow(false)], [0, true]);
});

test('a connection gives back its unread responses and its open calls when it ends', () => {
  const harness = ServerHarness.start({ allCallBytesMax: 100_000 }, [4, 0]);
  harness.server.registerUnary('/t.T/Get', (call) => call.replyChunks([new Uint8Array(large)]));
  harness.server.registerUnary('/t.T/Open', () => {});
  harness.feed(unaryRequest(1, '/t.T/Get', new Uint8Array(1)));
  for (let id = 3; id < 200; id += 2) harness.feed(openCall(id, '/t.T/Open'));
  harness.clock.settle();
  const refused = harness.framesOf(FrameType.rstStream).filter(({ payload }) => payload[3] === Http2Code.refusedStream);
  assert.ok(refused.length > 40 && refused.length < 70, `${refused.length} of 100 calls are refused`);
  assert.equal(harness.server.responseMemory.bytes, large + 5);
  harness.server.close();
  assert.equal(harness.server.responseMemory.bytes, 0);
});

test('a unary call passes on a connection whose streaming calls have used up their memory', () => {
  const harness = ServerHarness.start({ allCallBytesMax: 200_000 });
  let [streaming, unary] = [0, 0];
  harness.server.registerStream('/t.T/Watch', () => streaming++);
  harness.server.registerUnary('/t.T/Get', () => unary++);
  for (let id = 1; id < 400; id += 2) harness.feed(openCall(id, '/t.T/Watch'));
  harness.feed(unaryRequest(401, '/t.T/Get', new Uint8Array(1)));
  assert.ok(streaming > 50 && streaming < 100, `${streaming} of 200 streaming calls are open`);
  assert.equal(unary, 1);
});

test('a response whose length has no place in the prefix fails', () => {
  const harness = ServerHarness.start({});
  const codes: number[] = [];
  const chunks = new Array<Uint8Array>(4097).fill(new Uint8Array(1024 * 1024));
  harness.server.registerUnary('/t.T/Get', (call) => {
    Object.assign(call, { meter: { sent: assert.fail, leave() {}, ended: (code: number) => codes.push(code) } });
    call.replyChunks(chunks);
  });
  harness.feed(unaryRequest(1, '/t.T/Get', new Uint8Array(1)));
  harness.clock.settle();
  assert.deepEqual([codes, harness.framesOf(FrameType.data)], [[GrpcStatus.resourceExhausted], []]);
});

test('an open stream does not keep its last message', async () => {
  const harness = ServerHarness.start();
  const buffers: WeakRef<ArrayBufferLike>[] = [];
  harness.server.registerStream('/t.T/Open', (call) =>
    call.onMessage(({ buffer }) => buffers.push(new WeakRef(buffer))),
  );
  const bytes = message(new Uint8Array(40_000));
  harness.feed(openCall(1, '/t.T/Open'));
  for (let at = 0; at < bytes.length; at += 16_000) {
    harness.feed(frame(FrameType.data, 0, 1, bytes.subarray(at, at + 16_000)));
  }
  // A weak reference keeps its target until the end of the turn.
  await setImmediate();
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  assert.deepEqual(
    buffers.map((buffer) => buffer.deref()?.byteLength),
    [undefined],
  );
  harness.server.close();
});
