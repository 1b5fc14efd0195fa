import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TurnTime } from './turn-time.ts';

test('the clock is read once in each turn', () => {
  let reads = 0;
  const deferred: (() => void)[] = [];
  const time = new TurnTime({ nowMs: () => ++reads, defer: (callback) => void deferred.push(callback) });
  assert.deepEqual([time.nowMs(), time.nowMs()], [1, 1]);
  for (const callback of deferred.splice(0)) callback();
  assert.deepEqual([time.nowMs(), time.nowMs(), deferred.length], [2, 2, 1]);
});
