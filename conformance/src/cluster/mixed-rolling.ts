import { minorVersion, type ServerKind, waitUntil } from '@quorate/harness';
import type { ClusterMember } from '../support/cluster-member.ts';
import { errorText } from '../support/text.ts';
import type { LiveCluster } from './live-cluster.ts';
import type { MixedPart, MixedRun } from './mixed-part.ts';
import { onlyEtcd } from './mixed-part.ts';

/**
 * Replaces all members of a cluster with another kind of server, one by one, and back, while clients write and watch.
 */

/** The leader checks the versions of all members every four seconds. */
const VERSION_MS_MAX = 15_000;

type Step = (live: LiveCluster, member: ClusterMember, kind: ServerKind) => Promise<void>;

/** Replaces the member by a new one with an empty directory. */
const byNewMember: Step = async (live, member, kind) => {
  live.avoid(member);
  await live.cluster.remove(member);
  live.watchAt(await live.cluster.addRunningMember(kind));
};

/** Keeps the member, its directory and its IDs, and changes the server. */
const inPlace: Step = async (live, member, kind) => {
  live.avoid(member);
  await live.cluster.changeKind(member, kind);
  live.use(member);
};

async function replace(live: LiveCluster, from: ServerKind, to: ServerKind, count: number, step: Step): Promise<void> {
  const chosen = live.cluster.members.filter(({ kind }) => kind === from).slice(0, count);
  for (const member of chosen) {
    const led = (await live.cluster.leader()) === member ? ', which led' : '';
    await step(live, member, to);
    live.report.pass(`${live.name}: ${member.name}${led}: ${to} after ${from}`);
  }
}

/** The cluster version is that of the oldest member. */
async function checkVersion(live: LiveCluster): Promise<void> {
  const expected = `3.${Math.min(...live.cluster.members.map(({ kind }) => minorVersion(kind)))}.0`;
  const problems: string[] = [];
  for (const member of live.cluster.members) {
    const agrees = async (): Promise<boolean> => (await member.clusterVersion()) === expected;
    await waitUntil(`${member.name} to be in a cluster of version ${expected}`, VERSION_MS_MAX, agrees).catch(
      (error: unknown) => problems.push(errorText(error)),
    );
  }
  live.report.verdict(`${live.name}: the version of the cluster is ${expected}`, problems);
}

/**
 * When the last old server is replaced, the cluster version rises and an old server cannot return. So one old server
 * stays during the way back.
 */
async function replaceAndRevert({ etcdKind, kindUnderTest }: MixedRun, live: LiveCluster, step: Step): Promise<void> {
  const count = minorVersion(etcdKind) < minorVersion(kindUnderTest) ? 2 : 3;
  await replace(live, etcdKind, kindUnderTest, count, step);
  await checkVersion(live);
  await replace(live, kindUnderTest, etcdKind, count, step);
  await checkVersion(live);
  await replace(live, etcdKind, kindUnderTest, 3, step);
  await checkVersion(live);
  await live.finish();
}

export const rollingParts: readonly MixedPart[] = [
  {
    name: 'rolling replacement by new members',
    quick: false,
    kinds: onlyEtcd,
    run: (live, run) => replaceAndRevert(run, live, byNewMember),
  },
  {
    name: 'rolling replacement in place',
    quick: false,
    kinds: onlyEtcd,
    run: (live, run) => replaceAndRevert(run, live, inPlace),
  },
];
