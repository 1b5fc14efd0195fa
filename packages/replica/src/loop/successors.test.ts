import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import { ProgressState, type RawNode } from '@quorate/raft';
import { Fitness } from './candidacy.ts';
import { Priorities } from './priorities.ts';
import { ReluctantLeader } from './reluctant-leader.ts';
import { StalledDisk } from './stalled-disk.ts';
import { Successors } from './successors.ts';

interface Follower {
  fitness: number;
  state: ProgressState;
  priority: number;
  match: number;
  sinceMs: number | undefined;
}

/** Member 1 leads. The followers have the ids from 2 on. */
function setUp(...changes: Partial<Follower>[]) {
  const usual: Follower = { fitness: Fitness.fit, state: ProgressState.Replicate, priority: 1, match: 5, sinceMs: 9 };
  const progress = new Map([{}, ...changes].map((change, i) => [BigInt(i + 1), { ...usual, ...change }]));
  const of = (id: bigint) => progress.get(id) as Follower;
  const raft = { lastIndex: 5, leadTransferee: 0n };
  const node = double<RawNode>({
    status: () => ({ id: 1n, progress }),
    basicStatus: () => raft,
    lastIndex: () => raft.lastIndex,
  });
  const voters = { fitnessOf: (id: bigint) => of(id).fitness, workingSince: (id: bigint) => of(id).sinceMs };
  const priorities = new Priorities(1n);
  for (const [id, { priority }] of progress) priorities.learn(id, priority);
  const chooser = new Successors({ node, voters, priorities });
  return { node, raft, of, voters, priorities, successors: () => chooser.among([...progress.keys()]) };
}

test('successors are ordered by disk, replication, priority, log and the age of their connection', () => {
  const { successors } = setUp(
    { fitness: Fitness.unfit },
    { state: ProgressState.Snapshot },
    { sinceMs: undefined },
    { fitness: Fitness.slowDisk, priority: 9 },
    { state: ProgressState.Probe, priority: 8 },
    {},
    { sinceMs: 8 },
    { match: 6 },
    { priority: 2, match: 1 },
  );
  assert.deepEqual(successors(), [10n, 9n, 8n, 7n, 6n, 5n]);
});

test('a leader gives way only to a fit voter with a higher priority that has the entries of the previous tick', () => {
  for (const [name, follower, transferee, expected] of [
    ['a higher priority', { priority: 2 }, 0n, 3n],
    ['a transfer in progress', { priority: 2 }, 2n, undefined],
    ['a follower that lags', { priority: 2, match: 4 }, 0n, undefined],
    ['a follower with a slow disk', { priority: 2, fitness: Fitness.slowDisk }, 0n, undefined],
    ['the same priority', {}, 0n, undefined],
  ] as const) {
    const setup = setUp({}, follower);
    const leader = new ReluctantLeader(setup, { electionMs: 100, followsPriorities: true });
    assert.equal(leader.tick(0, true), undefined, name);
    Object.assign(setup.raft, { lastIndex: 6, leadTransferee: transferee });
    assert.equal(leader.tick(10, true), expected, name);
  }
});

test('the pause between such transfers doubles, and is short again after a calm time', () => {
  const leader = new ReluctantLeader(setUp({ priority: 2 }), { electionMs: 1, followsPriorities: true });
  const timesMs = [-1, 0, 4, 5, 14, 15, 335, 374, 375, 756, 760, 761];
  assert.deepEqual(
    timesMs.filter((ms) => leader.tick(ms, true) !== undefined),
    [0, 5, 15, 335, 375, 756, 761],
  );
});

test('a leader hands over when its sync takes an election timeout more than two syncs of a follower', () => {
  for (const event of ['nothing', 'stored', 'idle', 'no follower']) {
    const { node, raft, of, successors } = setUp({}, {});
    const disk = new StalledDisk(node, 100);
    const tick = (nowMs: number, isSyncing = true) => disk.tick(nowMs, isSyncing, successors);
    tick(990);
    tick(1_000);
    raft.lastIndex = 6;
    tick(1_010);
    if (event !== 'no follower') of(3n).match = 6;
    tick(1_020);
    if (event === 'stored') of(1n).match = 6;
    tick(1_030, event !== 'idle');
    const handover = event === 'nothing' ? { to: 3n, untilMs: 1_200 } : undefined;
    assert.deepEqual([tick(1_139), tick(1_140), tick(1_150)], [undefined, handover, undefined], event);
  }
});

test('a member with a higher priority campaigns first, and then the one with the lower id', () => {
  const { priorities } = setUp({}, { priority: 2 });
  const pairs = [
    [1n, 2n],
    [2n, 1n],
    [1n, 1n],
    [3n, 1n],
    [1n, 3n],
  ] as const;
  assert.deepEqual(
    pairs.map(([one, other]) => priorities.precedes(one, other)),
    [true, false, false, true, false],
  );
  assert.deepEqual([priorities.hasHigher(), priorities.wantsToLead(2n)], [true, false]);
  priorities.learn(3n, undefined);
  assert.deepEqual([priorities.hasHigher(), priorities.of(3n)], [false, 1]);
});
