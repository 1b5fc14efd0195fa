import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { AttachedKeys, type KeySet } from './attached-keys.ts';

test('repeated checks of a lease visit only the keys that were attached meanwhile', () => {
  const keys = new AttachedKeys(Array.from({ length: 1000 }, (_, i) => `a${i}`));
  let visits = 0;
  const counting = (has: (key: string) => boolean): KeySet => ({ has: (key) => ++visits > 0 && has(key) });
  const [permitted, denied] = [counting(() => true), counting((key) => key !== 'a999')];
  for (let i = 0; i < 100; i++) {
    assert.deepEqual([keys.isWithin(permitted), keys.isWithin(denied)], [true, false]);
    keys.add(`b${i}`);
  }
  assert.equal(visits, 2 * 1000 + 100);
});

test('a remembered check has the result of a check of all keys', () => {
  const random = new SeededRandom(1);
  const sets = Array.from({ length: 20 }, (_, i): KeySet => ({ has: (key) => key !== `${i}` && key !== `${i + 20}` }));
  const [keys, naive] = [new AttachedKeys(), new Set<string>()];
  for (let step = 0; step < 20_000; step++) {
    const key = `${nextBelow(random, 40)}`;
    const change = nextBelow(random, 100) < (step % 2000 < 1000 ? 70 : 10) ? 'add' : 'delete';
    keys[change](key);
    naive[change](key);
    const set = sets[nextBelow(random, sets.length)] as KeySet;
    assert.equal(keys.isWithin(set), naive.values().every(set.has), `step ${step}`);
  }
});
