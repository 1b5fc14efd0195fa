import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1ToBytes, nextBelow, type Random, SeededRandom } from '@quorate/base';
import { KeyRecords } from './key-records.ts';
import { sortIds } from './sort-ids.ts';

/** Sorts the keys with `sortIds`. @returns the sorted keys, and the number of steps */
function sort(keys: readonly string[]): { sorted: string[]; steps: number } {
  const records = new KeyRecords();
  const ids = Int32Array.from(keys, (key) => records.allocate(latin1ToBytes(key), 0, key.length, 0));
  const steps = [...sortIds(records, ids, new Uint32Array(ids.length), () => {})].length;
  return { sorted: Array.from(ids, (id) => keys[id - 1] as string), steps };
}

const alphabets = ['\0\x01', '\0a\xff', '0123456789', '\0/\x7f\x80\xfe\xffabcdefghijklmnopqrstuvwxyz'];

/** Each key continues a part of an earlier key, so that the keys share prefixes of all lengths. */
function randomKeys(random: Random, count: number): string[] {
  const alphabet = alphabets[nextBelow(random, alphabets.length)] as string;
  const keys = ['p'.repeat(nextBelow(random, 3) * 5)];
  const parentsMax = 1 + nextBelow(random, count);
  while (keys.length < count) {
    const parent = keys[nextBelow(random, Math.min(keys.length, parentsMax))] as string;
    let key = parent.slice(0, parent.length - nextBelow(random, 3));
    for (let left = nextBelow(random, 10); left > 0; left--) key += alphabet[nextBelow(random, alphabet.length)];
    keys.push(key);
  }
  return [...new Set(keys)];
}

test('the order of the ids agrees with a sort of strings, for random keys in any order', () => {
  for (let round = 0; round < Number(process.env.QUORATE_ROUNDS ?? 12); round++) {
    const seed = Number(process.env.QUORATE_SEED ?? round + 1);
    const keys = randomKeys(new SeededRandom(seed), seed % 8 === 0 ? 7000 : 1 + (seed % 20) ** 2);
    const expected = [...keys].sort();
    // The two halves ascend, and so do the ids of most steps.
    const rotated = [...expected.slice(-4096), ...expected.slice(0, -4096)];
    for (const given of [keys, expected, [...expected].reverse(), rotated]) {
      assert.deepEqual(sort(given).sorted, expected, `repeat with QUORATE_SEED=${seed} QUORATE_ROUNDS=1`);
    }
  }
});

test('the sort accepts no keys, and keys with a very long common prefix', () => {
  assert.deepEqual(sort([]).sorted, []);
  const keys = Array.from({ length: 60 }, (_, i) => `${'x'.repeat(70_000)}${(i * 7) % 60}`);
  assert.deepEqual(sort(keys).sorted, [...keys].sort());
});

test('the sort of many keys pauses at least once for every two thousand keys', () => {
  const keys = Array.from({ length: 10_000 }, (_, i) => String(i).padStart(4, '0'));
  assert.ok(sort(keys).steps >= keys.length / 2000);
});
