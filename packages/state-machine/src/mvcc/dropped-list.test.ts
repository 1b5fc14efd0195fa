import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { DroppedList } from './dropped-list.ts';

test('dropped revisions come in ascending order, also those of long transactions', () => {
  const random = new SeededRandom(1);
  const revisions = new Map<string, [number, number, boolean]>();
  for (let i = 0; i < 20_000; i++) {
    const main = (nextBelow(random, 2) === 0 ? 0 : 2 ** 50) + nextBelow(random, 400);
    const sub = (i % 3 === 1 ? 1020 : 0) + nextBelow(random, i % 3 === 2 ? 100_000 : 8);
    revisions.set(`${main}/${sub}`, [main, sub, nextBelow(random, 2) === 0]);
  }
  const list = new DroppedList();
  for (const revision of revisions.values()) list.drop(...revision);
  const seen: [number, number, boolean][] = [];
  let removed = 7;
  while (removed === 7) removed = list.removeNext(7, (...revision) => seen.push(revision));
  assert.equal(list.count, revisions.size);
  assert.deepEqual(
    seen,
    [...revisions.values()].sort((a, b) => a[0] - b[0] || a[1] - b[1]),
  );
});
