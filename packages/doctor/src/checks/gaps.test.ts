import assert from 'node:assert/strict';
import { test } from 'node:test';
import { all, type Changes, codes, commands, examine, responder, textOf } from '../testing/examples.ts';

const descent = [
  { fromRevision: 3, revision: 10 },
  { fromRevision: 12, revision: 30 },
  { fromRevision: 35, revision: 36 },
];
const version = '3.7.99';
const withThird = (changes: Changes, own: Changes = {}) =>
  examine([
    ...all({ isQuorate: true, version, instance: 'a', descent, ...own }, [1n, 2n]),
    responder(3n, { version, ...changes }),
  ]);

test('the doctor advises a compaction at the end of the last gap if a member runs etcd', () => {
  const diagnosis = withThird({ compactRevision: 29 });
  assert.deepEqual(codes(diagnosis), ['warning gap-not-compacted 3']);
  assert.deepEqual(commands(diagnosis), ['c1:1,c2:1,c3:1 compaction 30']);
  assert.match(textOf(diagnosis), /between 12 and 30.* at m3 .*--mark-compacted/s);
});

test('a gap is no problem once it is compacted or without etcd, and neither is a restore without a gap', () => {
  assert.deepEqual(codes(withThird({ compactRevision: 30 })), []);
  assert.deepEqual(codes(withThird({ isQuorate: true })), []);
  assert.deepEqual(codes(withThird({}, { descent: descent.slice(2) })), []);
});

test('the doctor skips the check if etcd does not tell its last compaction', () => {
  const { skipped, findings } = withThird({ version: '3.6.5', metrics: { problem: 'no metrics' } });
  assert.ok(findings.every(({ code }) => code !== 'gap-not-compacted'));
  assert.equal(skipped.find(({ check }) => check === 'gaps')?.reason, 'm3: no metrics');
});

test('the steps of a recovery name --mark-compacted only if a member runs etcd', () => {
  const textFor = (isQuorate: boolean) => textOf(examine([responder(1n, { isQuorate, leader: 0n, connected: [] })]));
  assert.match(textFor(false), /--mark-compacted/);
  assert.doesNotMatch(textFor(true), /--mark-compacted/);
});

test('the revisions in a gap are no history to compact', () => {
  const after = (writes: number, changes: Changes) => {
    const sizes = { bytes: 1e7, bytesInUse: 1e7 };
    return examine(all({ isQuorate: true, revision: 3e12 + writes, compactRevision: -1, ...sizes, ...changes }));
  };
  const restored = { descent: [{ fromRevision: 100, revision: 3e12 }] };
  assert.deepEqual(codes(after(5, restored)), []);
  assert.deepEqual(codes(after(5, { isQuorate: false })), []);
  assert.deepEqual(commands(after(199_900, restored)), [`c1:1,c2:1,c3:1 compaction --physical ${3e12 + 197_900}`]);
});
