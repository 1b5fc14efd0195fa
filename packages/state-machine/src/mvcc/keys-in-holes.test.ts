import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RevisionHole } from '@quorate/storage';
import { findKeysInHoles } from './keys-in-holes.ts';
import { createStore, keyAt, numberedKeys } from './testing/test-store.ts';

const holeOf = (from: number, to: number): RevisionHole => ({
  pageId: 1,
  firstMain: 2,
  lastMain: 2,
  has: (main, sub) => main === 2 && sub >= from && sub < to,
  drop: async () => false,
});

test('the first 100 keys whose value at a revision is in any hole are found, in slices', async (t) => {
  const { clock, store, write } = createStore();
  write(numberedKeys(600));
  write({ [keyAt(1)]: 'new', [keyAt(2)]: null });
  const slices = t.mock.method(store.slices, 'run').mock;
  const holes = [holeOf(0, 3), holeOf(599, 600)];
  assert.deepEqual(await findKeysInHoles(store, holes, 2), [0, 1, 2, 599].map(keyAt));
  assert.equal(slices.callCount(), 1);
  clock.stepMs = 10;
  assert.deepEqual(await findKeysInHoles(store, holes, 3), [0, 599].map(keyAt));
  assert.equal(slices.callCount(), 1 + 3);
  for (const count of [100, 101]) assert.equal((await findKeysInHoles(store, [holeOf(0, count)], 2)).at(-1), keyAt(99));
  assert.equal(slices.callCount(), 1 + 3 + 2);
});
