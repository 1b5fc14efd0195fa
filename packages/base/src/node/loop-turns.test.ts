import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { loopTurns } from './loop-turns.ts';

test('a listener runs once in each turn, also after another one was removed twice', async () => {
  let [firstCalls, secondCalls] = [0, 0];
  const removeFirst = loopTurns.listen(() => firstCalls++);
  const removeSecond = loopTurns.listen(() => secondCalls++);
  await setImmediate();
  removeFirst();
  removeFirst();
  await setImmediate();
  await setImmediate();
  removeSecond();
  await setImmediate();
  assert.deepEqual([firstCalls, secondCalls], [1, 3]);
});
