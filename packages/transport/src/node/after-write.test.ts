import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterWrite } from './after-write.ts';

/**
 * Simulates a socket whose peer reads as fast as the socket writes: each write completes in the turn in which it
 * started.
 */
function writeRepeatedly(bytes: number, isOver: () => boolean): { writes: number } {
  const state = { writes: 0 };
  const write = () => {
    state.writes++;
    if (!isOver()) process.nextTick(() => afterWrite(bytes, write));
  };
  write();
  return state;
}

test('long writes that complete at once leave turns of the event loop to other work', async () => {
  const writesMax = 100_000;
  let [turns, allWrites] = [0, 0];
  const isOver = () => turns === 5 || ++allWrites > writesMax;
  const chains = [writeRepeatedly(1_000_000, isOver), writeRepeatedly(1_000_000, isOver)];
  while (turns < 5) {
    await nextTurn();
    turns++;
  }
  assert.ok(allWrites < writesMax, 'the event loop was kept busy');
  for (const { writes } of chains) assert.ok(writes >= 5, `one chain had ${writes} writes in 5 turns`);
});

test('the callback of a short write runs at once', () => {
  let calls = 0;
  for (let i = 0; i < 1000; i++) afterWrite(100, () => calls++);
  assert.equal(calls, 1000);
});
