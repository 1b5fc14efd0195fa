import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { SortedEntries } from './sorted-entries.ts';

test('sorted entries behave like a map whose keys are sorted', () => {
  for (const [seed, keys] of [
    [1, 40],
    [2, 5_000],
  ] as const) {
    const random = new SeededRandom(seed);
    const entries = new SortedEntries<number>();
    const expected = new Map<string, number>();
    assert.deepEqual([entries.get('a'), entries.delete('a'), [...entries.range()]], [undefined, undefined, []]);
    for (let i = 0; i < 20_000; i++) {
      const key = nextBelow(random, keys).toString(36);
      if (nextBelow(random, 3) === 0) {
        assert.equal(entries.delete(key), expected.get(key));
        expected.delete(key);
      } else {
        assert.equal(entries.set(key, i), expected.get(key));
        expected.set(key, i);
      }
      assert.equal(entries.size, expected.size);
    }
    const sorted = [...expected.keys()].sort();
    const valuesOf = (some: string[]) => some.map((key) => expected.get(key));
    assert.deepEqual([...entries.range()], valuesOf(sorted));
    for (const [name, from, end] of [
      ['both bounds', '1', '3'],
      ['from the first key', '', '2'],
      ['no end', 'zz', undefined],
      ['an empty range', '3', '3'],
    ] as const) {
      const inRange = sorted.filter((key) => key >= from && (end === undefined || key < end));
      assert.deepEqual([...entries.range(from, end)], valuesOf(inRange), name);
    }
    for (const key of sorted) assert.equal(entries.get(key), expected.get(key));
    assert.equal(entries.get('no such key'), undefined);
  }
});

test('an iteration beside changes always yields the next key that exists', () => {
  const random = new SeededRandom(3);
  const [entries, keys] = [new SortedEntries<string>(), new Set<string>()];
  const change = (isDelete: boolean, key = String(10_000 + nextBelow(random, 2000))) => {
    if (isDelete) void [entries.delete(key), keys.delete(key)];
    else void [entries.set(key, key), keys.add(key)];
  };
  for (let i = 0; i < 2000; i++) change(false);
  let last = '';
  const nextKey = () => keys.values().reduce((min, key) => (key > last && key < min ? key : min), '~');
  for (const key of entries.range()) {
    assert.equal(key, nextKey());
    last = key;
    if (nextBelow(random, 4) === 0) change(true, key);
    for (let i = nextBelow(random, 3); i > 0; i--) change(nextBelow(random, 3) === 0);
  }
  assert.equal(nextKey(), '~');
});
