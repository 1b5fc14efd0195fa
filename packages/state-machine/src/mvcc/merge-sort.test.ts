import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { MergeSort } from './merge-sort.ts';

test('a sort in steps gives the same order as Array.sort, and no step does much more work than requested', () => {
  const random = new SeededRandom(5);
  for (const count of [0, 1, 2, 15, 16, 17, 33, 1000, 4097, 20_000]) {
    for (const different of [3, 1_000_000]) {
      const numbers = Array.from({ length: count }, () => nextBelow(random, different));
      // The first half is already in order, as revisions often are.
      numbers.splice(0, count >> 1, ...numbers.slice(0, count >> 1).sort((a, b) => a - b));
      let comparisons = 0;
      const sorter = new MergeSort(count, (a, b) => {
        comparisons += 1;
        return (numbers[a] as number) - (numbers[b] as number);
      });
      for (let isDone = false; !isDone;) {
        const items = 1 + nextBelow(random, 300);
        const before = comparisons;
        isDone = sorter.step(items);
        // Sorting a run of 16 positions needs up to 120 comparisons.
        assert.ok(comparisons - before <= 8 * items + 300, `${comparisons - before} comparisons for ${items} items`);
      }
      const expected = numbers.map((_, i) => i).sort((a, b) => (numbers[a] as number) - (numbers[b] as number));
      assert.deepEqual([...sorter.order], expected);
    }
  }
});
