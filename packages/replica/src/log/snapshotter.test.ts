import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred, silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { createConfState, EntryType, emptyBytes, type Ready } from '@quorate/raft';
import type { SnapshotStore } from '@quorate/storage';
import { PackedStorage } from './packed-storage.ts';
import { Snapshotter, type SnapshotterOptions } from './snapshotter.ts';

const configuration = createConfState({ voters: [1n] });
const appliedAt = (index: number) => ({ appliedIndex: index, appliedTerm: 1, appliedBytes: 10 * index });
const stepsOfSnapshot = (index: number) => `state,sync,file ${index},record ${index},release ${index},remove ${index}`;

/** Returns a snapshotter for a log of 20 entries of 10 bytes. `take` returns the new operations on files. */
function start(options: Partial<SnapshotterOptions> = {}) {
  const clock = new ManualClock();
  const setup = {
    isDue: (_entries: number, _bytes: number) => false,
    data: emptyBytes as Uint8Array | undefined,
    synced: Promise.resolve(),
    neededFrom: undefined as number | undefined,
    raftApplied: 20,
  };
  const steps: string[] = [];
  const step = async (text: string) => void steps.push(text);
  const raftStorage = new PackedStorage();
  raftStorage.append(
    Array.from({ length: 20 }, (_, i) => ({ index: i + 1, term: 1, type: EntryType.Normal, data: emptyBytes })),
  );
  const snapshots: Partial<SnapshotStore> = {
    save: ({ metadata }) => step(`file ${metadata.index}`),
    removeDatabasesBefore: (index) => step(`remove ${index}`).then(() => []),
    purge: (count) => step(`keep ${count} snapshots`).then(() => []),
  };
  const snapshotter = new Snapshotter(
    {
      clock,
      logger: silentLogger,
      wal: {
        append: () => void step('append'),
        sync: () => step('sync').then(() => setup.synced),
        saveSnapshot: ({ index }) => step(`record ${index}`),
        release: (index) => step(`release ${index}`),
        purge: (count, from) => step(`keep ${count} logs from ${from}`).then(() => []),
      },
      snapshots: snapshots as SnapshotStore,
      raftStorage,
      policy: {
        canSave: () => true,
        isDue: (entries, bytes) => setup.isDue(entries, bytes),
        save: () => step('state').then(() => setup.data),
        logNeededFrom: () => setup.neededFrom,
        keepAfter: ({ appliedIndex }) => appliedIndex,
      },
      raftApplied: () => setup.raftApplied,
      onFatal: (error) => step(`fatal ${error}`),
    },
    { walsMax: 2, snapshotsMax: 3, purgeEveryMs: 1_000, ...options },
    0,
  );
  const take = () => clock.settleAsync().then(() => steps.splice(0).join());
  const apply = (index: number, isRestoring = false) => {
    snapshotter.entriesApplied(appliedAt(index), { configuration, isRestoring });
    return take();
  };
  /** Starts a snapshot at the third entry. It waits for the sync of the log, which the caller ends. */
  const startSnapshot = async () => {
    const sync = new Deferred();
    setup.synced = sync.promise;
    snapshotter.force();
    assert.equal(await apply(3), 'state,sync');
    return sync;
  };
  return { clock, setup, raftStorage, snapshotter, take, apply, startSnapshot };
}

test('the file of a snapshot is written only when the log is durable', async () => {
  const { snapshotter, take, apply, startSnapshot } = start();
  const sync = await startSnapshot();
  const saved = snapshotter.whenSaved().then(() => [snapshotter.isSaving, snapshotter.index]);
  snapshotter.force();
  assert.deepEqual([await apply(4), snapshotter.isSaving, snapshotter.index], ['', true, 0]);
  sync.resolve();
  assert.deepEqual([await take(), await saved], ['file 3,record 3,release 3,remove 3', [false, 3]]);
});

