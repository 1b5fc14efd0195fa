import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, noMetrics, SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { double } from '@quorate/base/testing';
import { type ConfState, createConfState, createEntry, EntryType, type Progress, type RawNode } from '@quorate/raft';
import { PackedStorage, Snapshotter } from '@quorate/replica/core';
import { Cluster } from '@quorate/state-machine';
import { openBackend, SnapshotStore, Wal } from '@quorate/storage';
import { DatabaseSnapshots, type DatabaseSnapshotsDeps, type DatabaseSnapshotsOptions } from './database-snapshots.ts';

const mebibyte = 1024 * 1024;
const memory = { logBytes: Number.POSITIVE_INFINITY, snapshotEveryBytes: 256 * mebibyte };
const spilled = { bytes: 0, firstIndex: () => 1, spillThrough() {}, clear() {} };
const options = { memory, snapshotCount: 10_000, snapshotCatchUpEntries: 5_000, walsMax: 5, snapshotsMax: 5 };
const single = createConfState({ voters: [1n] });
const three = createConfState({ voters: [1n, 2n, 3n] });

async function makeSnapshotter(entries: number, raftApplied = entries, limits: Partial<DatabaseSnapshotsOptions> = {}) {
  const disk = new MemoryDisk();
  const clock = new NodeClock();
  const deps = { disk, clock, logger: silentLogger, metrics: noMetrics, random: new SeededRandom(1) };
  const onFatal = (error: unknown) => assert.fail(String(error));
  await disk.makeDirectory('/snap');
  const backend = await openBackend(deps, '/db', { onFatal });
  const wal = await Wal.create(
    deps,
    { directory: '/wal', segmentBytes: mebibyte, preallocation: 'sparse' },
    new Uint8Array(0),
  );
  const raftStorage = new PackedStorage();
  const all = Array.from({ length: entries }, (_, i) => createEntry(1, i + 1, EntryType.Normal, new Uint8Array(1)));
  raftStorage.append(all);
  const snapshots = new SnapshotStore(deps, '/snap');
  const cluster = new Cluster({ backend });
  const followers = new Map<bigint, { match: number; isConnected: boolean }>();
  const node: Pick<RawNode, 'withProgress'> = {
    withProgress: (visit) => {
      for (const [id, { match }] of followers) visit(id, { match } as Parameters<typeof visit>[1]);
    },
  };
  const policy = new DatabaseSnapshots(
    {
      ...deps,
      spilled,
      node,
      isConnected: (id) => followers.get(id)?.isConnected === true,
      state: { backend, cluster },
    },
    { ...options, ...limits },
  );
  const snapshotter = new Snapshotter(
    { ...deps, policy, wal, snapshots, raftStorage, onFatal, raftApplied: () => raftApplied },
    options,
    0,
  );
  const stop = async () => {
    await snapshotter.stop();
    await wal.close();
    await backend.close();
  };
  return { snapshotter, raftStorage, snapshots, backend, followers, stop };
}

/** Reports that entries of term 1 were applied. */
function apply(snapshotter: Snapshotter, appliedIndex: number, configuration: ConfState, appliedBytes: number): void {
  snapshotter.entriesApplied({ appliedIndex, appliedTerm: 1, appliedBytes }, { configuration, isRestoring: false });
}

test('entries that raft does not know to be applied stay in the log', async () => {
  const { snapshotter, raftStorage, stop } = await makeSnapshotter(8_000, 1_500);
  apply(snapshotter, 8_000, three, 8_000);
  assert.equal(raftStorage.firstIndex(), 1_501);
  await stop();
});

test('the log in memory is compacted by entries and by bytes, and a single member keeps few entries', async () => {
  const { snapshotter, raftStorage, stop } = await makeSnapshotter(8_000);
  apply(snapshotter, 500, single, mebibyte);
  assert.equal(raftStorage.firstIndex(), 1);
  apply(snapshotter, 600, single, 65 * mebibyte);
  assert.equal(raftStorage.firstIndex(), 501);
  apply(snapshotter, 1_600, single, 66 * mebibyte);
  assert.equal(raftStorage.firstIndex(), 1_501);
  apply(snapshotter, 6_000, createConfState({ voters: [1n, 2n] }), 67 * mebibyte);
  assert.equal(raftStorage.firstIndex(), 1_501);
  apply(snapshotter, 7_000, createConfState({ voters: [1n], learners: [2n] }), 68 * mebibyte);
  assert.equal(raftStorage.firstIndex(), 2_001);
  await stop();
});

test('a leader keeps the entries for a follower that is connected, up to a size', async () => {
  const { snapshotter, raftStorage, followers, stop } = await makeSnapshotter(20_000);
  followers.set(2n, { match: 100, isConnected: false }).set(3n, { match: 2_000, isConnected: true });
  apply(snapshotter, 10_000, three, 10 * mebibyte);
  assert.equal(raftStorage.firstIndex(), 2_001);
  apply(snapshotter, 15_000, three, 250 * mebibyte);
  assert.equal(raftStorage.firstIndex(), 2_001);
  apply(snapshotter, 20_000, three, 300 * mebibyte);
  assert.equal(raftStorage.firstIndex(), 15_001);
  await stop();
});

test('few long entries stay if all members have them, and all of them while a member lags or is missing', async () => {
  for (const [name, match, isConnected, firstIndex] of [
    ['all members have all entries', 300, true, 201],
    ['a member lags', 50, true, 51],
    ['a member is disconnected', 300, false, 1],
  ] as const) {
    const { snapshotter, raftStorage, followers, stop } = await makeSnapshotter(300);
    followers.set(2n, { match: 300, isConnected: true }).set(3n, { match, isConnected });
    for (const index of [100, 200, 300]) apply(snapshotter, index, three, index * mebibyte * 0.7);
    assert.equal(raftStorage.firstIndex(), firstIndex, name);
    await stop();
  }
});

