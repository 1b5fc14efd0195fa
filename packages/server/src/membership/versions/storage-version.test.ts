import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred } from '@quorate/base';
import { StorageVersion, storageVersionOf } from './storage-version.ts';
import { VersionSetup } from './testing/version-setup.ts';

function start() {
  const setup = new VersionSetup();
  const disk = { appliedIndex: 10, snapshotIndex: 0, forced: 0 };
  const storage = new StorageVersion({
    ...setup,
    backend: () => setup.backend,
    appliedIndex: () => disk.appliedIndex,
    snapshotIndex: () => disk.snapshotIndex,
    forceSnapshot: () => disk.forced++,
  });
  storage.start();
  const setVersion = (version: string) => {
    setup.cluster.setClusterVersion(version);
    storage.update();
  };
  return { setup, disk, storage, setVersion };
}

test('the database has no version before the cluster has one, nor in a cluster up to 3.5', () => {
  const { setup, storage, setVersion } = start();
  for (const version of ['3.0.0', '3.4.0', '3.5.0']) {
    setVersion(version);
    assert.equal(setup.storedVersion(), undefined);
  }
  storage.stop();
});

test('the storage version follows a higher cluster version at once', () => {
  const { setup, storage, setVersion } = start();
  setVersion('3.6.0');
  assert.equal(setup.storedVersion(), '3.6.0');
  setVersion('3.7.0');
  assert.equal(setup.storedVersion(), '3.7.0');
  storage.stop();
});

test('the storage version follows a lower cluster version once a snapshot covers all newer entries', async () => {
  const { setup, disk, storage, setVersion } = start();
  setVersion('3.7.0');
  disk.snapshotIndex = 9;
  setVersion('3.6.0');
  assert.deepEqual([setup.storedVersion(), disk.forced], ['3.7.0', 1]);
  disk.appliedIndex = 20;
  await setup.clock.advanceAsync(4_000);
  assert.equal(setup.storedVersion(), '3.7.0');
  disk.snapshotIndex = 10;
  await setup.clock.advanceAsync(4_000);
  assert.deepEqual([setup.storedVersion(), disk.forced], ['3.6.0', 1]);
  setVersion('3.5.0');
  disk.snapshotIndex = 20;
  await setup.clock.advanceAsync(4_000);
  assert.equal(setup.storedVersion(), undefined);
  storage.stop();
  assert.equal(setup.clock.timerCount, 0);
});

test('a lower storage version shows only when the file has it', async (t) => {
  const { setup, disk, storage, setVersion } = start();
  setVersion('3.7.0');
  const commit = new Deferred();
  t.mock.method(setup.backend, 'commit', () => commit.promise);
  disk.snapshotIndex = 10;
  setVersion('3.6.0');
  assert.equal(storage.version, '3.7.0');
  commit.resolve();
  await commit.promise;
  assert.equal(storage.version, '3.6.0');
  storage.stop();
});

test('after a restart during a downgrade, the snapshot must cover the entries in the database', async () => {
  const { setup, disk, storage, setVersion } = start();
  setVersion('3.7.0');
  setup.cluster.setClusterVersion('3.6.0');
  setup.backend.setConsistentIndex(30, 2);
  disk.snapshotIndex = 15;
  storage.update();
  assert.equal(setup.storedVersion(), '3.7.0');
  disk.snapshotIndex = 30;
  await setup.clock.advanceAsync(4_000);
  assert.equal(setup.storedVersion(), '3.6.0');
  storage.stop();
});

test('a database without a version is of 3.5 if it stores terms', () => {
  const { setup, storage } = start();
  assert.equal(storageVersionOf(setup.backend), undefined);
  setup.backend.setConsistentIndex(5, 2);
  assert.equal(storageVersionOf(setup.backend), '3.5.0');
  storage.stop();
});
