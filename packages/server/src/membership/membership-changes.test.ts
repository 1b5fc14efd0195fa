import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noMetrics } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import { encodeMember, encodePromotion } from '@quorate/state-machine';
import { listed } from './bootstrap/testing/peers.ts';
import { MembershipChanges } from './membership-changes.ts';
import { urlOf, VersionSetup } from './versions/testing/version-setup.ts';

/** A leader that has committed the entry which adds learner 2, but has not applied it. */
function start({ dead = [] as bigint[], idle = [] as bigint[], strictReconfigCheck = false, workingMs = 10_000 } = {}) {
  const setup = new VersionSetup();
  const sinceMs = setup.clock.nowMs() - workingMs;
  let appliedIndex = 4;
  const proposed: unknown[] = [];
  const changes = new MembershipChanges(
    {
      ...setup,
      metrics: noMetrics,
      sha1: () => new Uint8Array(20),
      network: { activeSince: (id) => (dead.includes(id) ? undefined : sinceMs) },
      replica: {
        leader: 1n,
        roleListeners: new Set(),
        isLeader: true,
        committedIndex: 5,
        workingSince: (id) => (dead.includes(id) || idle.includes(id) ? undefined : sinceMs),
        isWorking: (id) => !dead.includes(id) && !idle.includes(id),
        linearizableRead: ({ readable }) => readable(),
        proposeConfChange: (change) => {
          proposed.push(change.nodeId);
          return () => {};
        },
      },
      appliedIndex: () => appliedIndex,
      matchOf: () => 5,
    },
    { strictReconfigCheck, requestTimeoutMs: 7_000 },
  );
  const apply = () => {
    setup.cluster.apply({ type: 3, nodeId: 2n, context: encodeMember({ ...listed(2n, urlOf(2n)), isLearner: true }) });
    appliedIndex = 5;
  };
  return { clock: setup.clock, cluster: setup.cluster, changes, proposed, apply };
}

test('a promotion waits until the entry that adds the learner is applied', async () => {
  const { clock, changes, proposed, apply } = start();
  void changes.promoteAsLeader(2n, () => {});
  await clock.advanceAsync(100);
  assert.deepEqual(proposed, []);
  apply();
  await clock.advanceAsync(100);
  assert.deepEqual(proposed, [2n]);
});

test('a promotion fails if the cluster would need a learner that is dead', async () => {
  for (const dead of [[], [2n]]) {
    const { clock, cluster, changes, proposed, apply } = start({ dead, strictReconfigCheck: true });
    cluster.apply({ type: 0, nodeId: 1n, context: encodeMember(listed(1n, urlOf(1n))) });
    cluster.setAttributes(1n, 'm1', [urlOf(1n)]);
    apply();
    void changes.promoteAsLeader(2n, () => {});
    await clock.advanceAsync(100);
    assert.deepEqual(proposed, dead.length === 0 ? [2n] : []);
  }
});

test('a promotion fails when committed entries are not applied within a second', async () => {
  const { clock, changes, proposed } = start();
  const result = changes.promoteAsLeader(2n, () => {});
  await clock.advanceAsync(1_010);
  assert.deepEqual(await result, { kind: 'failed', symbol: 'ErrGRPCTimeoutWaitAppliedIndex' });
  assert.deepEqual(proposed, []);
});

/** Tells whether the strict check lets a cluster of this size remove a member, or else add a voter. */
function accepts(size: number, voters: Parameters<typeof start>[0], removed?: bigint): boolean {
  const { cluster, changes, proposed } = start({ ...voters, strictReconfigCheck: true });
  for (let id = 1n; id <= size; id++) {
    cluster.apply({ type: 0, nodeId: id, context: encodeMember(listed(id, urlOf(id))) });
    cluster.setAttributes(id, `m${id}`, [urlOf(id)]);
  }
  void (removed === undefined ? changes.add([urlOf(9n)], false, () => {}) : changes.remove(removed, () => {}));
  return proposed.length === 1;
}

test('a membership change counts a voter only after it has worked for five seconds', () => {
  for (const removed of [2n, undefined])
    assert.deepEqual(
      [4_999, 5_000].map((workingMs) => accepts(2, { workingMs }, removed)),
      [false, true],
    );
});

test('a membership change counts only the voters that work, and not one that is only connected', () => {
  assert.deepEqual([accepts(5, { dead: [5n] }), accepts(5, { dead: [5n], idle: [4n] })], [true, false]);
  const beside = { dead: [5n], idle: [4n] };
  assert.deepEqual(
    [5n, 4n, 3n].map((id) => accepts(5, beside, id)),
    [true, true, false],
  );
  assert.equal(accepts(3, { dead: [2n], idle: [3n] }, 3n), false);
});

/** A follower of member 3 that forwards the promotion of learner 2. The response to its first request is lost. */
function promoteOnFollower(onLost: (follower: { leader: bigint; promote(): void }) => void) {
  const setup = new VersionSetup(3n);
  const { cluster } = setup;
  cluster.apply({ type: 3, nodeId: 2n, context: encodeMember({ ...listed(2n, urlOf(2n)), isLearner: true }) });
  let isPromoted = false;
  let requests = 0;
  const replica = {
    leader: 3n,
    roleListeners: new Set<() => void>(),
    isLeader: false,
    committedIndex: 5,
    workingSince: () => 0,
    isWorking: () => true,
    // The follower applies the promotion only when it catches up.
    linearizableRead: ({ readable }: { readable(): void }) => {
      if (isPromoted) cluster.apply({ type: 0, nodeId: 2n, context: encodePromotion(2n) });
      readable();
    },
    proposeConfChange: () => assert.fail('only the leader proposes a promotion'),
    promote: () => {
      isPromoted = true;
    },
  };
  const promote: PeerClient['promote'] = async () => {
    if (++requests > 1) return { kind: isPromoted ? 'not-learner' : 'not-ready' };
    onLost(replica);
    throw new Error('connection reset');
  };
  const deps = { ...setup, metrics: noMetrics, sha1: () => new Uint8Array(20), network: { activeSince: () => 0 } };
  const result = new MembershipChanges(
    { ...deps, replica, peerClient: { ...setup.peerClient, promote }, appliedIndex: () => 5, matchOf: () => 5 },
    { strictReconfigCheck: false, requestTimeoutMs: 500 },
  ).promote(2n, '', () => {});
  return setup.clock
    .advanceAsync(1_000)
    .then(() => result)
    .then((outcome) => (outcome.kind === 'failed' ? outcome.symbol : outcome.members.map((one) => one.isLearner)));
}

test('a forwarded promotion succeeds if only its response was lost', async () => {
  assert.deepEqual(await promoteOnFollower((follower) => follower.promote()), [false, false, false]);
  assert.equal(await promoteOnFollower(() => {}), 'ErrGRPCLearnerNotReady');
});

test('a forwarded promotion that a lost leader may have received fails with a timeout', async () => {
  const outcome = await promoteOnFollower((follower) => {
    follower.leader = 0n;
  });
  assert.equal(outcome, 'ErrGRPCTimeout');
});
