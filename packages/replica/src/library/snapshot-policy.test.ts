import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noMetrics } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { createMessage, emptyConfState, type Message, MessageType, type RawNode, StateType } from '@quorate/raft';
import type { ReplicaOptions } from './api.ts';
import { StateFiles } from './open-files.ts';
import { ClusterState } from './state/cluster-state.ts';
import { Membership } from './state/membership.ts';
import { SnapshotStream } from './state/snapshot-stream.ts';
import { StreamSnapshots, type StreamSnapshotsDeps } from './stream-snapshots.ts';
import { makeContext, memberOf } from './testing/make-context.ts';

const mebibyte = 1024 * 1024;
const toThree = createMessage({ type: MessageType.MsgSnap, to: 3n });

async function setUp(options: Partial<ReplicaOptions> = {}) {
  const setup = makeContext(options);
  await setup.disk.makeDirectory('/snap');
  const snapshots = new StateFiles({ ...setup.context.deps, metrics: noMetrics }, '/snap');
  const state = {
    cluster: new ClusterState(),
    appliedIndex: 5,
    appliedTerm: 2,
    lastSnapshot: { position: 0, bytes: 0 },
    initialDigest: 1,
    isBetweenEntries: true,
    isMachineAhead: false,
  };
  const raft = { state: StateType.Leader as StateType, match: 0, isConnected: true, commit: 0 };
  const node = double<RawNode>({
    basicStatus: () => ({ softState: raft }),
    withProgress: (visit: (id: bigint, progress: object) => void) => visit(3n, raft),
    restoreCommitIndex: (commit: number) => Object.assign(raft, { commit }),
  });
  const withNode = (action: (own: RawNode) => void) => action(node);
  const deps = double<StreamSnapshotsDeps>({ state, node, snapshots, isConnected: () => raft.isConnected, withNode });
  return { ...setup, state, raft, policy: new StreamSnapshots(setup.context, deps) };
}

test('a snapshot is due after 100,000 commands or 32 MiB, and later for a large state', async () => {
  const cases: [
    name: string,
    snapshotEvery: number | undefined,
    commands: number,
    logBytes: number,
    stateBytes: number,
  ][] = [
    ['100,000 commands', undefined, 100_000, 1_000, 0],
    ['32 MiB of log', undefined, 0, 32 * mebibyte, 0],
    ['half the size of a large state', undefined, 0, 50 * mebibyte, 100 * mebibyte],
    ['128 MiB of log for a very large state', undefined, 0, 128 * mebibyte, 1_000 * mebibyte],
    ['snapshotEvery with a large state', 7, 7, 1_000, 100 * mebibyte],
    ['128 MiB of log before snapshotEvery', 7, 0, 128 * mebibyte, 0],
  ];
  for (const [name, snapshotEvery, commands, logBytes, bytes] of cases) {
    const { policy, state, clock } = await setUp({ snapshotEvery });
    clock.advance(5_000);
    state.lastSnapshot = { position: 10, bytes };
    const isDue = (less: number) => {
      state.cluster.position = 10 + Math.max(0, commands - less);
      return policy.isDue(2, logBytes - 2 * 256 - less);
    };
    assert.deepEqual([isDue(1), isDue(0)], [false, true], name);
  }
});

