import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TurnTime } from './turn-time.ts';

test('a burst of calls shares one time until its turn ends, and single calls defer nothing', () => {
  const times = [1, 2, 2.1, 5];
  const deferred: (() => void)[] = [];
  const time = new TurnTime({
    nowMs: () => times.shift() ?? Number.NaN,
    defer: (callback) => void deferred.push(callback),
  });
  assert.deepEqual([time.nowMs(), time.nowMs(), deferred.length], [1, 2, 0]);
  assert.deepEqual([time.nowMs(), time.nowMs(), deferred.length], [2.1, 2.1, 1]);
  deferred.pop()?.();
  assert.deepEqual([time.nowMs(), deferred.length], [5, 0]);
});
