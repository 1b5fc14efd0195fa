import assert from 'node:assert/strict';
import { test } from 'node:test';
import { delay, noMetrics, silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { createConfState } from '@quorate/raft';
import { Priorities } from '../loop/priorities.ts';
import { SpeedMonitor, type SpeedMonitorDeps } from './speed-monitor.ts';

const ids = [1n, 2n, 3n];

/** Starts three monitors that choose the leader, and waits until they have settled. Member 1 leads. */
async function start(settleMs = 10_000, usualTripMs = 1, secondPriority = 1) {
  const clock = new ManualClock();
  const cluster = {
    diskMs: (_id: bigint): number => 1,
    tripMs: (_from: bigint, _to: bigint): number => usualTripMs,
    requests: 0,
    isIdle: false,
    transfers: 0,
    warnings: 0,
    priorities: ids.map((id) => new Priorities(id, id === 2n ? secondPriority : 1)),
    etcdId: 0n,
    unfitId: 0n,
    /** What member 2 has learned. */
    learnedUnfit: new Map<bigint, boolean>(),
  };
  const monitors: SpeedMonitor[] = ids.map((memberId) => {
    const speed = async (url: string, timeoutMs: number) => {
      cluster.requests++;
      const tripMs = cluster.tripMs(memberId, BigInt(url));
      await delay(clock, Math.min(tripMs, timeoutMs));
      if (tripMs > timeoutMs) throw new Error('timeout');
      return BigInt(url) === cluster.etcdId ? undefined : monitors[Number(url) - 1]?.describe();
    };
    const replica = {
      isEstablishedLeader: memberId === 1n,
      priorities: cluster.priorities[Number(memberId) - 1] as Priorities,
      isWorking: (id: bigint) => id !== cluster.unfitId,
      learnFitness: (id: bigint, isUnfit: boolean) => void (memberId === 2n && cluster.learnedUnfit.set(id, isUnfit)),
      term: 2,
      committedIndex: 10,
      configuration: createConfState({ voters: ids }),
      successorsAmong: () => [2n, 3n],
      matchOf: () => 10,
      network: double<SpeedMonitorDeps['replica']['network']>({ activeSince: () => 0 }),
      get lastIndex() {
        return cluster.isIdle ? 0 : clock.nowMs();
      },
      get delays() {
        return { diskMs: cluster.diskMs(memberId), loopMs: 0 };
      },
    };
    const deps: SpeedMonitorDeps = {
      clock,
      memberId,
      replica,
      logger: { ...silentLogger, warn: () => void cluster.warnings++ },
      metrics: noMetrics,
      peerClient: { speed },
      members: () => ids.map((id) => ({ id, peerUrls: [String(id)] })),
      nameOf: String,
      transfer: () => void cluster.transfers++,
    };
    return new SpeedMonitor(deps, { electionMs: 1_000 });
  });
  for (const monitor of monitors) monitor.start();
  await clock.advanceAsync(settleMs);
  return { clock, cluster };
}

test('members whose figures are steady ask each other once in two election timeouts, also over long distances', async () => {
  for (const tripMs of [1, 80]) {
    const { clock, cluster } = await start(10_000, tripMs);
    cluster.requests = 0;
    await clock.advanceAsync(20_000);
    assert.equal(cluster.requests, 10 * 6);
  }
});

test('an idle cluster asks five times less often, and still replaces a slow leader', async () => {
  const { clock, cluster } = await start(10_000);
  cluster.isIdle = true;
  await clock.advanceAsync(40_000);
  cluster.requests = 0;
  await clock.advanceAsync(20_000);
  assert.equal(cluster.requests, 2 * 6);
  cluster.diskMs = (id) => (id === 1n ? 100 : 1);
  await clock.advanceAsync(19_000);
  assert.equal(cluster.transfers, 1);
});

test('a leader that gets a slow disk, a slow network or a cut link is replaced within nine seconds', async () => {
  const troubles = {
    disk: { diskMs: (id: bigint) => (id === 1n ? 100 : 1) },
    network: { tripMs: (from: bigint, to: bigint) => (from === 1n || to === 1n ? 200 : 1) },
    link: { tripMs: (from: bigint, to: bigint) => (from * to === 2n ? Number.POSITIVE_INFINITY : 1) },
  };
  for (const [name, trouble] of Object.entries(troubles)) {
    // The trouble begins in each step between two rounds.
    for (const settleMs of [10_001, 10_501, 11_001, 11_501]) {
      const { clock, cluster } = await start(settleMs);
      Object.assign(cluster, trouble);
      await clock.advanceAsync(3_000);
      assert.equal(cluster.transfers, 0, name);
      await clock.advanceAsync(6_000);
      assert.equal(cluster.transfers, 1, name);
    }
  }
});

test('all members report a slow follower within six seconds, and ask rarely again after it has recovered', async () => {
  for (const settleMs of [10_001, 10_501, 11_001, 11_501]) {
    const { clock, cluster } = await start(settleMs);
    cluster.diskMs = (id) => (id === 3n ? 100 : 1);
    await clock.advanceAsync(6_000);
    assert.equal(cluster.warnings, 3);
    cluster.diskMs = () => 1;
    await clock.advanceAsync(10_000);
    cluster.requests = 0;
    await clock.advanceAsync(20_000);
    assert.equal(cluster.requests, 10 * 6);
  }
});

test('a follower learns that another follower does not work, and that it works again', async () => {
  const { clock, cluster } = await start();
  for (const unfitId of [3n, 0n]) {
    cluster.unfitId = unfitId;
    await clock.advanceAsync(2_500);
    assert.deepEqual([cluster.learnedUnfit.get(1n), cluster.learnedUnfit.get(3n)], [false, unfitId === 3n]);
  }
});

test('a member with the priority 0 would give way to a member of etcd', async () => {
  const { clock, cluster } = await start(10_000, 1, 0);
  cluster.etcdId = 3n;
  await clock.advanceAsync(2_500);
  assert.equal(cluster.priorities[1]?.wantsToLead(3n), true);
});
