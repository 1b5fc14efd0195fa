// Runs the steps of the space keeper on a store whose sizes the test sets.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ErrorSymbol } from '@quorate/api';
import { double, ManualClock } from '@quorate/base/testing';
import type { MvccStore } from '@quorate/state-machine';
import type { VoterLimits } from '../contract.ts';
import { HistorySize } from './history-size.ts';
import { SpaceKeeper, type SpaceKeeperDeps } from './space-keeper.ts';

const hourMs = 3_600_000;

/** The quota has 1,000 bytes. An early compaction is at revision 40. */
function setUp(isLeader = true) {
  const clock = new ManualClock();
  clock.skip(1);
  const events: string[] = [];
  const state = {
    ...{ inUseBytes: 100, fileBytes: 100, shrunkBytes: 100, openReads: 1, isStopped: false, isCorrupt: false },
    compactError: undefined as ErrorSymbol | undefined,
    catchUp: async () => true,
    onCommit: () => {},
    isLearner: false,
    voterLimits: { quotaBytes: 1_000, indexBytes: 100 } as VoterLimits | undefined,
  };
  const backend = {
    size: () => state.fileBytes,
    sizeInUse: () => state.inUseBytes,
    openReads: () => state.openReads,
    commit: async () => {
      events.push('commit');
      state.onCommit();
    },
    shrink: async () => {
      events.push('shrink');
      return { bytesBefore: state.fileBytes, bytesAfter: state.shrunkBytes };
    },
  };
  const superseded = { bytes: 500, totalBytes: 500, compactedBytes: 0, revisionLeaving: () => 40 };
  const store = {
    ...{ currentRevision: 50, compactRevision: 0, descent: [], clientCompactions: 0, superseded, backend },
    liveId: () => 0,
    whenCompacted: async () => {},
  };
  let current = store;
  const history = new HistorySize(clock, () => double<MvccStore>(current));
  history.settle(0, 0);
  history.finish(double<MvccStore>(store), 0);
  const member = {
    store: () => current,
    cluster: { member: () => ({ isLearner: state.isLearner }) },
    voterLimits: () => state.voterLimits,
    raft: { isLeader },
    alarmedIds: (name: string) => (state.isCorrupt && name === 'CORRUPT' ? [2n] : []),
    catchUp: () => state.catchUp(),
    compact: async (revision: number) => {
      events.push(`at ${revision}`);
      return state.compactError;
    },
  };
  const reasons: string[] = [];
  const record = (action: string, reason: string) => {
    events.push(`log ${action}`);
    reasons.push(reason);
  };
  const index = { inUseBytes: 0, historyBytes: 0, limitBytes: 100 };
  const log = { record, warn: () => events.push('warning') };
  const deps = double<SpaceKeeperDeps>({
    clock,
    member,
    log,
    index,
    quota: { bytes: 1_000 },
    shrinkSlackBytes: 10,
    isStopped: () => state.isStopped,
  });
  const keeper = new SpaceKeeper(deps, { electionMs: 1_000 });
  /** Lets the time pass, runs one step, and returns what it has done. */
  const step = async (name: 'compact' | 'shrink', skippedMs = 0) => {
    clock.skip(skippedMs);
    const running = keeper[name](history);
    await clock.settleAsync();
    if (clock.timerCount > 0) await clock.advanceAsync(clock.nextTimerMs());
    await running;
    return events.splice(0).join(', ');
  };
  const replaceStore = () => {
    current = { ...store };
  };
  return { clock, state, store, index, history, keeper, reasons, step, replaceStore };
}

test('only the leader compacts history that is an hour old, at most every five minutes', async () => {
  for (const isLeader of [true, false]) {
    const { store, step } = setUp(isLeader);
    assert.equal(await step('compact'), '');
    store.currentRevision = 60;
    const steps = [];
    for (const skippedMs of [hourMs - 1, 1, 299_999, 1]) steps.push(await step('compact', skippedMs));
    assert.deepEqual(steps, isLeader ? ['', 'log compact, at 50', '', 'log compact, at 50'] : ['', '', '', '']);
  }
});

test('near the quota the leader compacts at once, but not during the alarm CORRUPT, and warns of a real failure', async () => {
  const { state, store, reasons, step } = setUp();
  state.inUseBytes = 990;
  for (state.compactError of [undefined, 'ErrGRPCCompacted'] as const)
    assert.equal(await step('compact'), 'log compact-early, at 40');
  store.clientCompactions = 1;
  state.compactError = 'ErrGRPCTimeout';
  assert.equal(await step('compact'), 'log compact-early, at 40, warning');
  assert.deepEqual(
    reasons.map((reason) => /compaction of a client/.test(reason)),
    [false, false, true],
  );
  state.isCorrupt = true;
  assert.equal(await step('compact'), '');
});

