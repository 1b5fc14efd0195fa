import { minorVersion, type ServerKind } from '@quorate/harness';
import type { LiveCluster } from './live-cluster.ts';
import type { MixedPart, MixedRun } from './mixed-part.ts';
import { amongEtcd, onlyEtcd } from './mixed-part.ts';

/** Checks which servers can be in one cluster: mixed from the start, and joining later. */

async function leadAndFinish(live: LiveCluster): Promise<void> {
  await live.rotateLeader();
  await live.finish();
}

/** Adds one member as a voter, and another as a learner that is promoted. */
async function joinBoth(live: LiveCluster, kind: ServerKind): Promise<void> {
  const voter = await live.cluster.addRunningMember(kind);
  live.watchAt(voter);
  await live.addVoterByLearner(kind);
  live.report.pass(`${live.name}: ${kind} joins as a voter, and as a learner that is promoted`);
}

/** An old server cannot join a cluster with a newer version. One member of its kind keeps the cluster version low. */
function ownCluster({ etcdKind, kindUnderTest }: MixedRun): ServerKind[] {
  return minorVersion(etcdKind) < minorVersion(kindUnderTest)
    ? [kindUnderTest, kindUnderTest, etcdKind]
    : [kindUnderTest, kindUnderTest, kindUnderTest];
}

export const memberParts: readonly MixedPart[] = [
  {
    name: 'one member under test among etcd members from the start',
    quick: true,
    kinds: amongEtcd,
    run: leadAndFinish,
  },
  {
    name: 'one etcd member among members under test from the start',
    quick: false,
    kinds: (run) => [run.kindUnderTest, run.etcdKind, run.kindUnderTest],
    run: leadAndFinish,
  },
  {
    name: 'members under test join an etcd cluster',
    quick: false,
    kinds: onlyEtcd,
    async run(live, run) {
      await joinBoth(live, run.kindUnderTest);
      await leadAndFinish(live);
    },
  },
  {
    name: 'etcd members join a cluster under test',
    quick: false,
    kinds: ownCluster,
    async run(live, run) {
      const first = live.cluster.members[0];
      if (first !== undefined) await live.cluster.moveLeader(first);
      await joinBoth(live, run.etcdKind);
      await leadAndFinish(live);
    },
  },
];
