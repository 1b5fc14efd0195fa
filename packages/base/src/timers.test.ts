import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Timer } from './clock.ts';
import { ManualClock } from './testing/manual-clock.ts';
import { type NativeTimers, setLongTimer, setRefreshableTimer } from './timers.ts';

const dayMs = 24 * 3_600_000;

test('a timer of 90 days runs on time, and can be cancelled after 60 days', () => {
  const clock = new ManualClock();
  const native: NativeTimers<Timer> = {
    set: (callback, delayMs) => clock.setTimer(delayMs < 2 ** 31 ? delayMs : 1, callback),
    clear: (timer) => timer.cancel(),
  };
  const days: number[] = [];
  const start = () => setLongTimer(native, 90 * dayMs, () => days.push(clock.nowMs() / dayMs));
  start();
  const cancelled = start();
  clock.advance(60 * dayMs);
  cancelled.cancel();
  clock.advance(60 * dayMs);
  assert.deepEqual(days, [90]);
});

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