test('a follower compacts after an election timeout, and only if the compaction is still due when it has caught up', async () => {
  for (const outcome of ['due', 'no majority', 'compacted', 'stopped']) {
    const { state, store, history, keeper, step } = setUp(false);
    state.inUseBytes = 900;
    state.catchUp = async () => {
      if (outcome === 'compacted') store.compactRevision = 30;
      state.isStopped = outcome === 'stopped';
      return outcome !== 'no majority';
    };
    assert.deepEqual([await step('compact'), await step('compact', 999)], ['', '']);
    assert.equal(await step('compact', 1), outcome === 'due' ? 'log compact-early, at 40' : '', outcome);
    state.inUseBytes = 100;
    assert.equal(keeper.mayCompact(history), true);
  }
});

test('a key index at 70% of its memory needs a decision in each step', async () => {
  const { index, history, keeper, step } = setUp();
  await step('compact');
  index.inUseBytes = 69;
  assert.equal(keeper.mayCompact(history), false);
  index.inUseBytes = 70;
  assert.equal(keeper.mayCompact(history), true);
});

test('a compaction counts once its pages are free, which an open snapshot delays', async () => {
  const { state, store, history, step } = setUp();
  history.sample();
  Object.assign(state, { inUseBytes: 900, openReads: 2 });
  store.compactRevision = 20;
  store.superseded.compactedBytes = 200;
  const progress = () => [history.isCompacting, history.settledRevision, history.bytes(), history.liveBytes(900)];
  assert.deepEqual(progress(), [true, 0, 500, -100]);
  assert.deepEqual([await step('compact'), progress()], ['', [false, 0, 500, -100]]);
  state.openReads = 1;
  assert.deepEqual([await step('compact'), progress()], ['commit', [false, 20, 300, 300]]);
  assert.equal(await step('compact'), 'log compact-early, at 40');
});

test('a database that stays full is merged whenever compactions have freed 2% of the quota', async () => {
  const { state, store, step } = setUp();
  const after = (compactedBytes: number, inUseBytes: number) => {
    store.compactRevision++;
    store.superseded.compactedBytes = compactedBytes;
    state.inUseBytes = inUseBytes;
    return step('compact');
  };
  const steps = [
    await after(19, 980),
    await after(20, 979),
    await after(20, 980),
    await after(39, 980),
    await after(40, 980),
  ];
  assert.deepEqual(steps, ['commit', 'commit', 'commit, shrink', 'commit', 'commit, shrink']);
});

test('a step does not use the database after a stop or a snapshot', async () => {
  for (const reason of ['stop', 'snapshot']) {
    for (const moment of ['compaction', 'commit']) {
      const { state, store, history, step, replaceStore } = setUp();
      const interrupt = () => {
        if (reason === 'stop') state.isStopped = true;
        else replaceStore();
      };
      Object.assign(state, { inUseBytes: 990, onCommit: interrupt });
      store.compactRevision = 20;
      store.superseded.compactedBytes = 200;
      if (moment === 'compaction') store.whenCompacted = async () => interrupt();
      assert.equal(await step('compact'), moment === 'commit' ? 'commit' : '');
      assert.deepEqual(
        [history.settledRevision, history.isCompacting, history.bytes()],
        reason === 'stop' ? [0, false, 500] : [-1, true, 500],
      );
      if (moment === 'compaction') assert.equal(await step('shrink'), '');
    }
  }
});

test('a file shrinks when it is too large, and at most once a minute after compactions', async () => {
  const { state, store, reasons, step } = setUp();
  assert.deepEqual([await step('shrink'), await step('shrink', 60_000)], ['shrink', '']);
  store.compactRevision = 10;
  assert.equal(await step('shrink'), 'shrink');
  store.compactRevision = 20;
  assert.deepEqual([await step('shrink', 59_999), await step('shrink', 1)], ['', 'shrink']);
  Object.assign(state, { fileBytes: 160, shrunkBytes: 120 });
  assert.equal(await step('shrink'), '');
  state.fileBytes = 161;
  assert.deepEqual([await step('shrink'), reasons], ['shrink, log shrink', ['only 100 B of 161 B were needed']]);
});

test('the samples keep the first time of each revision, the present, and one sample from before the last hour', () => {
  const { clock, store, history } = setUp();
  const sample = (skippedMs: number, revision: number) => {
    clock.skip(skippedMs);
    store.currentRevision = revision;
    history.sample();
    return history.samples.map(({ timeMs, revision: each }) => `${each}@${timeMs}`).join(' ');
  };
  for (const revision of [5, 5, 5, 6]) sample(1, revision);
  assert.equal(sample(1, 7), '5@2 6@5 7@6');
  assert.equal(sample(hourMs - 2, 7), `5@2 6@5 7@6 7@${hourMs + 4}`);
  assert.equal(sample(1, 7), `6@5 7@6 7@${hourMs + 5}`);
});

for (const [name, changes] of Object.entries({
  'a voter with smaller limits than the others': { voterLimits: { quotaBytes: 5_000, indexBytes: 500 } },
  'a voter that does not know the limits of the others': { voterLimits: undefined },
  'a learner': { isLearner: true },
}))
  test(`${name} does not compact for its own quota or memory`, async () => {
    const { state, index, step } = setUp();
    Object.assign(state, { inUseBytes: 990, ...changes });
    Object.assign(index, { inUseBytes: 99, historyBytes: 90 });
    assert.equal(await step('compact'), '');
  });