test('each snapshot on disk compacts the log in memory to the entries that followers may need', async () => {
  const limits = { snapshotCount: 10, snapshotCatchUpEntries: 5 };
  const { snapshotter, raftStorage, stop } = await makeSnapshotter(30, 30, limits);
  apply(snapshotter, 10, three, 10);
  assert.equal(raftStorage.firstIndex(), 1);
  apply(snapshotter, 11, three, 11);
  assert.equal(raftStorage.firstIndex(), 7);
  await stop();
});

test('a few large entries cause a snapshot, and the next one follows only after the same number of bytes', async () => {
  const { snapshotter, snapshots, stop } = await makeSnapshotter(400);
  apply(snapshotter, 100, single, 255 * mebibyte);
  apply(snapshotter, 200, single, 256 * mebibyte);
  apply(snapshotter, 300, single, 257 * mebibyte);
  await stop();
  assert.deepEqual(await snapshots.names(), ['0000000000000001-00000000000000c8.snap']);
});

test('force() causes one snapshot, after the next batch of entries', async () => {
  const { snapshotter, snapshots, stop } = await makeSnapshotter(10);
  snapshotter.force();
  apply(snapshotter, 3, single, 0);
  apply(snapshotter, 4, single, 0);
  await stop();
  assert.deepEqual(await snapshots.names(), ['0000000000000001-0000000000000003.snap']);
  assert.equal(snapshotter.index, 3);
});

test('no snapshot is made while a restart replays entries that the database already has', async () => {
  const { snapshotter, snapshots, backend, stop } = await makeSnapshotter(10);
  backend.setConsistentIndex(5, 1);
  snapshotter.force();
  apply(snapshotter, 4, single, 0);
  assert.deepEqual(await snapshots.names(), []);
  apply(snapshotter, 5, single, 0);
  await stop();
  assert.deepEqual(await snapshots.names(), ['0000000000000001-0000000000000005.snap']);
});

test('the receiver of a snapshot finds the entries after it as long as it gains on the log', () => {
  let [nowMs, match] = [0, 0];
  const node = { withProgress: (visit: (id: bigint, progress: Progress) => void) => visit(2n, { match } as Progress) };
  const deps = { clock: { nowMs: () => nowMs }, logger: silentLogger, node } as DatabaseSnapshotsDeps;
  const policy = new DatabaseSnapshots({ ...deps, spilled, isConnected: () => false }, options);
  const two = createConfState({ voters: [1n, 2n] });
  const keptAt = (seconds: number, matched: number) => {
    [nowMs, match] = [1000 * seconds, matched];
    return policy.keepAfter({ appliedIndex: 10_000 + 1000 * seconds, appliedTerm: 1, appliedBytes: 0 }, two);
  };
  const release = policy.retainEntries(2n);
  assert.equal(keptAt(100, 0), 0);
  release(10_000);
  assert.equal(keptAt(140, 10_000), 10_000);
  assert.equal(keptAt(200, 20_000), 20_000);
  assert.equal(keptAt(300, 150_000), 150_000);
  assert.equal(keptAt(400, 240_000), 405_000, 'it has fallen further behind');

  policy.retainEntries(2n)(410_000);
  assert.equal(keptAt(440, 240_000), 445_000, 'the transfer has failed');
});

test('with the autopilot, the log in memory does not grow much beyond the size of a snapshot', async () => {
  const autopilot = { joinUrls: [], joinTokenFile: '', compacts: true, onlyJoins: false };
  const firstIndexes = [];
  for (const limits of [{}, { autopilot }]) {
    const { snapshotter, raftStorage, stop } = await makeSnapshotter(300, 300, limits);
    for (const step of [1, 2, 3]) apply(snapshotter, 100 * step, three, 64 * step * mebibyte);
    firstIndexes.push(raftStorage.firstIndex());
    await stop();
  }
  assert.deepEqual(firstIndexes, [1, 201]);
});

test('entries above the size for the log go to the file only while a follower needs them', () => {
  let match = 0;
  const node = { withProgress: (visit: (id: bigint, progress: Progress) => void) => visit(2n, { match } as Progress) };
  const calls: (number | 'clear')[] = [];
  const file = { ...spilled, spillThrough: (index: number) => calls.push(index), clear: () => calls.push('clear') };
  const state = { backend: { size: () => 0 } };
  const deps = double<DatabaseSnapshotsDeps>({
    clock: { nowMs: () => 0 },
    logger: silentLogger,
    node,
    state,
    spilled: file,
    isConnected: () => false,
  });
  const limited = { ...options, memory: { ...memory, logBytes: 1000 } };
  const policy = new DatabaseSnapshots(deps, limited);
  const keptAt = (appliedIndex: number, matched: number) => {
    match = matched;
    return policy.keepAfter({ appliedIndex, appliedTerm: 1, appliedBytes: appliedIndex }, three);
  };
  const kept = [keptAt(6000, 6000), keptAt(7000, 7000), keptAt(8000, 6500), keptAt(9000, 10)];
  policy.retainEntries(2n);
  kept.push(keptAt(10_000, 0));
  assert.deepEqual(kept, [6000, 6000, 7000, 8000, 9000]);
  assert.deepEqual(calls, ['clear', 'clear', 7000, 'clear', 9000]);
});
