import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noMetrics } from '@quorate/base';
import { encodeMember } from '@quorate/state-machine';
import { listed } from './bootstrap/testing/peers.ts';
import { MembershipChanges } from './membership-changes.ts';
import { urlOf, VersionSetup } from './versions/testing/version-setup.ts';

/** A leader that has committed the entry which adds learner 2, but has not applied it. */
function start() {
  const setup = new VersionSetup();
  let appliedIndex = 4;
  const proposed: unknown[] = [];
  const changes = new MembershipChanges(
    {
      ...setup,
      metrics: noMetrics,
      sha1: () => new Uint8Array(20),
      replica: {
        leader: 1n,
        isLeader: true,
        committedIndex: 5,
        workingSince: () => 0,
        linearizableRead: ({ readable }) => readable(),
        proposeConfChange: (change) => {
          proposed.push(change.nodeId);
          return () => {};
        },
      },
      appliedIndex: () => appliedIndex,
      matchOf: () => 5,
    },
    { strictReconfigCheck: false, requestTimeoutMs: 7_000 },
  );
  const apply = () => {
    setup.cluster.apply({ type: 3, nodeId: 2n, context: encodeMember({ ...listed(2n, urlOf(2n)), isLearner: true }) });
    appliedIndex = 5;
  };
  return { clock: setup.clock, changes, proposed, apply };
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
