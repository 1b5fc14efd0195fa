import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { findDamage } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { watchedDeps } from '../testing/watched-disk.ts';
import { databaseName, SnapshotStore, snapshotName } from './snapshot-store.ts';

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const snapshotAt = (index: number) => ({ data: Uint8Array.of(1), metadata: { confState, index, term: 2 } });
const chunksOf = (...texts: string[]) => Readable.from(texts.map((text) => Buffer.from(text)));

async function newStore() {
  const deps = watchedDeps(new ManualClock());
  await deps.disk.put('/snap/db', 'old');
  return { ...deps, store: new SnapshotStore(deps, '/snap') };
}

test('a saved snapshot durably replaces a longer file, and counts only with the term of its record', async () => {
  const { disk, store } = await newStore();
  await disk.put(`/snap/${snapshotName(2, 5)}`, 'x'.repeat(500));
  for (const index of [0, 5, 7]) await store.save(snapshotAt(index));
  assert.deepEqual(disk.openPaths, []);
  disk.losePower();
  assert.deepEqual(await store.names(), [snapshotName(2, 5), snapshotName(2, 7)]);
  const newest = await store.loadNewest([
    { index: 5, term: 2 },
    { index: 7, term: 3 },
  ]);
  assert.equal(newest?.metadata.index, 5);
});

test('a received database is durable, and a missing one is damage', async () => {
  const { disk, store } = await newStore();
  assert.equal(await store.saveDatabase(5, chunksOf('new', ' one')), 7);
  assert.deepEqual(disk.openPaths, []);
  disk.losePower();
  assert.equal(await disk.text(await store.requireDatabase(5)), 'new one');
  await assert.rejects(store.requireDatabase(6), (error) => findDamage(error)?.place === 'snapshot');
});

test('a failed transfer closes and removes its file, and warns only if the file stays', async () => {
  const { disk, store, warnings } = await newStore();
  for (const operation of ['write', 'sync', 'rename', 'sync-directory'] as const) {
    disk.fail(operation);
    await assert.rejects(store.saveDatabase(5, chunksOf('new')), { code: 'io/EIO' });
    assert.deepEqual([await store.removeLeftovers(), disk.openPaths, warnings], [[], [], []]);
  }
  disk.fail('remove');
  await assert.rejects(store.saveDatabase(5, chunksOf('new')), { code: 'io/EIO' });
  assert.deepEqual(warnings, ['failed to remove a broken snapshot file']);
});

test('a purge keeps the newest files of each kind, and all files with the limit 0', async () => {
  const { disk, store } = await newStore();
  for (const index of [1, 2, 3])
    for (const name of [snapshotName(2, index), databaseName(index)]) await disk.put(`/snap/${name}`);
  assert.deepEqual([await store.purge(0), await store.purge(4)], [[], []]);
  assert.deepEqual(await store.purge(2), [databaseName(1), snapshotName(2, 1)]);
  assert.deepEqual(await store.removeDatabasesBefore(3), [databaseName(2)]);
});
