import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NodeClock } from '@quorate/base/node';
import { double, ManualClock } from '@quorate/base/testing';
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
  const comparison = new HashComparison(double({ clock: new ManualClock(), member }), double({ electionMs: 1000 }));
  const counts: number[] = [];
  for (protection.mendedCount of [0, 0, 1, 1]) {
    await comparison.runIfDue();
    counts.push(comparisons);
  }
  assert.deepEqual(counts, [1, 1, 2, 2]);
});

test('a member that a majority has outvoted does not pass when it gets no responses while it stops', async () => {
  const store = { currentRevision: 2, compactRevision: 0, backend: {} };
  const voters = [1n, 2n, 3n].map((id) => ({ id }));
  let isRunning = true;
  const member = {
    memberId: 1n,
    cluster: { voters, members: voters, version: '3.7.0' },
    appliedIndex: () => 1,
    store: () => store,
    catchUp: async () => isRunning,
  };
  const comparison = new HashComparison(double({ clock: new NodeClock(), member }), double({ electionMs: 10 }));
  Object.assign(comparison, { hashOwn: async () => undefined, fetchHash: async () => 'hash 7' });
  let hasPassed = false;
  void comparison.passed.promise.then(() => {
    hasPassed = true;
  });
  await assert.rejects(comparison.runIfDue(), /differ from those of a majority/);
  isRunning = false;
  await comparison.runIfDue();
  assert.equal(hasPassed, false);
});
