import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type LogFields, noMetrics, silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { ActionLog } from '../actions.ts';
import type { Verdict } from '../members/judge-hashes.ts';
import type { SpaceKeeperDeps } from '../space/space-keeper.ts';
import { CorruptAlarms, type CorruptAlarmsDeps } from './corrupt-alarms.ts';
import { NoSpaceAlarms } from './no-space-alarms.ts';

const options = { electionMs: 1_000, peerAccess: 'members' } as const;
const removedId = 8n;
const unknownId = 9n;

/** Runs member 1 of the members 1 to 3, with alarms of one kind. */
function setUp(name: 'NOSPACE' | 'CORRUPT', ids: readonly bigint[], isLeader = true) {
  const clock = new ManualClock();
  const state = {
    ids,
    inUseBytes: 0,
    liveBytes: 0,
    voterQuotaBytes: 100,
    isWorking: true,
    version: '3.6.0',
    verdict: 'agrees' as Verdict,
    comparisons: 0,
    warning: '',
  };
  const warn = (_text: string, fields?: LogFields) => {
    state.warning = String(fields?.reason);
  };
  const deps = double<SpaceKeeperDeps & CorruptAlarmsDeps>({
    clock,
    logger: silentLogger,
    quota: { bytes: 100 },
    history: { bytes: () => 1, liveBytes: () => state.liveBytes },
    isStopped: () => false,
    log: new ActionLog({ clock, metrics: noMetrics, logger: { ...silentLogger, info() {}, warn } }),
    compare: async () => {
      state.comparisons += 1;
      return state.verdict;
    },
    member: {
      memberId: 1n,
      voterLimits: () => ({ quotaBytes: state.voterQuotaBytes }),
      raft: { isLeader },
      cluster: {
        members: [1n, 2n, 3n].map((id) => ({ id })),
        member: (id: bigint) => (id >= 1n && id <= 3n ? {} : undefined),
        isRemoved: (id: bigint) => id === removedId,
        get version() {
          return state.version;
        },
      },
      store: () => ({ backend: { sizeInUse: () => state.inUseBytes } }),
      isWorking: () => state.isWorking,
      alarmedIds: (wanted: string) => (wanted === name ? state.ids : []),
      disarm: async (wanted: string, id: bigint) => {
        if (wanted === name) state.ids = state.ids.filter((each) => each !== id);
      },
    },
  });
  const alarms = name === 'NOSPACE' ? new NoSpaceAlarms(deps, options) : new CorruptAlarms(deps, options);
  /** Runs one step in each election timeout, and returns the remaining alarms. */
  const run = async (elections: number) => {
    for (let i = 0; i < elections; i++) {
      await alarms.handle();
      await clock.advanceAsync(options.electionMs);
    }
    return state.ids;
  };
  return { state, run };
}

test('a member with space ends its own NOSPACE alarm and those of ids that are no members', async () => {
  const { state, run } = setUp('NOSPACE', [0n, 1n, 2n, unknownId], false);
  state.inUseBytes = 98;
  assert.equal((await run(9)).length, 4);
  state.inUseBytes = 97;
  state.isWorking = false;
  assert.deepEqual(await run(9), [2n]);
});

test('the leader ends the NOSPACE alarm of a member that has not worked for five election timeouts without a break', async () => {
  const { state, run } = setUp('NOSPACE', [2n]);
  assert.deepEqual(await run(9), [2n]);
  assert.match(state.warning, /that member runs/);
  for (const isWorking of [false, true, false]) {
    state.isWorking = isWorking;
    assert.deepEqual(await run(5), [2n]);
  }
  assert.deepEqual(await run(1), []);
});

test('a leader without space leaves the NOSPACE alarm of a member that is down', async () => {
  const { state, run } = setUp('NOSPACE', [2n]);
  Object.assign(state, { inUseBytes: 100, isWorking: false });
  assert.deepEqual(await run(20), [2n]);
});

test('the CORRUPT alarm of a removed member ends only after a comparison in which a majority agrees', async () => {
  const { state, run } = setUp('CORRUPT', [removedId]);
  for (const verdict of ['unknown', 'disputed'] as const) {
    state.verdict = verdict;
    assert.deepEqual(await run(10), [removedId]);
  }
  assert.equal(state.comparisons, 2);
  assert.match(state.warning, /no majority/);
  state.verdict = 'agrees';
  assert.deepEqual(await run(1), []);
});

test('a follower ends the CORRUPT alarm of a removed member if the leader does not', async () => {
  const { run } = setUp('CORRUPT', [removedId], false);
  assert.deepEqual(await run(10), [removedId]);
  assert.deepEqual(await run(1), []);
});

test('a CORRUPT alarm stays, with a reason, where equal hashes prove nothing', async () => {
  const cases = [
    ['an alarm without a member id', 0n, '3.6.0', /which member/],
    ['a member that is still in the cluster', 2n, '3.6.0', /not been replaced/],
    ['an unknown member', unknownId, '3.6.0', /before a restore/],
    ['a removed member in a cluster of version 3.5', removedId, '3.5.0', /cluster version/],
  ] as const;
  for (const [name, id, version, reason] of cases) {
    const { state, run } = setUp('CORRUPT', [id]);
    state.version = version;
    assert.deepEqual([await run(20), state.comparisons], [[id], 0], name);
    assert.match(state.warning, reason, name);
  }
});

test('a member with a smaller quota ends its NOSPACE alarm when the live data fits, because it does not compact', async () => {
  const { state, run } = setUp('NOSPACE', [1n]);
  Object.assign(state, { voterQuotaBytes: 1_000, inUseBytes: 500, liveBytes: 98 });
  assert.deepEqual(await run(1), [1n]);
  state.liveBytes = 97;
  assert.deepEqual(await run(1), []);
});
