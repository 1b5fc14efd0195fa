import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import { HashComparison } from './hash-comparison.ts';

test('a member compares its keys at once after it has mended a page', async () => {
  const protection = { mendedCount: 0 };
  let comparisons = 0;
  const member = {
    memberId: 1n,
    cluster: { voters: [{ id: 1n }], members: [{ id: 1n }] },
    appliedIndex: () => 1,
    store: () => ({ backend: { protection } }),
    catchUp: async () => ++comparisons > 0,
  };
  const comparison = new HashComparison({ clock: new ManualClock(), member } as never, { electionMs: 1000 } as never);
  const counts: number[] = [];
  for (protection.mendedCount of [0, 0, 1, 1]) {
    await comparison.runIfDue();
    counts.push(comparisons);
  }
  assert.deepEqual(counts, [1, 1, 2, 2]);
});
