import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from './testing/manual-clock.ts';
import { setRefreshableTimer } from './timers.ts';

test('a refresh starts the delay again, unless the timer is cancelled', () => {
  const clock = new ManualClock();
  const timesMs: number[] = [];
  const timer = setRefreshableTimer(clock, 10, () => timesMs.push(clock.nowMs()));
  for (const stepMs of [5, 20, 20]) {
    clock.advance(stepMs);
    timer.refresh();
  }
  timer.cancel();
  timer.refresh();
  clock.advance(20);
  assert.deepEqual(timesMs, [15, 35]);
});
