import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { ServingState } from '../contracts/serving-state.ts';
import type { MemberReplica } from '../replica/member-replica.ts';
import { OpenStreams } from '../services/member-context.ts';
import { recordingLogger } from '../services/testing/scripted-call.ts';
import { StallMonitor } from './stall-monitor.ts';

/** Watches a healthy member of three. With the default timeout, the monitor checks every 500 ms. */
function watch(role: 'leader' | 'follower', electionMs = 1000) {
  const clock = new ManualClock();
  const logger = recordingLogger();
  const serving = new ServingState(recordingLogger());
  serving.begin();
  const state = { applied: 10, clusterCommit: 10, isDiskFull: false, responds: true, canLead: true, probes: 0 };
  const backend: { commitSinceMs?: number; lastCommitMs?: number; isFull?: boolean } = {};
  const effects: string[] = [];
  const candidacy = {
    hasSlowDisk: false,
    mayLead: true,
    setObstacle(_: string, isPresent: boolean) {
      candidacy.mayLead = !isPresent;
    },
  };
  const replica = {
    leader: role === 'leader' ? 1n : 2n,
    isLeader: role === 'leader',
    committedIndex: 10,
    lastIndex: 10,
    syncSinceMs: undefined as number | undefined,
    confirmedIndex: { index: 0, atMs: 0 },
    configuration: { voters: [1n, 2n, 3n] },
    candidacy,
    fit: [3n],
    probeCommitIndex() {
      state.probes++;
      if (state.responds) replica.confirmedIndex = { index: state.clusterCommit, atMs: clock.nowMs() };
    },
    canLead: () => state.canLead,
    isFit: (id: bigint) => replica.fit.includes(id),
    successorsAmong: () => [2n, 3n],
    failUnstarted: (symbol: string) => effects.push(`writes: ${symbol}`),
  };
  const streams = new OpenStreams();
  streams.add((symbol) => effects.push(`streams: ${symbol}`), false);
  const moved = new Deferred();
  const monitor = new StallMonitor(
    {
      ...{ clock, logger, serving, streams },
      replica: double<MemberReplica>(replica),
      backend: () => double(backend),
      appliedIndex: () => state.applied,
      isDiskFull: () => state.isDiskFull,
      moveLeader: (to) => {
        effects.push(`move to ${to}`);
        return moved.promise;
      },
    },
    { heartbeatMs: 100, electionMs },
  );
  monitor.start();
  /** Returns the changes of the state, of the candidacy and of the disk's speed until this time. */
  let shown = 'serving';
  const changesUntil = (endMs: number) => {
    const changes: string[] = [];
    while (clock.nowMs() < endMs) {
      clock.advance(100);
      const parts = [
        serving.kind,
        serving.problem,
        !candidacy.mayLead && 'no candidate',
        candidacy.hasSlowDisk && 'slow',
      ];
      const now = parts.filter(Boolean).join(', ');
      if (now !== shown) changes.push(`${clock.nowMs()} ${now}`);
      shown = now;
    }
    return changes;
  };
  return { clock, logger, state, backend, replica, effects, moved, monitor, changesUntil };
}

const tooSlow = 'the disk is too slow to apply the committed entries';
const commitHangs = 'a commit of the database hangs';
const noMajority = 'a majority of the members does not store entries';

test('a healthy member asks nothing and logs nothing, and a stop ends the checks', () => {
  for (const role of ['leader', 'follower'] as const) {
    const { clock, logger, state, effects, monitor, changesUntil } = watch(role);
    assert.deepEqual([changesUntil(20_000), effects, logger.lines, state.probes], [[], [], [], 0]);
    monitor.stop();
    assert.equal(clock.timerCount, 0);
  }
});

test('a sync is slow after 1.5 seconds and hangs after five, or later with a long election timeout', () => {
  for (const [name, role, electionMs, slowMs, hangMs] of [
    ['a follower', 'follower', 1000, 2000, 5000],
    ['a leader', 'leader', 1000, 2000, 5000],
    ['a long election timeout', 'follower', 3000, 4000, 9000],
  ] as const) {
    const { logger, replica, effects, changesUntil } = watch(role, electionMs);
    replica.syncSinceMs = 0;
    assert.deepEqual(
      changesUntil(12_000),
      [`${slowMs} serving, slow`, `${hangMs} unhealthy, a sync of the log hangs, no candidate, slow`],
      name,
    );
    replica.syncSinceMs = undefined;
    assert.deepEqual(changesUntil(14_000), [`${12_000 + Math.max(500, electionMs / 3)} serving`], name);
    assert.deepEqual(logger.lines, ['warn: this member is unhealthy', 'info: this member serves normally again'], name);
    assert.deepEqual(effects, [], name);
  }
});

test('only a follower asks for the commit index, and only if its disk is slow', () => {
  const probes = (role: 'leader' | 'follower', syncMs: number, commitMs: number) => {
    const { clock, state, replica, backend } = watch(role);
    [replica.syncSinceMs, backend.commitSinceMs] = [500 - syncMs, 500 - commitMs];
    clock.advance(500);
    return state.probes;
  };
  assert.deepEqual([probes('follower', 100, 1500), probes('leader', 101, 1501)], [0, 0]);
  assert.deepEqual([probes('follower', 101, 0), probes('follower', 0, 1501)], [1, 1]);
});

