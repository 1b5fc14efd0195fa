import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import { decideCompaction, decideIndexCompaction, type SpaceView } from './decide-compaction.ts';

/** Each minute has written ten revisions, and each revision has superseded one byte. */
function decide(minutes: number, view: Partial<SpaceView>) {
  const samples = Array.from({ length: minutes + 1 }, (_, i) => ({ timeMs: 60_000 * i, revision: 10 * i }));
  const bytes = 10 * minutes;
  const revisionLeaving = (bytesMax: number) =>
    bytes > Math.max(bytesMax, 0) ? Math.ceil(bytes - Math.max(bytesMax, 0)) : undefined;
  const standard = { compactRevision: -1, descent: [], inUseBytes: bytes, quotaBytes: 1_000, clientCompacts: false };
  return decideCompaction({ samples, superseded: { bytes, revisionLeaving }, ...standard, ...view });
}

test('far from the quota an hour of history stays', () => {
  assert.equal(decide(59, { quotaBytes: 1e6 }), undefined);
  assert.deepEqual(decide(90, { quotaBytes: 1e6 }), { revision: 300, isEarly: false });
  assert.equal(decide(90, { quotaBytes: 1e6, compactRevision: 300 }), undefined);
  assert.deepEqual(decide(90, { quotaBytes: Number.POSITIVE_INFINITY }), { revision: 300, isEarly: false });
});

test('a decision does not read all samples of the last hour', () => {
  let reads = 0;
  const samples = Array.from({ length: 36_002 }, (_, revision) => ({
    revision: revision + 10,
    get timeMs() {
      reads++;
      return 100 * revision;
    },
  }));
  assert.deepEqual(decide(0, { samples }), { revision: 11, isEarly: false });
  assert.ok(reads < 10);
});

test('near the quota history keeps a quarter of the space that live data leaves', () => {
  assert.equal(decide(40, { inUseBytes: 690 }), undefined);
  assert.deepEqual(decide(40, { inUseBytes: 780 }), { revision: 250, isEarly: true });
  assert.equal(decide(5, { inUseBytes: 900 }), undefined, 'the data is live');
  assert.deepEqual(decide(40, { inUseBytes: 1_180 }), { revision: 350, isEarly: true });
  assert.deepEqual(decide(5, { inUseBytes: 1_100 }), { revision: 50, isEarly: true });
});

test('while a client compacts, history stays until the database is full, and then loses a quarter', () => {
  assert.equal(decide(90, { clientCompacts: true, quotaBytes: 1e6 }), undefined);
  assert.equal(decide(40, { clientCompacts: true, inUseBytes: 979 }), undefined);
  assert.deepEqual(decide(40, { clientCompacts: true, inUseBytes: 980 }), { revision: 100, isEarly: true });
});

test('a compaction for the key index keeps its share of the revisions that exist, not of a gap', () => {
  const decideAt = (fromRevision: number, revision: number) => {
    const view = double<SpaceView>({
      samples: [{ timeMs: 0, revision }],
      compactRevision: -1,
      descent: [{ fromRevision, revision: 3e12 }],
      superseded: { bytes: 1 },
      clientCompacts: false,
    });
    return decideIndexCompaction(view, { inUseBytes: 900, historyBytes: 800, limitBytes: 1_000 })?.revision;
  };
  // Of 800 revisions, 220 stay.
  assert.equal(decideAt(700, 3e12 + 100), 581);
  assert.equal(decideAt(100, 3e12 + 700), 3e12 + 480);
});
