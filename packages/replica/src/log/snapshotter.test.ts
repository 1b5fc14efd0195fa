import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { EntryType, emptyBytes } from '@quorate/raft';
import type { SnapshotStore } from '@quorate/storage';
import { PackedStorage } from './packed-storage.ts';
import { Snapshotter } from './snapshotter.ts';

/**
 * Starts a snapshot at the third entry, while the log is not durable and raft knows only two entries as applied.
 */
function startSnapshot() {
  const clock = new ManualClock();
  let finishSync = () => {};
  const synced = new Promise<void>((resolve) => {
    finishSync = resolve;
  });
  const savedIndexes: number[] = [];
  const raftStorage = new PackedStorage();
  raftStorage.append([1, 2, 3].map((index) => ({ index, term: 1, type: EntryType.Normal, data: emptyBytes })));
  const snapshots: Partial<SnapshotStore> = {
    save: async ({ metadata }) => void savedIndexes.push(metadata.index),
    removeDatabasesBefore: async () => [],
  };
  const done = async () => {};
  const snapshotter = new Snapshotter(
    {
      clock,
      logger: silentLogger,
      wal: { append() {}, sync: () => synced, saveSnapshot: done, release: done, purge: async () => [] },
      snapshots: snapshots as SnapshotStore,
      raftStorage,
      policy: { canSave: () => true, isDue: () => true, save: async () => emptyBytes, keepAfter: () => 3 },
      raftApplied: () => 2,
      onFatal: assert.ifError,
    },
    { walsMax: 1, snapshotsMax: 1, purgeEveryMs: 1_000 },
    0,
  );
  const configuration = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  snapshotter.entriesApplied(
    { appliedIndex: 3, appliedTerm: 1, appliedBytes: 0 },
    { configuration, isRestoring: false },
  );
  return { clock, finishSync, savedIndexes, raftStorage };
}

test('the file of a snapshot is written only when the log is durable', async () => {
  const { clock, finishSync, savedIndexes } = startSnapshot();
  await clock.settleAsync();
  assert.deepEqual(savedIndexes, []);
  finishSync();
  await clock.settleAsync();
  assert.deepEqual(savedIndexes, [3]);
});

test('the log in memory keeps the entries that raft does not know as applied', () => {
  assert.equal(startSnapshot().raftStorage.firstIndex(), 3);
});
