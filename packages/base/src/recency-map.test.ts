import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from './random.ts';
import { RecencyMap } from './recency-map.ts';

test('a recency map has the order of a map whose keys are deleted before they are set', () => {
  const [random, map, expected] = [new SeededRandom(1), new RecencyMap<number, number>(), new Map<number, number>()];
  for (let i = 0; i < 30_000; i++) {
    const [key, action] = [nextBelow(random, 3000), nextBelow(random, 4)];
    assert.equal(map.get(key), expected.get(key));
    if (action === 0 && expected.has(key)) map.replace(key, i);
    else expected.delete(key);
    if (action === 1) map.delete(key);
    else if (action === 0 && expected.has(key)) expected.set(key, i);
    else for (const one of [map, expected]) one.set(key, i);
  }
  assert.deepEqual([map.size, [...map]], [expected.size, [...expected]]);
});
