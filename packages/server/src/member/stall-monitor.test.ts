import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { ServingState } from '../contracts/serving-state.ts';
import type { MemberReplica } from '../replica/member-replica.ts';
import { OpenStreams } from '../services/member-context.ts';
import { StallMonitor } from './stall-monitor.ts';

/** Watches a follower that has committed 10 of its 12 entries, in a cluster that has committed `clusterCommit`. */
function watchFollower(clusterCommit: number) {
  const clock = new ManualClock();
  const serving = new ServingState(silentLogger);
  serving.begin();
  const replica = {
    leader: 2n,
    isLeader: false,
    committedIndex: 10,
    lastIndex: 12,
    syncSinceMs: undefined as number | undefined,
    confirmedIndex: { index: 0, atMs: 0 },
    candidacy: { setObstacle() {} },
    probeCommitIndex() {
      replica.confirmedIndex = { index: clusterCommit, atMs: clock.nowMs() };
    },
  };
  const deps = { clock, serving, logger: silentLogger, streams: new OpenStreams(), moveLeader: async () => {} };
  new StallMonitor(
    {
      ...deps,
      replica: double<MemberReplica>(replica),
      backend: () => ({}),
      appliedIndex: () => 10,
      isDiskFull: () => false,
    },
    { heartbeatMs: 100, electionMs: 1000 },
  ).start();
  return { clock, serving, replica };
}

test('a follower blames the majority only if the cluster commits nothing, and not if it is behind itself', () => {
  for (const [clusterCommit, problem] of [
    [10, 'a majority of the members does not store entries'],
    [5000, undefined],
  ] as const) {
    const { clock, serving } = watchFollower(clusterCommit);
    clock.advance(10_000);
    assert.equal(serving.problem, problem);
  }
});

test('a member blames neither its disk nor the majority for its own pause', () => {
  const { clock, serving, replica } = watchFollower(10);
  clock.advance(1000);
  replica.syncSinceMs = clock.nowMs();
  clock.skip(8000);
  clock.advance(0);
  assert.equal(serving.problem, undefined);
  clock.advance(1000);
  assert.equal(serving.problem, 'a sync of the log hangs');
});
