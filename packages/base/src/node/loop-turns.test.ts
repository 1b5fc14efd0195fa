import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { LoopTurns, loopTurns } from './loop-turns.ts';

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

/** Returns the number of readings in five turns, after two operations that are this far apart. */
async function readingsAfter(elapsedMs: number, idleMs: number, prepare: (turns: LoopTurns) => unknown = () => {}) {
  const turns = new LoopTurns();
  let readings = 0;
  const remove = turns.listen(() => readings++, true);
  turns.operationBegan(0, 0);
  turns.operationBegan(elapsedMs, idleMs);
  await setImmediate();
  readings = 0;
  const undo = prepare(turns);
  for (let i = 0; i < 5; i++) await setImmediate();
  if (typeof undo === 'function') undo();
  remove();
  return readings;
}

test('the readings pause only between frequent operations with short turns', async () => {
  assert.equal(await readingsAfter(5, 4), 0);
  assert.equal(await readingsAfter(5, 4, (turns) => turns.operationBegan(10, 8)), 1);
  assert.equal(await readingsAfter(100, 99), 5);
  assert.equal(await readingsAfter(10, 4), 5);
  assert.equal(await readingsAfter(1, 0), 5);
});

test('a pause ends with other work, with a long turn, and with a listener that needs each turn', async () => {
  assert.equal(await readingsAfter(5, 4, (turns) => turns.resume()), 5);
  assert.equal(await readingsAfter(5, 4, (turns) => turns.operationBegan(15, 5)), 5);
  const listenExactly = (turns: LoopTurns) => {
    const remove = turns.listen(() => {});
    turns.operationBegan(10, 8);
    return remove;
  };
  assert.equal(await readingsAfter(5, 4, listenExactly), 5);
});
