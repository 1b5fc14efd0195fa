import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mvccpb } from '@quorate/api';
import { copyBytes } from '@quorate/base';
import { double } from '@quorate/base/testing';
import type { DamagedFile, LeafElement } from '@quorate/bbolt';
import { encodeRevisionKey } from '@quorate/storage';
import type { Checkpoint } from './checkpoints.ts';
import { History } from './history.ts';
import {
  after,
  appendRevisions,
  mainOf,
  overlaps,
  positionOf,
  type Revisions,
  revisionsOf,
  subOf,
} from './positions.ts';
import { type Leaf, RecordLeaves, type StoredRecord } from './record-leaves.ts';

/** `5` is a put of revision 5, `5.1` is its second record, and `5x` is a tombstone. */
function elementOf(word: string, change: Partial<mvccpb.KeyValue> = {}): LeafElement {
  const [main = 0, sub = 0] = word.match(/\d+/g)?.map(Number) ?? [];
  const fields = word.endsWith('x') ? {} : { createRevision: main, modRevision: main, version: 1 };
  const value = mvccpb.KeyValue.encode(mvccpb.KeyValue.create({ key: Uint8Array.of(1), ...fields, ...change }));
  return { key: encodeRevisionKey(main, sub, word.endsWith('x')), value: copyBytes(value), isBucket: false };
}

/** A leaf with `?` is not whole, and one with `+` has a checksum. */
function sourceOf(leaves: readonly (string | LeafElement[])[], compacted = 0): RecordLeaves {
  const leaf = (id: number) => {
    const text = leaves[id] ?? [];
    if (typeof text !== 'string') return { elements: text, isWhole: true };
    return { elements: text.match(/[\d.x]+/g)?.map((word) => elementOf(word)) ?? [], isWhole: !text.includes('?') };
  };
  const isRecorded = (id: number) => `${leaves[id]}`.includes('+');
  const source = new RecordLeaves(double<DamagedFile>({ slots: leaves.length, leaf, isRecorded }), true);
  for (const id of leaves.keys()) source.add(id);
  return Object.assign(source, { compacted });
}

const wordOf = ({ position, isTombstone }: StoredRecord) =>
  `${mainOf(position)}${subOf(position) > 0 ? `.${subOf(position)}` : ''}${isTombstone ? 'x' : ''}`;

/** The checkpoint has the first leaf of the source, with all records up to the revision. */
function checkpointOf(source: RecordLeaves, revision: number, more: Partial<Checkpoint> = {}): Checkpoint {
  const runs = [{ source, ids: [0], from: after(1), to: after(revision) }];
  return { runs, finished: 0, scheduled: 0, ...more } as Checkpoint;
}

function textOf(base: Checkpoint | undefined, sources: RecordLeaves[], ...checkpoints: Checkpoint[]): string {
  const history = new History(base, { sources, checkpoints });
  const gaps = history.gaps(0, history.lastComplete).map(revisionsOf);
  const words = [...history.records(0, Infinity)].map(wordOf);
  const ends = `complete ${history.lastComplete} seen ${history.lastSeen}`;
  return [words.join(' '), ...gaps.map(({ first, last }) => `gap ${first}-${last}`), ends].join(', ');
}

test('loose leaves give each record once, and a gap wherever a record may be missing', () => {
  const rows: readonly (readonly [string[], string])[] = [
    [[], ', complete 1 seen 1'],
    [['4 5', '2 3'], '2 3 4 5, complete 4 seen 5'],
    [['2 3 4', '3', '4 4.1 5'], '2 3 4 4.1 5, complete 4 seen 5'],
    [['2 3', '5 6'], '2 3 5 6, gap 3-4, complete 5 seen 6'],
    [['2 3', '3.2 4 5'], '2 3 3.2 4 5, gap 3-3, complete 4 seen 5'],
    [['2 3', '4 5 ?', '6 7'], '2 3 4 5 6 7, gap 3-5, complete 6 seen 7'],
    [['2 4 5 6'], '2 4 5 6, gap 2-3, complete 5 seen 6'],
    [['2 3 ?', '3 4 ?'], '2 3 4, complete 1 seen 4'],
    [['2 3 4x 5 ?', '2 6'], '2 4x 6, gap 2-5, complete 5 seen 6'],
    [['2 3x 7x 9 ?'], '2 3x 9, complete 1 seen 9'],
    [['2 7x 8 ?'], '2 7x 8, complete 1 seen 8'],
    [['2 7x 9 ?+'], '2 7x 9, complete 1 seen 9'],
    [['7x ?'], '7x, complete 1 seen 7'],
  ];
  for (const [leaves, expected] of rows)
    assert.equal(textOf(undefined, [sourceOf(leaves)]), expected, leaves.join('|'));
  const copies = new History(undefined, { sources: [sourceOf(['2 ?', '2 ?+'])], checkpoints: [] });
  assert.deepEqual(
    [...copies.records(0, 2)].map(({ isVerified, isSuspect }) => [isVerified, isSuspect]),
    [[true, false]],
  );
});

