import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred } from '@quorate/base';
import { double } from '@quorate/base/testing';
import type { ReplicaOptions } from '../api.ts';
import { ClusterState } from '../state/cluster-state.ts';
import { Membership } from '../state/membership.ts';
import { descriptionOf, makeContext, memberOf } from '../testing/make-context.ts';
import type { Description } from './description.ts';
import { checkDivergedMark } from './diverged-mark.ts';
import { StateComparison } from './state-comparison.ts';
import { type ClusterTaskDeps, VersionUpgrade } from './version-upgrade.ts';

function setUp(options: Partial<ReplicaOptions> = {}, members = [1, 2, 3].map((id) => memberOf(id))) {
  const setup = makeContext(options);
  const proposed: number[][] = [];
  const loop = { isLeader: true, proposeAsLeader: (kind: number, data: Uint8Array) => proposed.push([kind, ...data]) };
  const cluster = Object.assign(new ClusterState(), { membership: new Membership(members), instance: 'ours' });
  const state = { cluster, appliedIndex: 9, lastSnapshot: { bytes: 0 } };
  const { version } = setup.context.settings;
  const describe = (): Description => descriptionOf(1, { version, digest: comparison.digest });
  const deps = double<ClusterTaskDeps>({ loop, state, describe });
  const comparison = new StateComparison(setup.context, deps);
  const digest = async () => {
    comparison.takeDigest();
    await setup.clock.settleAsync();
  };
  /** Tells whether the leader asks for a comparison after this time. */
  const asksAfter = async (delayMs: number) => {
    await setup.clock.advanceAsync(delayMs);
    await comparison.check();
    return proposed.splice(0).length > 0;
  };
  const outcomes = () =>
    ['equal', 'undecided'].map((name) => setup.metric(`replica_state_comparisons_total{outcome="${name}"}`));
  return { ...setup, proposed, loop, state, deps, comparison, digest, asksAfter, outcomes };
}

const methods = { apply() {}, snapshot() {}, restore() {} };

test('a leader asks for a comparison every ten election timeouts, if commands or sessions have changed', async () => {
  const { asksAfter, digest, state, loop } = setUp();
  assert.deepEqual([await asksAfter(9_999), await asksAfter(1)], [false, true]);
  await digest();
  state.cluster.position++;
  assert.deepEqual([await asksAfter(9_999), await asksAfter(1)], [false, true]);
  await digest();
  assert.equal(await asksAfter(10_000), false);
  state.cluster.nodes.open(5, { member: '2', nonce: 'n', replaces: 0 });
  assert.equal(await asksAfter(0), true);
  loop.isLeader = false;
  assert.equal(await asksAfter(0), false);
  assert.equal(await setUp({}, [memberOf(1)]).asksAfter(10_000), false);
  assert.equal(await setUp({}, [memberOf(1), memberOf(2, 'learner')]).asksAfter(10_000), true);
  const disabled = setUp({ compareStates: false });
  await disabled.digest();
  assert.deepEqual([await disabled.asksAfter(10_000), disabled.comparison.digest], [false, undefined]);
});

test('comparisons take at most 0.5% of the time, and only one runs at a time', async () => {
  let record = new Deferred();
  const calls = { opened: 0, closed: 0 };
  async function* snapshot() {
    calls.opened++;
    try {
      yield await record.promise;
    } finally {
      calls.closed++;
    }
  }
  const { asksAfter, digest, state, clock, asked } = setUp({ machine: { ...methods, snapshot } });
  state.lastSnapshot.bytes = 50_000_000;
  assert.deepEqual([await asksAfter(19_999), await asksAfter(1)], [false, true]);
  await digest();
  await clock.advanceAsync(200);
  await digest();
  record.resolve();
  await clock.settleAsync();
  assert.deepEqual([calls, clock.timerCount], [{ opened: 1, closed: 1 }, 0]);
  state.cluster.position++;
  assert.deepEqual([await asksAfter(39_799), await asksAfter(1)], [false, true]);
  record = new Deferred();
  await digest();
  state.cluster.position++;
  asked.length = 0;
  assert.deepEqual([await asksAfter(50_000), asked], [false, []]);
});

