import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Timer } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { ApproximateTimers } from './approximate-timers.ts';

function setUp() {
  const clock = new ManualClock();
  const startMs = clock.nowMs();
  const counts = { wakeUps: 0 };
  const setTimer = (delayMs: number, callback: () => void) =>
    clock.setTimer(delayMs, () => {
      counts.wakeUps++;
      callback();
    });
  const timers = new ApproximateTimers({ nowMs: () => clock.nowMs(), setTimer });
  return { clock, timers, counts, elapsedMs: () => clock.nowMs() - startMs };
}

test('periodic checks run within their tolerance, and need no wake-up beside a tick of 100 ms', () => {
  const { clock, timers, counts } = setUp();
  const runs = new Map<number, number>();
  const repeat = (delayMs: number): void => {
    const sinceMs = clock.nowMs();
    timers.add(delayMs, () => {
      assert.ok(Math.abs(clock.nowMs() - sinceMs - delayMs) <= 55);
      runs.set(delayMs, (runs.get(delayMs) ?? 0) + 1);
      repeat(delayMs);
    });
  };
  const delaysMs = [100, 250, 500, 1000, 1667];
  for (const delayMs of delaysMs) repeat(delayMs);
  for (let tick = 0; tick < 100; tick++) {
    clock.advance(101);
    timers.run(clock.nowMs());
  }
  assert.equal(counts.wakeUps, 0);
  assert.deepEqual(
    delaysMs.map((delayMs) => runs.get(delayMs)),
    [100, 50, 20, 10, 6],
  );
});

test('without other timers, an approximate timer runs at the end of its tolerance', () => {
  const { clock, timers, elapsedMs } = setUp();
  const ranMs: number[] = [];
  for (const delayMs of [1000, 20, 1010]) timers.add(delayMs, () => ranMs.push(elapsedMs()));
  clock.advance(2000);
  assert.deepEqual(ranMs, [30, 1250, 1250]);
});

test('a cancelled timer neither runs nor wakes the process', () => {
  const { clock, timers, counts } = setUp();
  timers.add(100, () => assert.fail('the timer ran')).cancel();
  clock.advance(1000);
  assert.equal(counts.wakeUps, 0);
});

test('a timer can cancel another timer that is due at the same time', () => {
  const { clock, timers } = setUp();
  timers.add(100, () => second.cancel());
  const second: Timer = timers.add(100, () => assert.fail('the timer ran'));
  clock.advance(1000);
});

test('the other timers still run after a timer has thrown an error', () => {
  const { clock, timers } = setUp();
  let runs = 0;
  timers.add(100, () => assert.fail('broken'));
  timers.add(100, () => runs++);
  clock.advance(100);
  assert.throws(() => timers.run(clock.nowMs()), /broken/);
  clock.advance(100);
  assert.equal(runs, 1);
});
