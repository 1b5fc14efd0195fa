import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { RecentUpdates } from './recent-updates.ts';

test('a record is returned unchanged or not at all, and the newest short one is always there', () => {
  const random = new SeededRandom(1);
  for (const [name, slots, lengthMax] of [
    ['few slots', 2, 700],
    ['short records', 16, 20],
    ['long records', 16, 1300],
  ] as const) {
    const updates = new RecentUpdates(slots);
    const records = new Map<number, Uint8Array>();
    assert.equal(updates.get(1, 0), undefined, name);
    for (let main = 2; main < 600; main++) {
      const record = new Uint8Array(1 + nextBelow(random, lengthMax)).fill(main);
      records.set(main, record);
      updates.add(main, 0, record);
      updates.add(main, 1, Uint8Array.of(0));
      assert.equal(updates.get(main, 1), undefined, name);
      if (record.length <= 256) assert.notEqual(updates.get(main, 0), undefined, name);
      for (let older = Math.max(2, main - 40); older <= main; older++) {
        const found = updates.get(older, 0);
        if (found !== undefined) assert.deepEqual(found, records.get(older), name);
      }
    }
  }
});

test('nothing is kept unless previous values were requested lately', () => {
  const updates = new RecentUpdates(16);
  const record = new Uint8Array(500);
  updates.add(2, 0, record);
  assert.equal(updates.get(2, 0), undefined);
  for (let main = 3; main <= 20; main++) updates.add(main, 0, record);
  assert.equal(updates.get(20, 0), undefined);
  updates.add(21, 0, record);
  assert.deepEqual(updates.get(21, 0), record);
});
