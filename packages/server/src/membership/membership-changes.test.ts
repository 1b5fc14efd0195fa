import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noMetrics } from '@quorate/base';
import { encodeMember } from '@quorate/state-machine';
import { listed } from './bootstrap/testing/peers.ts';
import { MembershipChanges } from './membership-changes.ts';
import { urlOf, VersionSetup } from './versions/testing/version-setup.ts';

/** A leader that has committed the entry which adds learner 2, but has not applied it. */
function start({ dead = [] as bigint[], idle = [] as bigint[], strictReconfigCheck = false } = {}) {
  const setup = new VersionSetup();
  let appliedIndex = 4;
  const proposed: unknown[] = [];
  const changes = new MembershipChanges(
    {
      ...setup,
      metrics: noMetrics,
      sha1: () => new Uint8Array(20),
      network: { activeSince: (id) => (dead.includes(id) ? undefined : -10_000) },
      replica: {
        leader: 1n,
        isLeader: true,
        committedIndex: 5,
        workingSince: (id) => (dead.includes(id) || idle.includes(id) ? undefined : -10_000),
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

test('a promotion fails when committed entries are not applied within a second', async () => {
  const { clock, changes, proposed } = start();
  const result = changes.promoteAsLeader(2n, () => {});
  await clock.advanceAsync(1_010);
  assert.deepEqual(await result, { kind: 'failed', symbol: 'ErrGRPCTimeoutWaitAppliedIndex' });
  assert.deepEqual(proposed, []);
});

test('a membership change counts only the voters that work, and not one that is only connected', () => {
  const accepts = (size: number, voters: { dead?: bigint[]; idle?: bigint[] }, removed?: bigint) => {
    const { cluster, changes, proposed } = start({ ...voters, strictReconfigCheck: true });
    for (let id = 1n; id <= size; id++) {
      cluster.apply({ type: 0, nodeId: id, context: encodeMember(listed(id, urlOf(id))) });
      cluster.setAttributes(id, `m${id}`, [urlOf(id)]);
    }
    void (removed === undefined ? changes.add([urlOf(9n)], false, () => {}) : changes.remove(removed, () => {}));
    return proposed.length === 1;
  };
  assert.deepEqual([accepts(5, { dead: [5n] }), accepts(5, { dead: [5n], idle: [4n] })], [true, false]);
  const beside = { dead: [5n], idle: [4n] };
  assert.deepEqual(
    [5n, 4n, 3n].map((id) => accepts(5, beside, id)),
    [true, true, false],
  );
  assert.equal(accepts(3, { dead: [2n], idle: [3n] }, 3n), false);
});
