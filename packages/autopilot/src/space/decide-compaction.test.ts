import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decideCompaction, type SpaceView } from './decide-compaction.ts';

/** Each minute has written ten revisions of one byte. */
function decide(minutes: number, view: Partial<SpaceView>) {
  const samples = Array.from({ length: minutes + 1 }, (_, i) => ({
    timeMs: 60_000 * i,
    revision: 10 * i,
    writtenBytes: 10 * i,
  }));
  const historyBytes = 10 * minutes;
  const standard = { compactRevision: -1, inUseBytes: historyBytes, quotaBytes: 1e6, hasNoSpace: false };
  return decideCompaction({ samples, historyBytes, ...standard, ...view });
}

test('far from the quota an hour of history stays', () => {
  assert.equal(decide(59, {}), undefined);
  assert.deepEqual(decide(90, {}), { revision: 300, isEarly: false });
  assert.equal(decide(90, { compactRevision: 300 }), undefined);
});

test('near the quota history keeps a quarter of the space that live data leaves', () => {
  assert.equal(decide(40, { inUseBytes: 690, quotaBytes: 1_000 }), undefined);
  assert.deepEqual(decide(40, { inUseBytes: 800, quotaBytes: 1_000 }), { revision: 250, isEarly: true });
  assert.equal(decide(5, { inUseBytes: 900, quotaBytes: 1_000 }), undefined, 'the data is live');
  assert.deepEqual(decide(5, { hasNoSpace: true }), { revision: 50, isEarly: true });
});