test('a failed snapshot is logged once, and the next one waits for 30 seconds', async () => {
  let isBroken = true;
  function* snapshot() {
    yield 1;
    if (isBroken) throw new Error('bug');
  }
  const machine = { apply() {}, restore() {}, snapshot: snapshot as () => unknown };
  const { policy, state, clock, problems, metric, stop } = await setUp({ machine, snapshotEvery: 1 });
  state.cluster.position = 4;
  assert.equal(await policy.save(), undefined);
  const outgoing = await policy.open(toThree);
  const send = async () => {
    for await (const _ of outgoing.chunks());
  };
  await assert.rejects(send, /bug/);
  machine.snapshot = () => assert.fail('bug');
  await assert.rejects(policy.open(toThree), /bug/);
  clock.advance(29_999);
  assert.deepEqual([problems.length, metric('replica_snapshot_failures_total'), policy.isDue(0, 0)], [1, 3, false]);
  clock.advance(1);
  assert.equal(policy.isDue(0, 0), true);
  [isBroken, machine.snapshot] = [false, snapshot];
  assert.notEqual(await policy.save(), undefined);
  assert.deepEqual(
    [metric('replica_snapshots_total'), policy.isDue(0, 0), state.lastSnapshot.bytes > 0],
    [1, false, true],
  );
  stop(new Error('stopped'));
  await assert.rejects(policy.save(), /stopped/);
  assert.equal(problems.length, 1);
});

test('the log keeps 8 MiB, and on a leader up to 512 MiB that a connected follower needs', async () => {
  const cases: [name: string, change: object, hasSnapshotOf: number, kept: number][] = [
    ['a follower that is up to date', { match: 700 }, 0, 692],
    ['a follower that lags', { match: 300 }, 0, 300],
    ['a follower that lags by more than 512 MiB', { match: 3 }, 0, 188],
    ['a follower that receives a snapshot', { match: 3 }, 400, 400],
    ['a disconnected follower', { match: 300, isConnected: false }, 0, 692],
    ['a node that does not lead', { match: 300, state: StateType.Follower }, 0, 692],
  ];
  for (const [name, change, hasSnapshotOf, expected] of cases) {
    const { policy, raft, state } = await setUp();
    Object.assign(raft, change);
    state.appliedIndex = hasSnapshotOf;
    await policy.open(toThree);
    let kept = 0;
    for (let index = 4; index <= 700; index += 4)
      kept = policy.keepAfter({ appliedIndex: index, appliedTerm: 1, appliedBytes: index * (mebibyte - 256) });
    assert.equal(kept, expected, name);
  }
});

test('a snapshot for a follower waits for the end of an entry, and names the members of that moment', async () => {
  const { policy, state, raft } = await setUp();
  Object.assign(state, { isBetweenEntries: false, isMachineAhead: true });
  policy.entriesApplied();
  state.isMachineAhead = false;
  const opened = policy.open(toThree);
  assert.equal(raft.commit, 0);
  state.isMachineAhead = true;
  policy.entriesApplied();
  assert.equal(raft.commit, 6);
  state.cluster.membership = new Membership([memberOf(1), memberOf(2, 'removed'), memberOf(3, 'catching-up')]);
  Object.assign(state, { isBetweenEntries: true, appliedIndex: 6 });
  policy.entriesApplied();
  const { index, term, confState } = (await opened).message.snapshot?.metadata ?? assert.fail();
  assert.deepEqual([index, term, confState.voters, confState.learners], [6, 2, [1n], [3n]]);
});

test('a damaged snapshot of the leader is removed, and one that does not fit this node stops it', async () => {
  const { policy, context, disk, failures } = await setUp();
  const messageAt = (index: number): Message => ({
    ...toThree,
    snapshot: { data: new Uint8Array(0), metadata: { index, term: 1, confState: emptyConfState } },
  });
  async function* damaged() {
    yield new Uint8Array(20);
  }
  for (const each of [5, 6])
    await assert.rejects(policy.receive(messageAt(each), damaged()), { code: 'replica/storage' });
  assert.deepEqual(await disk.list('/snap'), ['0000000000000005.snap.db']);
  let index = 6;
  const receive = (changes: object) =>
    policy.receive(
      messageAt(++index),
      new SnapshotStream(context.user, Object.assign(new ClusterState(), changes)).chunks(),
    );
  await receive({});
  await assert.rejects(receive({ version: 2 }));
  await assert.rejects(receive({ founding: { initial: 2, members: ['1'] } }));
  assert.deepEqual(
    failures.map(({ code }) => code),
    ['replica/version', 'replica/other-cluster'],
  );
});