test('the log in memory keeps the entries that raft does not know as applied', async () => {
  const { setup, raftStorage, startSnapshot } = start();
  setup.raftApplied = 2;
  await startSnapshot();
  assert.equal(raftStorage.firstIndex(), 3);
});

test('the policy gets the entries and bytes since the last snapshot, with those that the start has skipped', async () => {
  const { setup, snapshotter, apply } = start({ skippedBytes: 5 });
  const questions: string[] = [];
  setup.isDue = (entries, bytes) => {
    questions.push(`${entries} ${bytes}`);
    return entries === 3;
  };
  for (const index of [2, 3, 3, 4]) await apply(index);
  snapshotter.snapshotInstalled(appliedAt(10));
  await apply(12);
  assert.deepEqual(questions, ['2 25', '3 35', '1 10', '2 20']);
});

test('a forced snapshot waits for the end of a restore and happens once, and none starts after the stop', async () => {
  const { snapshotter, apply } = start();
  snapshotter.force();
  assert.deepEqual([await apply(1, true), await apply(2), await apply(3)], ['', stepsOfSnapshot(2), '']);
  snapshotter.force();
  await snapshotter.stop();
  assert.equal(await apply(4), '');
});

test('the log stays on disk if the state cannot be saved, and as far as the state needs it', async () => {
  const { setup, snapshotter, apply } = start();
  Object.assign(setup, { isDue: () => true, data: undefined });
  assert.deepEqual([await apply(3), snapshotter.index], ['state', 0]);
  Object.assign(setup, { data: emptyBytes, neededFrom: 2 });
  assert.equal(await apply(4), 'state,sync,file 4,record 4,release 2,remove 4');
});

test('a failed snapshot is fatal, unless the member stops', async () => {
  for (const isStopping of [false, true]) {
    const { snapshotter, take, startSnapshot } = start();
    const sync = await startSnapshot();
    if (isStopping) void snapshotter.stop();
    sync.reject(new Error('closed'));
    assert.equal(await take(), isStopping ? '' : 'fatal Error: closed');
  }
});

test('a snapshot from the leader is saved after the snapshot in progress, and before its entries', async () => {
  const { snapshotter, take, startSnapshot } = start();
  const sync = await startSnapshot();
  const metadata = { index: 30, term: 2, confState: configuration };
  void snapshotter.saveReceived({ data: emptyBytes, metadata }, double<Ready>({ entries: [] }));
  assert.equal(await take(), '');
  sync.resolve();
  assert.equal(await take(), 'file 3,record 3,release 3,remove 3,file 30,record 30,append,sync,release 30');
});

test('the log in memory is compacted after a number or a size of entries', async () => {
  for (const options of [{ compactEveryEntries: 3 }, { compactEveryBytes: 30 }]) {
    const { raftStorage, apply } = start(options);
    const firstIndexes: number[] = [];
    for (const index of [2, 3, 5, 6]) firstIndexes.push(await apply(index).then(() => raftStorage.firstIndex()));
    assert.deepEqual(firstIndexes, [1, 4, 4, 7]);
  }
});

test('entries are dropped on request only if raft knows them as applied', () => {
  const { setup, raftStorage, snapshotter } = start();
  setup.raftApplied = 5;
  const firstIndexes = [6, 3, 2, 4, 5].map((index) => {
    snapshotter.dropThrough(index, appliedAt(7), { configuration });
    return raftStorage.firstIndex();
  });
  assert.deepEqual([firstIndexes, raftStorage.snapshot().metadata.index], [[1, 4, 4, 5, 6], 7]);
});

test('old files are removed in each interval until the stop', async () => {
  const { clock, setup, snapshotter, take } = start();
  setup.neededFrom = 7;
  for (let i = 0; i < 2; i++) {
    clock.advance(999);
    assert.equal(await take(), '');
    clock.advance(1);
    assert.equal(await take(), 'keep 3 snapshots,keep 2 logs from 7');
  }
  await snapshotter.stop();
  assert.equal(clock.timerCount, 0);
});
