import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectBytes, finishSteps } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { brokenPinCode, type PinOwner, Pins, type Urgency } from './pins.ts';
import { ResponsePin } from './response-pin.ts';

/** Begins a wait for the readers below revision 5, at another time than 0. */
function startWait(pins: Pins, urgency: Urgency, idleMsMax = 20_000) {
  const clock = new ManualClock();
  clock.advance(70_000);
  const state = { isStopped: false, broken: undefined as number | undefined };
  const wait = { clock, idleMsMax, urgency: () => urgency, isStopped: () => state.isStopped };
  void pins.waitBelow(5, wait).then((broken) => Object.assign(state, { broken }));
  /** Lets the wait check the readers once, at this time after its start. */
  const checkAt = async (ms: number) => {
    clock.skip(70_000 + ms - clock.nowMs());
    await clock.settleAsync();
  };
  return { clock, state, checkAt };
}

test('a wait ignores readers from its revision on, and ends when the others have finished or it is stopped', async () => {
  for (const isStopped of [false, true]) {
    const pins = new Pins();
    const [below, at] = [pins.add(4), pins.add(5)];
    const { clock, state, checkAt } = startWait(pins, 'none');
    const pauses = [clock.nextTimerMs()];
    for (const ms of [50, 2000]) {
      await checkAt(ms);
      pauses.push(clock.nextTimerMs());
    }
    assert.deepEqual([pauses, state.broken], [[5, 10, 100], undefined]);
    if (isStopped) state.isStopped = true;
    else pins.release(below);
    await checkAt(2100);
    assert.deepEqual([state.broken, below.isBroken, at.isBroken, clock.timerCount], [0, false, false, 0]);
  }
});

const limits: readonly [string, Urgency, PinOwner | undefined, limitMs: number][] = [
  ['without progress', 'none', undefined, 20_000],
  ['without progress, also if a caller waits', 'caller', { followsClient: true }, 20_000],
  ['that follows its client, if room is lacking', 'room', { followsClient: true }, 1000],
  ['whose pace the member sets, if room is lacking', 'room', new ResponsePin(), 5000],
];
for (const [name, urgency, owner, limitMs] of limits) {
  test(`a wait of ${limitMs} ms breaks the pin of a reader ${name}`, async () => {
    for (const ms of [limitMs - 1, limitMs]) {
      const pins = new Pins();
      const pin = pins.add(4, owner);
      const { state, checkAt } = startWait(pins, urgency);
      await checkAt(ms);
      assert.equal(pin.isBroken, ms === limitMs);
      await checkAt(ms + 100);
      await checkAt(ms + 200);
      assert.equal(state.broken, 1);
    }
  });
}

test('the progress of a reader starts its idle time again, once', async () => {
  const pins = new Pins();
  const pin = pins.add(4);
  const { checkAt } = startWait(pins, 'none', 1000);
  pin.isUsed = true;
  for (const ms of [900, 1800, 1900]) {
    await checkAt(ms);
    assert.equal(pin.isBroken, ms === 1900);
  }
});

test('a reader learns that it is in the way at once if a caller waits, and otherwise after half a second', async () => {
  for (const urgency of ['none', 'caller', 'room'] as const) {
    const pins = new Pins();
    const calls: Urgency[] = [];
    pins.add(4, { onInWay: (one) => calls.push(one) });
    const { checkAt } = startWait(pins, urgency);
    for (const ms of [400, 500]) await checkAt(ms);
    assert.deepEqual(calls, Array(urgency === 'caller' ? 3 : 1).fill(urgency));
  }
});

test('a pin that its owner releases when it is in the way is not broken', async () => {
  const pins = new Pins();
  const pin = pins.add(4, { onInWay: () => pins.release(pin), onBroken: () => assert.fail('broken') });
  await startWait(pins, 'none').checkAt(20_000);
  assert.equal(pin.isBroken, false);
});

test('only the pin of the watchers keeps compacted history for them, until it is released or broken', () => {
  const pins = new Pins();
  let calls = 0;
  const owner = { onBroken: () => calls++ };
  const [released, other] = [pins.add(1, owner), pins.add(2, owner)];
  assert.equal(pins.oldestForWatchers(7), 7);
  const pin = pins.addForWatchers(3, owner);
  pins.release(released);
  assert.deepEqual([pins.oldestForWatchers(7), pins.oldestForWatchers(2)], [3, 2]);
  pins.breakAll();
  pins.breakAll();
  assert.deepEqual([released.isBroken, other.isBroken, pin.isBroken, calls], [false, true, true, 2]);
  assert.equal(pins.oldestForWatchers(7), 7);
});

test('a response pins its oldest revision, shows progress with each read, and fails when the pin is broken', () => {
  const [pins, response] = [new Pins(), new ResponsePin()];
  const parts = [Uint8Array.of(1), { length: 2, parts: [Uint8Array.of(2, 3)] }];
  assert.deepEqual([...finishSteps(collectBytes(response.source(parts)))], [1, 2, 3]);
  assert.equal(response.revision, Number.POSITIVE_INFINITY);
  const pin = response.hold(pins, 5);
  for (const revision of [3, 4]) assert.equal(response.hold(pins, revision), pin);
  assert.deepEqual([response.revision, pin.isUsed], [3, true]);
  const source = response.source(parts);
  pin.isUsed = false;
  assert.deepEqual([source.read(0).length, pin.isUsed], [0, true]);
  const finished = new ResponsePin();
  const finishedPin = finished.hold(pins, 1);
  finished.release();
  pins.breakAll();
  assert.throws(() => source.read(1), { code: brokenPinCode });
  assert.equal(finishedPin.isBroken, false);
});
