import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import { waitForApplied } from './applied-entries.ts';

test('a wait ends when the entries of its start are applied, or after a second', async () => {
  for (const [name, appliedMs, expected] of [
    ['applied at once', 0, [true, 0]],
    ['applied just in time', 995, [true, 995]],
    ['applied too late', 1005, [false, 1000]],
  ] as const) {
    const clock = new ManualClock();
    const replica = { committedIndex: 10 };
    const appliedIndex = () => (clock.nowMs() >= appliedMs ? 10 : 9);
    const waited = waitForApplied({ clock, replica, appliedIndex }).then((isApplied) => [isApplied, clock.nowMs()]);
    replica.committedIndex = 20;
    await clock.advanceAsync(1100);
    assert.deepEqual(await waited, expected, name);
  }
});
