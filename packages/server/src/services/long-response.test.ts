import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, GrpcStatus, services } from '@quorate/api';
import { CodedError, JoinedSource, SliceScheduler, type Steps } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { brokenPinError, newDraft } from '@quorate/state-machine';
import { GrpcStatusError } from '@quorate/transport';
import { LongResponse } from './long-response.ts';
import type { MemberContext } from './member-context.ts';
import { ReadAhead } from './read-ahead.ts';
import { StreamMessages } from './stream-messages.ts';
import { type CallSettings, recordingLogger, ScriptedCall, ScriptedServer } from './testing/scripted-call.ts';

const { Range } = services.KV.methods;
const limits = { waitBytes: 100_000, fullBytes: 1_000_000 };

/** Returns a message of about this size, with this number in its field `count`. */
function messageOf(bytes: number, count = 1): Uint8Array {
  const kv = {
    key: new Uint8Array(0),
    value: new Uint8Array(bytes),
    createRevision: 0,
    modRevision: 0,
    version: 0,
    lease: 0n,
  };
  return Range.response.encode(etcdserverpb.RangeResponse.create({ kvs: [kv], count })).slice();
}

function setUp() {
  const clock = new ManualClock();
  const logger = recordingLogger();
  const memory = new ScriptedServer(clock, { responseMemory: limits }).grpc.responseMemory;
  const serving = { keepsDamage: false };
  const member = { clock, logger, serving, slices: new SliceScheduler(clock), memory: { responseBytes: 1e9 } };
  const open = ({ isApplied = false, ...settings }: CallSettings & { isApplied?: boolean } = {}) => {
    const call = new ScriptedCall(Range, settings);
    const deps = { member: double<MemberContext>(member), memory };
    const response = new LongResponse(deps, call, isApplied ? newDraft() : undefined);
    const { pin, size } = response.draft;
    const state = { isReleased: false };
    pin.release = () => void Object.assign(state, { isReleased: true });
    return { call, response, pin, size, state };
  };
  /** Takes memory for another client. */
  const occupy = (bytes: number) => {
    const account = memory.open({ address: 'other', resume() {}, stalledSinceMs: () => Infinity, disconnect() {} });
    account.set(bytes);
    return account;
  };
  return { clock, logger, memory, serving, open, occupy };
}

test('an error of the store tells the client whether it may repeat its request, and releases the response', () => {
  const damage = new CodedError('bbolt/corrupt', 'page 7');
  const table: [name: string, Error, isApplied: boolean, keepsDamage: boolean, status: string, line?: RegExp][] = [
    ['damage', damage, false, false, 'MemberStalled'],
    ['damage that the member keeps', damage, false, true, 'DamagedPage'],
    ['damage after an applied write', damage, true, false, 'AppliedResponseDamaged'],
    ['a broken pin', brokenPinError(), false, false, 'ResponseAborted', /^warn: ended a slow response/],
    [
      'a broken pin after an applied write',
      brokenPinError(),
      true,
      false,
      'AppliedResponseAborted',
      /^warn: ended a slow response/,
    ],
    ['a gRPC status', new GrpcStatusError(GrpcStatus.Aborted, 'as it is'), false, false, 'as it is'],
    ['an unexpected error', new Error('unexpected'), false, false, 'unexpected', /^error: failed to read a response$/],
  ];
  for (const [name, error, isApplied, keepsDamage, status, line = /^$/] of table) {
    const { logger, serving, open } = setUp();
    serving.keepsDamage = keepsDamage;
    const { call, response, state } = open({ isApplied });
    response.failWith(error);
    assert.deepEqual([call.status, state.isReleased], [status, true], name);
    assert.deepEqual(call.limits, status.endsWith('Aborted') ? ['unread-responses'] : [], name);
    assert.match(logger.lines.join(), line, name);
  }
  const { call, pin } = setUp().open();
  pin.onBroken?.();
  assert.equal(call.status, 'ResponseAborted');
});

test('a response counts its memory above 4 KiB until its client has read it, and only a read may be repeated', async () => {
  for (const [heldBytes, counted, isApplied] of [
    [4096, 0, false],
    [4097, 4097, true],
  ] as const) {
    const { clock, memory, open } = setUp();
    const { call, response, pin, size, state } = open({ isSlow: true, isApplied });
    size.heldBytes = heldBytes;
    response.reply([messageOf(50_000)]);
    assert.deepEqual([call.source?.isRepeatable, pin.followsClient], [!isApplied, true]);
    call.source?.reopen().read(10);
    assert.equal(pin.followsClient, false);
    call.read(10);
    await clock.settleAsync();
    assert.deepEqual([memory.bytes, state.isReleased, pin.followsClient], [counted, false, true]);
    call.read();
    await clock.settleAsync();
    assert.deepEqual([memory.bytes, state.isReleased, call.responses.length], [0, true, 1]);
  }
});

