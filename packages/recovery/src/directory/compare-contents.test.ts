import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ContentComparison, type Descent, mvccpb } from '@quorate/api';
import { crc32c, latin1ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { compareContents, compareSamples, type Records } from './compare-contents.ts';

/**
 * Each word is a revision, from 2: `a1` puts a value, `-a` deletes a key, `.` is a record that a compaction has
 * removed, and `!` marks the compacted revision.
 */
function recordsOf(text: string, descent: Descent = []): Records {
  const words = text.split(' ');
  const records = words.flatMap((word, i) => {
    const [, minus, key, value = ''] = /^(-?)([a-z])(\d?)/.exec(word) ?? [];
    if (key === undefined) return [];
    const fields = mvccpb.KeyValue.create({ key: latin1ToBytes(key), value: latin1ToBytes(value) });
    return { main: i + 2, isTombstone: minus === '-', bytes: mvccpb.KeyValue.encode(fields) };
  });
  const compacted = words.findIndex((word) => word.endsWith('!'));
  return {
    history: { descent, revision: words.length + 1 },
    compactRevision: compacted < 0 ? 0 : compacted + 2,
    reader: {
      get: () => undefined,
      getRevision: (main, _, isTombstone = false) =>
        records.find((one) => one.main === main && one.isTombstone === isTombstone)?.bytes,
      scanRevisions: (from, _, to, visit) =>
        void records.every(
          ({ main, isTombstone, bytes }) => main < from || (main < to && visit(main, 0, isTombstone, bytes)),
        ),
    },
  };
}

const cases: Record<string, readonly [string, string, ContentComparison]> = {
  'a later state': ['a1 b1', 'a1 b1 c1', 'equal'],
  'another value': ['a1 b1', 'a1 b2 c1', 'different'],
  'a delete in place of a put': ['a1 a2', 'a1 -a', 'different'],
  'a compaction of replaced values': ['a1 a2 b1', '. a2! b1', 'equal'],
  'a compaction of a deleted key': ['a1 -a b1', '. . b1!', 'equal'],
  'a compaction that has kept the last delete': ['b1 a1 -a', 'b1 . -a!', 'equal'],
  'a key that only one copy has at the compaction': ['a1 . c1!', '. . c1!', 'different'],
  'a key that is replaced only after the compaction': ['a1 b1 a2', '. b1! a2', 'different'],
  'a key that the earlier copy lacks': ['. b1!', 'a1 b1 c1!', 'different'],
  'a compaction after the earlier copy': ['a1 b1', '. b1 a2!', 'overlapping'],
  'a compaction of all earlier values': ['a1 b1', '. . a2 b2!', 'unknown'],
  'copies without keys': ['a1 -a', '. -a!', 'unknown'],
};

for (const [name, [one, other, expected]] of Object.entries(cases))
  test(`the comparison of contents finds "${expected}" for ${name}`, async () => {
    const [clock, first, second] = [new ManualClock(), recordsOf(one), recordsOf(other)];
    const found = [await compareContents(clock, first, second), await compareContents(clock, second, first)];
    assert.deepEqual(found, [expected, expected]);
  });

test('the comparison of contents ends at the revision of a restore', async () => {
  const restored = recordsOf('a1 b1 . x1', [{ fromRevision: 3, revision: 4 }]);
  assert.equal(await compareContents(new ManualClock(), recordsOf('a1 b1 c1 d1'), restored), 'equal');
  assert.equal(await compareContents(new ManualClock(), recordsOf('a1 b2 c1 d1'), restored), 'different');
});

test('samples show common records, other records, or nothing', () => {
  const samples = [2, 3].map(
    (main) => [main, 0, crc32c(0, recordsOf('a1 b1').reader.getRevision(main, 0) ?? assert.fail())] as const,
  );
  const found = ['a1', '. b1 a2!', 'a1 b2', 'a1 -a', '. . a2 b2!'].map((text) =>
    compareSamples(recordsOf(text), samples),
  );
  assert.deepEqual(found, ['overlapping', 'overlapping', 'different', 'different', 'unknown']);
});