test('a follower stalls three seconds after a commit that it cannot apply, and serves 1.5 seconds after its lag', () => {
  const { logger, state, backend, effects, changesUntil } = watch('follower');
  changesUntil(1000);
  [backend.commitSinceMs, state.clusterCommit] = [1000, 20];
  assert.deepEqual(changesUntil(7000), ['3000 serving, slow', `6000 stalled, ${tooSlow}, no candidate, slow`]);
  assert.deepEqual(effects, ['streams: MemberStalled', 'writes: MemberStalled']);
  delete backend.commitSinceMs;
  state.applied = 19;
  assert.deepEqual(changesUntil(20_000), [`7500 stalled, ${tooSlow}, no candidate`]);
  state.applied = 20;
  assert.deepEqual(changesUntil(30_000), ['21500 serving']);
  assert.deepEqual(logger.lines, [
    'error: this member is stalled, and sends its clients to other members',
    'info: this member serves normally again',
  ]);
  assert.equal(effects.length, 2);
});

test('a follower that lags with a fast disk, or catches up within three seconds, keeps serving', () => {
  const fast = watch('follower');
  fast.replica.confirmedIndex = { index: 20, atMs: 0 };
  assert.deepEqual(fast.changesUntil(10_000), []);
  const { state, replica, changesUntil } = watch('follower');
  [replica.syncSinceMs, state.clusterCommit] = [0, 20];
  changesUntil(3000);
  [replica.syncSinceMs, state.applied] = [undefined, 20];
  assert.deepEqual(changesUntil(10_000), ['3500 serving']);
});

test('a member whose database is blocked refuses calls only while another member can serve them', () => {
  const changesOf = (change: (state: ReturnType<typeof watch>['state']) => void, atMs: number) => {
    const { state, backend, changesUntil } = watch('follower');
    Object.assign(backend, { commitSinceMs: 0, isFull: true });
    const before = changesUntil(atMs);
    change(state);
    return [...before, ...changesUntil(12_000)]
      .slice(1)
      .map((one) => one.replace(`, ${commitHangs}, no candidate, slow`, ''));
  };
  assert.deepEqual(
    changesOf(() => {}, 0),
    ['3000 stalled'],
  );
  assert.deepEqual(
    changesOf((state) => Object.assign(state, { canLead: false }), 0),
    ['3000 unhealthy'],
  );
  assert.deepEqual(
    changesOf((state) => Object.assign(state, { responds: false }), 4000),
    ['3000 stalled', '9000 unhealthy'],
  );
});

test('a member stays stalled for 1.5 seconds after its database was last blocked', () => {
  const { backend, changesUntil } = watch('follower');
  Object.assign(backend, { commitSinceMs: 0, isFull: true });
  changesUntil(4000);
  Object.assign(backend, { commitSinceMs: undefined, isFull: false, lastCommitMs: 1501 });
  assert.deepEqual(changesUntil(8000), [`4500 stalled, ${tooSlow}, no candidate, slow`, '5500 serving, slow']);
  backend.lastCommitMs = 1500;
  assert.deepEqual(changesUntil(9000), ['8500 serving']);
});

test('a leader whose database is blocked or hangs hands over to a member with a fast disk, one transfer at a time', async () => {
  for (const [isFull, atMs] of [
    [true, 3000],
    [false, 5000],
  ] as const) {
    const { clock, logger, backend, replica, effects, moved, changesUntil } = watch('leader');
    Object.assign(backend, { commitSinceMs: 0, isFull });
    changesUntil(atMs - 100);
    assert.deepEqual(effects, []);
    assert.deepEqual(changesUntil(atMs), isFull ? [`3000 unhealthy, ${commitHangs}, no candidate, slow`] : []);
    assert.deepEqual(effects, ['move to 3']);
    assert.equal(logger.lines.at(-1), 'warn: the database is stalled, so this leader transfers the leadership');
    clock.advance(2000);
    moved.resolve();
    await clock.settleAsync();
    replica.fit = [];
    clock.advance(2000);
    assert.deepEqual(effects, ['move to 3']);
    replica.fit = [2n];
    clock.advance(500);
    assert.deepEqual(effects, ['move to 3', 'move to 2']);
  }
});

test('a member with a full disk leaves the leadership to any other voter, but campaigns if it is the only one', () => {
  for (const [name, role, voters, candidacy, moves] of [
    ['a leader of three voters', 'leader', [1n, 2n, 3n], ', no candidate', ['move to 2']],
    ['a follower of two voters', 'follower', [1n, 2n], ', no candidate', []],
    ['the only voter', 'follower', [1n], '', []],
  ] as const) {
    const { state, replica, effects, changesUntil } = watch(role);
    [state.isDiskFull, replica.configuration.voters] = [true, [...voters]];
    assert.deepEqual([changesUntil(2000), effects], [[`500 unhealthy, the disk is full${candidacy}`], moves], name);
  }
});

test('a member blames the majority five seconds after the last commit, and only a leader gives way then', () => {
  for (const [role, candidacy, probes] of [
    ['leader', ', no candidate', 0],
    ['follower', '', 1],
  ] as const) {
    const { state, replica, changesUntil } = watch(role);
    changesUntil(10_000);
    replica.lastIndex = 12;
    changesUntil(12_000);
    assert.equal(state.probes, 0);
    changesUntil(12_500);
    assert.equal(state.probes, probes);
    assert.deepEqual(changesUntil(16_000), [`15500 unhealthy, ${noMajority}${candidacy}`]);
    replica.committedIndex = 11;
    assert.deepEqual(changesUntil(22_000), ['16500 serving', `21500 unhealthy, ${noMajority}${candidacy}`]);
    replica.leader = 0n;
    assert.deepEqual(changesUntil(40_000), ['22500 serving']);
  }
});