test('a message counts as sent only if its client has got all of it', async () => {
  const sends = async (
    isSlow: boolean,
    act: (call: ScriptedCall<etcdserverpb.RangeRequest, etcdserverpb.RangeResponse>) => void,
    source = new JoinedSource([messageOf(100)]),
  ) => {
    const { clock, open } = setUp();
    const { call, response } = open({ isSlow });
    const sent = response.write(source);
    act(call);
    await clock.settleAsync();
    return [await sent, call.responses.length, call.status];
  };
  assert.deepEqual(await sends(false, () => {}), [true, 1, 'open']);
  assert.deepEqual(await sends(true, (call) => [call.source?.reopen().read(10), call.read()]), [true, 1, 'open']);
  assert.deepEqual(await sends(true, (call) => [call.read(10), call.source?.close?.()]), [false, 0, 'open']);
  assert.deepEqual(await sends(true, (call) => [call.read(), call.cancel()]), [false, 1, 'cancelled']);
  const unreadable = Object.assign(new JoinedSource([messageOf(100)]), { read: () => assert.fail('unreadable') });
  assert.deepEqual(await sends(false, () => {}, unreadable), [false, 0, 'unreadable']);
});

test('while others wait for memory, a client is disconnected ten seconds after its last read', async () => {
  for (const [isApplied, status] of [
    [false, 'ResponseAborted'],
    [true, 'AppliedResponseAborted'],
  ] as const) {
    const { clock, open, occupy } = setUp();
    const { call, response, size, state } = open({ isSlow: true, isApplied });
    size.heldBytes = 200_000;
    response.reply([messageOf(1000)]);
    occupy(50_000).mayGrow(false);
    await clock.advanceAsync(6000);
    call.read(1);
    await clock.advanceAsync(9800);
    assert.equal(call.status, 'open');
    await clock.advanceAsync(400);
    assert.deepEqual([call.status, state.isReleased], [status, true]);
  }
});

/** Takes this memory in each of three steps. */
function* growing(size: { heldBytes: number }, bytes: number, done: string[]): Steps<string> {
  try {
    for (const step of ['a', 'b', 'c']) {
      size.heldBytes += bytes;
      done.push(step);
      yield;
    }
    return 'ready';
  } finally {
    done.push('ended');
  }
}

test('a response is prepared only as fast as there is memory, and no further when its call has ended', async () => {
  for (const [ending, result, steps] of [
    ['memory', 'ready', 'a b c ended'],
    ['cancel', undefined, 'a ended'],
    ['failure', undefined, 'a ended'],
  ] as const) {
    const { clock, memory, open, occupy } = setUp();
    const other = occupy(900_000);
    other.request(50_000);
    const { call, response, size, state } = open();
    const done: string[] = [];
    const prepared = response.prepare(growing(size, 40_000, done));
    await clock.advanceAsync(1000);
    assert.deepEqual(done, ['a'], ending);
    if (ending === 'memory') other.close();
    else if (ending === 'cancel') call.cancel();
    else response.fail('ErrGRPCStopped');
    await clock.settleAsync();
    assert.deepEqual(
      [(await Promise.race([prepared, { value: 'waits' }]))?.value, done.join(' ')],
      [result, steps],
      ending,
    );
    assert.deepEqual(
      [state.isReleased, memory.bytes],
      ending === 'memory' ? [false, 120_000] : [true, 900_000],
      ending,
    );
  }
});

test('a preparation leaves the event loop between its slices, and its error fails the call', async () => {
  const { clock, open } = setUp();
  const [slow, cancelled, failing] = [open(), open(), open()];
  const [done, undone] = [[] as string[], [] as string[]];
  clock.stepMs = 5;
  void slow.response.prepare(growing(slow.size, 0, done));
  await clock.turnAsync();
  assert.deepEqual(done, ['a']);
  void cancelled.response.prepare(growing(cancelled.size, 0, undone));
  cancelled.call.cancel();
  const prepared = failing.response.prepare(double<Steps<void>>({ next: () => assert.fail('no step') }));
  await clock.settleAsync();
  assert.deepEqual([done.length, undone, await prepared, failing.call.status], [4, [], undefined, 'no step']);
});

