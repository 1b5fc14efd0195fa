import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double, ManualClock } from '@quorate/base/testing';
import type { MvccStore } from '@quorate/state-machine';
import type { AutopilotOptions } from '../contract.ts';
import { HistorySize } from './history-size.ts';
import { SpaceKeeper, type SpaceKeeperDeps } from './space-keeper.ts';

const voter = {
  cluster: { member: () => ({ isLearner: false }) },
  voterLimits: () => ({ quotaBytes: 0, indexBytes: 0 }),
};

test('the keeper decides once in an election timeout, but in each step near the quota and after a compaction', async () => {
  const clock = new ManualClock();
  let inUseBytes = 699;
  const store = {
    currentRevision: 5,
    compactRevision: 0,
    clientCompactions: 0,
    liveId: () => 0,
    superseded: { bytes: 0 },
    backend: { sizeInUse: () => inUseBytes },
  };
  const history = new HistorySize(clock, () => double<MvccStore>(store));
  history.settle(0, 0);
  const index = { inUseBytes: 0, historyBytes: 0, limitBytes: 100 };
  const deps = double<SpaceKeeperDeps>({
    clock,
    member: { ...voter, store: () => store, alarmedIds: () => [] },
    quota: { bytes: 1_000 },
    index,
  });
  const keeper = new SpaceKeeper(deps, { electionMs: 1_000 } as AutopilotOptions);
  await keeper.compact(history);
  clock.advance(999);
  assert.equal(keeper.mayCompact(history), false);
  clock.advance(1);
  assert.equal(keeper.mayCompact(history), true);

  await keeper.compact(history);
  inUseBytes = 700;
  assert.equal(keeper.mayCompact(history), true);
  inUseBytes = 699;
  assert.equal(keeper.mayCompact(history), false);
  store.compactRevision = 3;
  assert.equal(keeper.mayCompact(history), true);
});

test('a follower compacts for its own key index, also while a snapshot keeps the pages of the last compaction', async () => {
  const clock = new ManualClock();
  const store = {
    currentRevision: 801,
    descent: [],
    compactRevision: 0,
    clientCompactions: 0,
    liveId: () => 0,
    whenCompacted: async () => {},
    superseded: { bytes: 1 },
    backend: { sizeInUse: () => 0, openReads: () => 2 },
  };
  const history = new HistorySize(clock, () => double<MvccStore>(store));
  const revisions: number[] = [];
  const member = {
    ...voter,
    store: () => store,
    alarmedIds: () => [],
    raft: { isLeader: false },
    catchUp: async () => true,
    compact: async (revision: number) => void revisions.push(revision),
  };
  const index = { inUseBytes: 900, historyBytes: 800, limitBytes: 1_000 };
  const deps = double<SpaceKeeperDeps>({
    clock,
    member,
    index,
    quota: { bytes: 1_000 },
    log: { record() {} },
    isStopped: () => false,
  });
  const keeper = new SpaceKeeper(deps, { electionMs: 1_000 } as AutopilotOptions);
  for (const expected of [[], [801 - (980 - 100) / 4]]) {
    const step = keeper.compact(history);
    await new Promise(setImmediate);
    clock.advance(1_000);
    await step;
    assert.deepEqual(revisions, expected);
  }
});