test('only comparable digests of a majority of the voters stop a node', async () => {
  type Other = [difference: number, changes?: Partial<Description>];
  const earlier = { digest: { index: 8, value: 1 } };
  const cases: [Other[], string][] = [
    [[[0], [0]], 'equal'],
    [[[0], [1]], 'equal'],
    [[[0]], 'equal'],
    [[[1], [1]], 'diverged'],
    [[[1], [2]], 'undecided'],
    [[[1]], 'open'],
    [[[1], [1, { version: 2 }]], 'open'],
    [[[1], [1, { instance: 'other' }]], 'open'],
    [[[1], [1, { id: '9' }]], 'open'],
    [[[1], [1, earlier]], 'open'],
  ];
  for (const [others, expected] of cases) {
    const { comparison, digest, respond, outcomes, problems, asked, disk, context } = setUp();
    await disk.makeDirectory('/data/replica');
    await digest();
    for (const [i, [difference, changes]] of others.entries()) {
      const value = (comparison.digest?.value ?? 0) + difference;
      respond(i + 2, descriptionOf(i + 2, { version: 1, digest: { index: 9, value }, ...changes }));
    }
    if (expected === 'diverged') {
      const error = {
        code: 'replica/diverged',
        message: /node 1 differs from that of the nodes 2, 3, .*Keep the moved/,
      };
      await assert.rejects(comparison.check(), error);
      await assert.rejects(checkDivergedMark(disk, context.settings), error);
      continue;
    }
    for (let i = 0; i < 70; i++) await comparison.check();
    assert.deepEqual(outcomes(), [Number(expected === 'equal'), Number(expected === 'undecided')]);
    assert.equal(asked.length, expected === 'open' ? 120 : 2);
    await digest();
    await comparison.check();
    assert.equal(problems.length, Number(expected === 'undecided'), 'a lasting difference is logged once');
  }
});

test('responses about an earlier digest decide nothing', async () => {
  const { comparison, digest, respond, clock, outcomes } = setUp();
  await digest();
  respond(2, descriptionOf(2, { version: 1, digest: comparison.digest }));
  respond(3, 'none');
  const check = comparison.check();
  await digest();
  await clock.advanceAsync(1_000);
  await check;
  assert.deepEqual(outcomes(), [0, 0]);
});

test('a leader raises the version to the lowest one among all members, including learners', async () => {
  const members = [memberOf(1), memberOf(2), memberOf(3, 'learner'), memberOf(4, 'removed')];
  const options = { machine: { ...methods, version: 3 } };
  const cases: [string, Partial<Description> | undefined, string | undefined][] = [
    ['a learner with a higher version', { version: 4 }, '3'],
    ['a learner with the lowest version', { version: 2 }, '2'],
    ['a learner at version 1', { version: 1 }, undefined],
    ['a learner without a version', {}, undefined],
    ['a learner that does not respond', undefined, undefined],
    ['a response with another id', { version: 3, id: '9' }, undefined],
    ['a response of another cluster', { version: 3, instance: 'other' }, undefined],
  ];
  for (const [name, learner, expected] of cases) {
    const { context, deps, respond, proposed } = setUp(options, members);
    respond(2, descriptionOf(2, { version: 4 }));
    if (learner !== undefined) respond(3, descriptionOf(3, learner));
    await new VersionUpgrade(context, deps).check();
    assert.deepEqual(proposed, expected === undefined ? [] : [[4, expected.charCodeAt(0)]], name);
  }
  for (const [name, isLeader, changes] of [
    ['a follower', false, {}],
    ['a cluster without an instance', true, { instance: undefined }],
    ['a cluster at the version of the leader', true, { version: 3 }],
  ] as const) {
    const { context, deps, loop, state, asked } = setUp(options);
    loop.isLeader = isLeader;
    Object.assign(state.cluster, changes);
    await new VersionUpgrade(context, deps).check();
    assert.deepEqual(asked, [], name);
  }
});

test('a leader names the nodes that keep the version low after ten minutes', async () => {
  const { context, deps, respond, problems } = setUp({ machine: { ...methods, version: 2 } }, [
    memberOf(1),
    memberOf(2),
  ]);
  respond(2, descriptionOf(2, { version: 1 }));
  const upgrade = new VersionUpgrade(context, deps);
  for (let i = 0; i < 600; i++) await upgrade.check();
  assert.equal(problems.length, 1);
  assert.match(problems.join(), /stays at version 1 .*\["2"\]/);
});