test('leaves continue a checkpoint only after the compactions, and only as far as their history is proven', () => {
  const source = sourceOf(['2 3', '4 5', '6 7']);
  const base = checkpointOf(source, 3);
  assert.equal(textOf(base, [source]), '2 3 4 5 6 7, complete 6 seen 7');
  const marked = { ...base, mark: { index: 1, checksum: 1 } };
  assert.equal(textOf(marked, [source]), '2 3 4 5 6 7, gap 5-5, complete 6 seen 7');
  assert.equal(textOf({ ...base, scheduled: 5 }, [source]), '2 3 4 5 6 7, gap 4-5, complete 6 seen 7');
  assert.equal(textOf({ ...base, scheduled: 9 }, [source]), '2 3 4 5 6 7, complete 3 seen 9');
  assert.equal(textOf(base, [sourceOf(['4 5 6'], 4)]), '2 3 4 5 6, gap 4-4, complete 5 seen 6');
  assert.equal(textOf(base, [Object.assign(sourceOf(['4 5 6']), { limit: after(5) })]), '2 3 4 5, complete 5 seen 5');
  assert.deepEqual([...new History(base, { sources: [source], checkpoints: [] }).records(2, 4)].map(wordOf), [
    '3',
    '4',
  ]);
});

test('another checkpoint closes a hole before the compaction only if both have finished the same one', () => {
  const compacted = { finished: 5, scheduled: 5 };
  const base = { ...checkpointOf(sourceOf([]), 1, compacted), runs: [] };
  const source = sourceOf(['3 6 7'], 5);
  const beside = (own: Partial<Checkpoint>, other: Partial<Checkpoint>) =>
    textOf({ ...base, ...own }, [source], checkpointOf(source, 7, { ...compacted, ...other }));
  assert.equal(beside({}, {}), '3 6 7, complete 7 seen 7');
  for (const [name, own, other] of [
    ['the base has not finished the compaction', { finished: 4 }, {}],
    ['the other checkpoint has not finished it', {}, { finished: 4 }],
    ['the other checkpoint has an older compaction', {}, { finished: 4, scheduled: 4 }],
  ] as const)
    assert.equal(beside(own, other), '3 6 7, gap 2-5, complete 7 seen 7', name);
  assert.equal(beside({}, { scheduled: 6 }), '3 6 7, gap 2-5, complete 7 seen 7');
});

test('a leaf has only its plausible records in ascending order, and is whole only with all of them', () => {
  const read = (...elements: LeafElement[]) => {
    const source = sourceOf([elements]);
    return `${source.records(0).map(wordOf).join(' ')}${(source.leaf(0) as Leaf).isWhole ? '' : ' ?'}`;
  };
  const [first, good, last] = [elementOf('2'), elementOf('3'), elementOf('4')];
  const wrong = [
    ...[
      { modRevision: 4 },
      { createRevision: 4 },
      { createRevision: 0 },
      { version: 0 },
      { key: new Uint8Array(0) },
    ].map((change) => elementOf('3', change)),
    elementOf('3x', { version: 1 }),
    elementOf('3x', { key: new Uint8Array(0) }),
    { ...good, value: Uint8Array.of(...good.value, 0x30, 0) },
    { ...good, value: Uint8Array.of(0x0a, 9) },
    { ...good, key: good.key.subarray(1) },
    { ...good, isBucket: true },
    first,
    elementOf('4x'),
    elementOf('9x'),
  ];
  for (const [i, element] of wrong.entries()) assert.equal(read(first, element, last), '2 4 ?', `element ${i}`);
  assert.equal(read(first, { ...good, value: new Uint8Array(0) }, elementOf('3.1x'), last), '2 3 3.1x 4');
  assert.equal(read(last, good), '4 ?');
  assert.deepEqual(sourceOf([[first], [first, { ...good, isBucket: true }]]).roots, [1]);
});

test('a list of revisions joins the ranges that touch, and finds each revision in them', () => {
  const list: Revisions[] = [];
  for (const [first, last] of [
    [2, 5],
    [3, 4],
    [6, 6],
    [8, 9],
  ] as const)
    appendRevisions(list, { first, last });
  assert.deepEqual(list, [
    { first: 2, last: 6 },
    { first: 8, last: 9 },
  ]);
  for (let first = 0; first <= 10; first++)
    for (let last = 0; last <= 10; last++)
      assert.equal(
        overlaps(list, first, last),
        [2, 3, 4, 5, 6, 8, 9].some((one) => first <= one && one <= last),
      );
  assert.deepEqual(revisionsOf({ from: positionOf(3, 1), to: positionOf(5) }), { first: 3, last: 4 });
});