test('the rest of a response moves into memory for a compaction only if it fits and has no second reader', async () => {
  const message = messageOf(50_000);
  const freeBytes = limits.waitBytes - (message.length - 100);
  for (const [name, otherBytes, isReopened, moves] of [
    ['a rest that just fits', freeBytes, false, true],
    ['a rest that is one byte too long', freeBytes + 1, false, false],
    ['a second reader', 0, true, false],
  ] as const) {
    const { clock, memory, open, occupy } = setUp();
    occupy(otherBytes);
    const { call, response, pin, state } = open({ isSlow: true });
    response.reply([message]);
    call.read(100);
    if (isReopened) call.source?.reopen();
    pin.onInWay?.('none');
    assert.equal(pin.followsClient, !moves, name);
    await clock.settleAsync();
    call.read(100);
    assert.deepEqual(
      [state.isReleased, pin.followsClient, memory.bytes],
      [moves, !moves, moves ? limits.waitBytes : otherBytes],
      name,
    );
    call.read();
    await clock.settleAsync();
    assert.deepEqual([call.response.kvs[0]?.value.length, memory.bytes], [50_000, otherBytes], name);
  }
  const { clock, open } = setUp();
  const { call, response } = open();
  const unreadable = Object.assign(new JoinedSource([message]), { read: () => assert.fail('unreadable') });
  await Promise.all([response.moveIntoMemory([new ReadAhead(unreadable)]), clock.settleAsync()]);
  assert.equal(call.status, 'unreadable');
});

/** Sends three messages as a handler does. */
function streamThree(settings: CallSettings) {
  const context = setUp();
  const opened = context.open(settings);
  const messages = new StreamMessages(opened.response);
  const progress = { prepared: 0, result: undefined as boolean | undefined };
  void (async () => {
    let isOpen = true;
    while (isOpen && progress.prepared < 3) {
      opened.size.heldBytes = 5000;
      isOpen = await messages.send(new JoinedSource([messageOf(20_000, ++progress.prepared)]), progress.prepared === 3);
    }
    progress.result = isOpen && (await messages.whenSent());
  })();
  const after = async (step: () => unknown) => {
    step();
    await context.clock.settleAsync();
    return [progress.prepared, opened.call.responses.length, progress.result];
  };
  return { ...context, ...opened, after };
}

test('a stream prepares a message when the previous one is read and there is capacity, and ends with its call', async () => {
  const { call, after } = streamThree({ isSlow: true, isFull: true });
  assert.deepEqual(await after(() => {}), [1, 0, undefined]);
  assert.deepEqual(await after(() => call.read()), [1, 1, undefined]);
  assert.deepEqual(await after(() => call.drain()), [2, 1, undefined]);
  assert.deepEqual(await after(() => call.read()), [3, 2, undefined]);
  call.isFull = true;
  assert.deepEqual(await after(() => call.read()), [3, 3, true]);
  for (const isSlow of [true, false]) {
    const cancelled = streamThree({ isSlow, isFull: true });
    await cancelled.after(() => {});
    assert.deepEqual((await cancelled.after(() => cancelled.call.cancel())).slice(1), [Number(!isSlow), false]);
  }
});

test('a stream that delays the compaction of a caller prepares all messages, if they fit, and moves them into memory', async () => {
  const { call, pin, state, memory, response, occupy, after } = streamThree({ isSlow: true });
  await after(() => {});
  assert.deepEqual(await after(() => pin.onInWay?.('room')), [1, 0, undefined]);
  const other = occupy(90_000);
  assert.deepEqual(await after(() => pin.onInWay?.('caller')), [1, 0, undefined]);
  other.close();
  assert.deepEqual(await after(() => pin.onInWay?.('caller')), [3, 0, undefined]);
  assert.deepEqual([response.earlierBytes, state.isReleased], [10_000, false]);
  await after(() => pin.onInWay?.('caller'));
  assert.deepEqual([memory.bytes, state.isReleased], [15_000 + 3 * messageOf(20_000).length, true]);
  for (const read of [1, 2, 3]) assert.deepEqual(await after(() => call.read()), [3, read, read === 3 || undefined]);
  assert.deepEqual([call.responses.map(({ count }) => count), response.earlierBytes], [[1, 2, 3], 0]);
});
