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
import { SharedMemory } from './shared-memory.ts';

const large = 100_000;

function start() {
  const clock = new ManualClock();
  const events: string[] = [];
  const memory = new SharedMemory(clock, { add() {} }, { waitBytes: 2.5 * large, fullBytes: 10 * large });
  const open = (name: string, bytes: number, stalledSinceMs = Number.POSITIVE_INFINITY) => {
    const account = memory.open({
      resume: () => events.push(`resume ${name}`),
      disconnect: () => events.push(`disconnect ${name}`),
      stalledSinceMs: () => stalledSinceMs,
    });
    account.set(bytes);
    return account;
  };
  return { clock, events, memory, open };
}

test('above the first limit, large messages continue one at a time, and small ones pass', () => {
  const { clock, events, open } = start();
  const [a, b, c, small] = [open('a', large), open('b', large), open('c', large), open('small', 100)];
  assert.deepEqual([a.mayGrow(true), b.mayGrow(true), c.mayGrow(true)], [true, false, false]);
  assert.deepEqual([small.mayGrow(false), a.mayGrow(false)], [true, false]);
  a.set(5 * large);
  a.set(0);
  a.set(2 * large);
  clock.settle();
  assert.equal(b.mayGrow(true), false, 'the first client has not given back what it took');
  events.length = 0;
  a.set(0.9 * large);
  clock.settle();
  assert.ok(events.includes('resume b'));
  assert.deepEqual([c.mayGrow(true), b.mayGrow(true), a.mayGrow(true)], [false, true, false]);
});

test('a client without progress is disconnected only while others wait for it', () => {
  const { clock, events, memory, open } = start();
  const stalled = open('stalled', 3 * large, clock.nowMs());
  const other = open('other', large);
  assert.ok(stalled.mayGrow(true));
  clock.advance(60_000);
  assert.deepEqual(events, []);
  assert.equal(other.mayGrow(true), false);
  clock.advance(200);
  assert.deepEqual([events, memory.bytes], [['disconnect stalled', 'resume other'], large]);
});

test('a client that keeps its turn for too long loses it', () => {
  const { clock, open } = start();
  const [slow, other] = [open('slow', 3 * large), open('other', large)];
  assert.deepEqual([slow.mayGrow(true), other.mayGrow(true)], [true, false]);
  clock.advance(5200);
  assert.deepEqual([slow.mayGrow(true), other.mayGrow(true)], [false, true]);
});

test('a client with the turn waits for slow readers, and they are disconnected only if it gets nothing for long', () => {
  const { clock, events, open } = start();
  const [reader, next] = [open('reader', 7 * large), open('next', large)];
  for (let i = 0; i < 3; i++) {
    assert.equal(next.mayGrow(true), false);
    clock.advance(9000);
    reader.add(-0.6 * large);
    clock.settle();
    assert.equal(next.mayGrow(true), true);
    next.add(0.6 * large);
  }
  assert.deepEqual(new Set(events.splice(0)), new Set(['resume next']));
  assert.equal(next.mayGrow(true), false);
  clock.advance(10_200);
  assert.deepEqual(events, ['disconnect reader', 'resume next']);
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
  harness.server.registerStream('/t.T/Open', () => {});
  harness.feed(unaryRequest(1, '/t.T/Get', new Uint8Array(1)));
  for (let id = 3; id < 200; id += 2) harness.feed(openCall(id, '/t.T/Open'));
  harness.clock.settle();
  const refused = harness.framesOf(FrameType.rstStream).filter(({ payload }) => payload[3] === Http2Code.refusedStream);
  assert.ok(refused.length > 40 && refused.length < 70, `${refused.length} of 100 calls are refused`);
  assert.equal(harness.server.responseMemory.bytes, large + 5);
  harness.server.close();
  assert.equal(harness.server.responseMemory.bytes, 0);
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
