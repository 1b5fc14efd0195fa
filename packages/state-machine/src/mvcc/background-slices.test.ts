import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Clock, SliceScheduler } from '@quorate/base';
import { BackgroundSlices } from './background-slices.ts';

/** Runs a thousand slices, and uses each one up. Other work takes `otherMs` in each turn. */
async function runSlices({ otherMs = 0, writtenSlices = 0, mayPause = true }) {
  let [nowMs, pausedMs] = [0, 0];
  const after = (ms: number, callback: () => void) =>
    queueMicrotask(() => {
      nowMs += ms;
      callback();
    });
  const clock: Clock = {
    nowMs: () => nowMs,
    wallMs: () => 0,
    defer: (callback) => after(otherMs, callback),
    setTimer(ms, callback) {
      pausedMs += ms;
      after(ms, callback);
      return { cancel() {} };
    },
  };
  const store = { clock, slices: new SliceScheduler(clock), currentRevision: 1 };
  const slices = new BackgroundSlices(store, () => (mayPause ? 'compaction' : 'lateCompaction'));
  let longestMs = 0;
  for (let i = 0; i < 1000; i++) {
    if (i < writtenSlices) store.currentRevision++;
    await slices.run(({ endMs }) => {
      longestMs = Math.max(longestMs, endMs - nowMs);
      nowMs = endMs;
    });
  }
  return { longestMs: Number(longestMs.toFixed(1)), pausedMs };
}

test('a background slice is as long as the other work, up to the slice of the scheduler', async () => {
  assert.deepEqual(await runSlices({}), { longestMs: 0.7, pausedMs: 0 });
  assert.deepEqual(await runSlices({ otherMs: 2 }), { longestMs: 2, pausedMs: 0 });
  assert.deepEqual(await runSlices({ otherMs: 50 }), { longestMs: 4, pausedMs: 0 });
});

test('background work pauses only while clients write, and only up to its limit', async () => {
  assert.deepEqual(await runSlices({ writtenSlices: 1000 }), { longestMs: 0.7, pausedMs: 2001 });
  assert.equal((await runSlices({ writtenSlices: 1 })).pausedMs, 84);
  assert.equal((await runSlices({ writtenSlices: 1000, mayPause: false })).pausedMs, 0);
});
