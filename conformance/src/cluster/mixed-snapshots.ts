import { minorVersion, type ServerKind, waitUntil } from '@quorate/harness';
import { snapshotArgs } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import type { LiveCluster } from './live-cluster.ts';
import type { MixedPart } from './mixed-part.ts';
import { amongEtcd, type MixedRun } from './mixed-part.ts';

/** Checks members that lag so far behind that they need a snapshot from a leader of the other kind. */

const SNAPSHOT_COUNT = 200;
const CATCH_UP_ENTRIES = 50;
/**
 * The additional log entries that each kind of leader keeps: etcd 3.4 and 3.5 keep 5,000, and Quorate truncates its log
 * every 1,000 entries.
 */
const entriesKept = (kind: ServerKind): number => (kind === 'quorate' ? 1000 : minorVersion(kind) < 6 ? 5000 : 0);
const SLACK_ENTRIES = 300;
const CONCURRENT_WRITES = 50;
const LAG_TIMEOUT_MS = 120_000;

function entriesToLag(leader: ServerKind): number {
  return entriesKept(leader) + CATCH_UP_ENTRIES + SNAPSHOT_COUNT + SLACK_ENTRIES;
}

async function writeMany(live: LiveCluster, leader: ClusterMember): Promise<void> {
  const left = entriesToLag(leader.kind);
  const target = ((await leader.status())?.appliedIndex ?? 0) + left;
  await waitUntil(`${left} entries`, LAG_TIMEOUT_MS, async () => {
    await Promise.all(Array.from({ length: CONCURRENT_WRITES }, (_, index) => live.put(leader, `behind/${index}`)));
    return ((await leader.status())?.appliedIndex ?? 0) >= target;
  });
}

/**
 * Returns the number of snapshots that the etcd member has sent or received. The server under test need not count them.
 */
async function countSnapshots(live: LiveCluster, sender: ClusterMember, receiver: ClusterMember): Promise<number> {
  const isSender = sender.kind !== live.underTest;
  const counter = isSender ? sender : receiver;
  const other = BigInt(isSender ? receiver.id : sender.id).toString(16);
  const name = isSender
    ? `etcd_network_snapshot_send_success{To="${other}"}`
    : `etcd_network_snapshot_receive_success{From="${other}"}`;
  return (await counter.metric(name)) ?? 0;
}

async function lagAndRestart(live: LiveCluster, leader: ClusterMember, receiver: ClusterMember): Promise<void> {
  const name = `${live.name}: ${leader.kind} to ${receiver.kind}`;
  await live.cluster.moveLeader(leader);
  await receiver.kill();
  await writeMany(live, leader);
  const before = await countBefore(live, leader, receiver);
  receiver.start();
  await live.cluster.waitHealthy([receiver]);
  await checkSnapshot(`${name}, after a restart`, live, leader, receiver, before);
}

/** The counter of a receiver restarts with its process. */
async function countBefore(live: LiveCluster, sender: ClusterMember, receiver: ClusterMember): Promise<number> {
  return sender.kind === live.underTest ? 0 : countSnapshots(live, sender, receiver);
}

async function checkSnapshot(
  name: string,
  live: LiveCluster,
  sender: ClusterMember,
  receiver: ClusterMember,
  before: number,
): Promise<void> {
  const count = (await countSnapshots(live, sender, receiver)) - before;
  live.report.verdict(name, count > 0 ? [] : ['no snapshot was counted: the member caught up from the log']);
}

async function joinWithSnapshot(live: LiveCluster, leader: ClusterMember, kind: ServerKind): Promise<void> {
  await live.cluster.moveLeader(leader);
  const joiner = await live.cluster.addRunningMember(kind);
  live.watchAt(joiner);
  await checkSnapshot(`${live.name}: ${leader.kind} to ${kind}, a joining member`, live, leader, joiner, 0);
}

async function checkSnapshots(live: LiveCluster, { etcdKind, kindUnderTest }: MixedRun): Promise<void> {
  const [etcdMember, memberUnderTest, third] = live.cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await lagAndRestart(live, etcdMember, memberUnderTest);
  await lagAndRestart(live, memberUnderTest, third);
  await joinWithSnapshot(live, memberUnderTest, etcdKind);
  await joinWithSnapshot(live, etcdMember, kindUnderTest);
  await live.finish();
}

const extraArgs = (kind: ServerKind): string[] => snapshotArgs(kind, SNAPSHOT_COUNT, CATCH_UP_ENTRIES);

export const snapshotPart: MixedPart = {
  name: 'snapshots',
  quick: false,
  kinds: amongEtcd,
  extraArgs,
  run: checkSnapshots,
};
