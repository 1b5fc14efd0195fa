// These tests cover the work of a hash: its pin, its slices and its digests.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Slice } from '@quorate/base';
import { CompactionHashes } from './compaction-hashes.ts';
import { hashForCompaction, hashKeys } from './hash.ts';
import type { LongWork } from './long-work.ts';
import { createStore, keyAt, numberedKeys } from './testing/test-store.ts';

/** Returns work whose slices are over at once, and that is cancelled with the slice of this number. */
function shortSlices(cancelledAt = Number.POSITIVE_INFINITY) {
  const counts = { slices: 0 };
  const run: LongWork['slices']['run'] = async (step) => {
    counts.slices++;
    return step(new Slice({ nowMs: () => 0 }, 0));
  };
  const work: LongWork = { slices: { run }, isCancelled: () => counts.slices >= cancelledAt };
  return { counts, work };
}

test('a hash pins the compacted revision while it runs, and fails if that pin is broken', async (t) => {
  const { store, write } = createStore();
  for (let i = 0; i < 3; i++) write({ a: 'v' });
  await store.compact(2).physical;
  const adds = t.mock.method(store.pins, 'add').mock;
  assert.equal(typeof (await hashKeys(store, 4)), 'object');
  const broken = hashKeys(store, 0);
  store.pins.breakAll();
  assert.deepEqual(await Promise.all([broken, hashKeys(store, 5)]), ['ErrGRPCCompacted', 'ErrGRPCFutureRev']);
  assert.deepEqual(
    adds.calls.map(({ result }) => [result?.revision, result?.isBroken]),
    [
      [2, false],
      [2, true],
    ],
  );
});

test('the search for a key at a revision continues in further slices, and ignores a suspended transaction', async () => {
  const { store, write, change } = createStore();
  write(numberedKeys(200));
  write(numberedKeys(199, () => null));
  const hashAt = (revision: number) => hashForCompaction(store, revision, 2, shortSlices().work);
  const current = await hashAt(3);
  store.begin();
  change({ [keyAt(199)]: null });
  store.suspend();
  const { counts, work } = shortSlices();
  assert.deepEqual([await hashForCompaction(store, 3, 2, work), current?.otherHash], [current, undefined]);
  // The search visits 63 keys in a slice, and the hash 63 records.
  assert.equal(counts.slices, 4 + 7);
  store.resume();
  store.end();
  assert.notEqual((await hashAt(4))?.otherHash, undefined);
});

test('a cancelled hash has no result, also during the second hash of an empty store, and keeps no digests', async () => {
  const { store, write } = createStore();
  write({ a: 'v'.repeat(2000) });
  assert.equal(await hashForCompaction(store, 2, -1, shortSlices(1).work), undefined);
  assert.equal(store.compactionHashes.digests, undefined);
  write({ a: null });
  for (const slice of [1, 2]) assert.equal(await hashForCompaction(store, 3, 2, shortSlices(slice).work), undefined);
});

test('a compaction keeps digests only for a limited number of keys, of 1 KiB on average, without damage', async () => {
  // A record takes 49 bytes besides its value.
  for (const [name, count, valueLength, hasDamage, expected] of [
    ['at both limits', 50, 975, false, 2],
    ['one key too many', 51, 975, false, undefined],
    ['records that are one byte too short', 50, 974, false, undefined],
    ['damage', 50, 975, true, undefined],
  ] as const) {
    const { store, write, reportDamage } = createStore({ recordCacheSlots: 1 });
    write(numberedKeys(count, () => 'v'.repeat(valueLength)));
    if (hasDamage) reportDamage();
    await hashForCompaction(store, 2, -1, shortSlices().work);
    assert.equal(store.compactionHashes.digests?.revision, expected, name);
  }
});

test('the hashes of compactions are listed from the newest revision on, in whatever order they were added', () => {
  const hashes = new CompactionHashes();
  for (const hashRevision of [5, 9, 7]) hashes.add({ hash: 1, compactRevision: 1, hashRevision });
  assert.deepEqual(
    hashes.list().map(({ hashRevision }) => hashRevision),
    [9, 7, 5],
  );
});
