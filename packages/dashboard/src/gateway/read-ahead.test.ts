import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { readAhead } from './read-ahead.ts';

test('a busy caller gets the waiting items at once, up to the limit, and then the error', async () => {
  let read = 0;
  async function* source() {
    while (read < 9) yield ++read;
    throw new Error('lost');
  }
  const batches: (readonly number[])[] = [];
  await assert.rejects(async () => {
    for await (const batch of readAhead(source(), () => 1, 3)) {
      batches.push(batch);
      await nextTurn();
      assert.equal(read, Math.min(9, batches.flat().length + 3));
    }
  }, /lost/);
  assert.deepEqual(batches.flat(), [1, 2, 3, 4, 5, 6, 7, 8, 9]);
  assert.equal(batches[1]?.length, 3);
});
