import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countRevisions, type Descent, isReadInGap, isWatchInGap, revisionBefore, skipGaps } from './descent.ts';

/** The second restore has no gap, and the third one has a gap of one revision. */
const descent: Descent = [
  { fromRevision: 4, revision: 9 },
  { fromRevision: 11, revision: 11 },
  { fromRevision: 12, revision: 14 },
  { fromRevision: 14, revision: 18 },
];
const all = Array.from({ length: 22 }, (_, i) => i - 1);
const lost = [5, 6, 7, 8, 13, 15, 16, 17];
const kept = all.filter((revision) => !lost.includes(revision));

test('a read counts as compacted between the two revisions of any restore', () => {
  assert.deepEqual(
    all.filter((revision) => isReadInGap(descent, revision)),
    lost,
  );
  assert.deepEqual(
    lost.map((revision) => skipGaps(descent, revision)),
    [9, 9, 9, 9, 14, 18, 18, 18],
  );
});

test('a watch counts as compacted only if its client has seen a revision of a gap', () => {
  assert.deepEqual(
    all.filter((revision) => isWatchInGap(descent, revision)),
    [6, 7, 8, 16, 17],
  );
});

test('a client resumes after a later gap that covers the end of an earlier one', () => {
  assert.equal(
    skipGaps(
      [
        { fromRevision: 4, revision: 9 },
        { fromRevision: 7, revision: 20 },
      ],
      5,
    ),
    20,
  );
});

test('counts and steps leave out the revisions of gaps', () => {
  for (const last of all) {
    for (const after of all.filter((revision) => revision <= last)) {
      const between = kept.filter((revision) => revision > after && revision <= last);
      assert.equal(countRevisions(descent, after, last), between.length, `from ${after} to ${last}`);
      if (!lost.includes(after) && !lost.includes(last))
        assert.equal(revisionBefore(descent, last, between.length), after);
    }
  }
});
