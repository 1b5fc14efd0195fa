import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyRange } from '@quorate/api';
import { compareBytes, latin1ToBytes, nextBelow, SeededRandom } from '@quorate/base';
import { type PendingRange, RangeCache } from './range-cache.ts';
import { RangeIndex } from './range-index.ts';

const limits = { entriesMax: 1000, bytesMax: 1_000_000, maxAgeMs: 1000 };

/** The test compares the cache with a simple list of these ranges. */
interface CachedRange extends KeyRange {
  readonly cacheKey: string;
  readonly pending: PendingRange;
}

function isBelowEnd(key: Uint8Array, { key: only, rangeEnd }: KeyRange): boolean {
  if (rangeEnd.length === 0) return compareBytes(key, only) <= 0;
  return (rangeEnd.length === 1 && rangeEnd[0] === 0) || compareBytes(key, rangeEnd) < 0;
}

function randomRange(random: SeededRandom): KeyRange {
  const key = () => latin1ToBytes('abcdef'.charAt(nextBelow(random, 6)) + 'ab'.slice(nextBelow(random, 3)));
  const [a, b] = [key(), key()].sort(compareBytes) as [Uint8Array, Uint8Array];
  const ends = [new Uint8Array(0), new Uint8Array(0), Uint8Array.of(0), b];
  const rangeEnd = ends[nextBelow(random, ends.length)] as Uint8Array;
  return rangeEnd === b && compareBytes(a, b) === 0
    ? { key: a, rangeEnd: ends[0] as Uint8Array }
    : { key: a, rangeEnd };
}

for (let seed = 1; seed <= 20; seed++) {
  test(`a write drops the same ranges as in a simple list, seed ${seed}`, () => {
    const random = new SeededRandom(seed);
    const cache = new RangeCache(limits);
    let stored: CachedRange[] = [];
    let requested: CachedRange[] = [];
    for (let step = 0; step < 500; step++) {
      const range = randomRange(random);
      const choice = nextBelow(random, 6);
      if (choice < 3) {
        const cacheKey = `${nextBelow(random, 3)} ${range.key} ${range.rangeEnd}`;
        requested.push({ ...range, cacheKey, pending: cache.begin(cacheKey, range) });
      } else if (choice < 5 && requested.length > 0) {
        const [kept] = requested.splice(nextBelow(random, requested.length), 1) as [CachedRange];
        if (nextBelow(random, 5) === 0) cache.discard(kept.pending);
        else {
          cache.store(kept.pending, new Uint8Array(3), 0);
          stored = [...stored.filter(({ cacheKey }) => cacheKey !== kept.cacheKey), kept];
        }
      } else {
        const untouched = (kept: CachedRange) => !(isBelowEnd(kept.key, range) && isBelowEnd(range.key, kept));
        cache.invalidate(range);
        stored = stored.filter(untouched);
        // A response whose range was written is stored too, but the cache must drop it.
        for (const { pending } of requested.filter((kept) => !untouched(kept)))
          cache.store(pending, new Uint8Array(3), 0);
        requested = requested.filter(untouched);
      }
      assert.equal(cache.size, stored.length, `step ${step}`);
    }
    for (const { cacheKey } of stored) assert.ok(cache.get(cacheKey, 0) !== undefined, cacheKey);
    cache.clear();
    for (const { pending } of requested) cache.store(pending, new Uint8Array(3), 0);
    assert.equal(cache.size, 0, 'a response that arrives after clear() is not cached');
  });
}

test('the least recently used entries are dropped first, and old or large responses are not returned', () => {
  const cache = new RangeCache({ entriesMax: 2, bytesMax: 2000, maxAgeMs: 10 });
  const store = (cacheKey: string, size: number, nowMs = 0) =>
    cache.store(
      cache.begin(cacheKey, { key: latin1ToBytes(cacheKey), rangeEnd: new Uint8Array(0) }),
      new Uint8Array(size),
      nowMs,
    );
  store('a', 1);
  store('b', 1);
  cache.get('a', 0);
  store('c', 1);
  assert.deepEqual(
    ['a', 'b', 'c'].map((cacheKey) => cache.get(cacheKey, 0)?.length),
    [1, undefined, 1],
  );
  store('large', 126);
  assert.equal(cache.get('large', 0), undefined);
  assert.equal(cache.get('a', 11), undefined);
  assert.equal(cache.size, 1);
});

test('the responses and their keys take at most the allowed bytes, and dropped entries free theirs', () => {
  const cache = new RangeCache({ entriesMax: 100, bytesMax: 1_600, maxAgeMs: 10 });
  const rangeOf = (key: string) => ({ key: latin1ToBytes(key), rangeEnd: new Uint8Array(0) });
  const store = (key: string, size: number) => cache.store(cache.begin(key, rangeOf(key)), new Uint8Array(size), 0);
  // An entry takes its response, and two bytes for each character of its key.
  const fill = () => {
    for (const key of 'abcdefghijklmnop') store(key, 98);
    return cache.size;
  };
  assert.deepEqual([fill(), fill()], [16, 16]);
  cache.invalidate(rangeOf('p'));
  store('q', 98);
  assert.equal(cache.size, 16);
  store('q', 100);
  assert.deepEqual([cache.size, cache.get('a', 0), cache.get('q', 0)?.length], [15, undefined, 100]);
  cache.clear();
  assert.equal(fill(), 16);
});

test('the index keeps a group of any kind of range until its last item is removed, and no longer', () => {
  const key = latin1ToBytes('a');
  const lookups = ['', 'b', '\0'].map((end) => ({ key, rangeEnd: latin1ToBytes(end) }));
  for (const range of lookups) {
    const index = new RangeIndex<string>();
    const found = () => lookups.map((one) => index.findOverlapping(one).join());
    const group = index.groupOf(range);
    group.items.add('first').add('second');
    index.remove(group, 'first');
    assert.deepEqual(found(), ['second', 'second', 'second']);
    index.remove(group, 'second');
    // A group that has stayed in the index would show this item.
    group.items.add('leaked');
    assert.deepEqual(found(), ['', '', '']);
  }
});
