import assert from 'node:assert/strict';
import { join } from 'node:path';
import { readUint64BE, utf8ToBytes } from '@quorate/base';
import { Database } from '@quorate/bbolt';
import { programOnPath, slowDisk, waitUntil } from '@quorate/harness';
import { readWal, zeroSnapshot } from '@quorate/storage';
import { diskDeps } from '../kill/offline.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { waitFor } from '../support/wait-for.ts';
import type { LiveCluster } from './live-cluster.ts';
import { amongEtcd, type MixedPart, type MixedRun } from './mixed-part.ts';

const TIMEOUT_MS = 30_000;
/** The writers need many commit intervals of the database for this number of entries. */
const UNSYNCED_ENTRIES = 300;

/** Checks that the member logs once for each etcd member what it cannot do with that member. */
async function checkLimitsLogged(member: ClusterMember, others: readonly ClusterMember[]): Promise<void> {
  const logged = () =>
    (member.server?.child.log.match(/^.*does not report its speed.*"left-out".*\}$/gm) ?? []).map(
      (line) => JSON.parse(line).member,
    );
  await waitUntil('the log lines', TIMEOUT_MS, () => logged().length >= others.length);
  assert.deepEqual(logged().sort(), others.map(({ id }) => BigInt(id).toString(16)).sort());
}

/** Returns the last index in the log and in the database of a member that does not run. */
async function readIndexes({ dataDir }: ClusterMember): Promise<{ log: number; database: number }> {
  const { entries } = await readWal(diskDeps, join(dataDir, 'member', 'wal'), zeroSnapshot);
  const file = await Database.open(diskDeps, join(dataDir, 'member', 'snap', 'db'), { readOnly: true });
  const read = file.beginRead();
  const stored = read.root().bucket(utf8ToBytes('meta'))?.get(utf8ToBytes('consistent_index'));
  const database = stored === undefined ? 0 : readUint64BE(stored, 0);
  read.close();
  await file.close();
  return { log: entries.at(-1)?.index ?? 0, database };
}

/** Stalls only the log, so that the database could get ahead of it. Returns the index that the member has applied. */
async function killWithStalledLog(member: ClusterMember): Promise<number> {
  const end = await slowDisk(member.server ?? assert.fail(), 2 * TIMEOUT_MS, { isLogOnly: true });
  const applied = async () => (await member.status())?.appliedIndex;
  try {
    const target = (await waitFor('the status', TIMEOUT_MS, applied)) + UNSYNCED_ENTRIES;
    await waitUntil(
      'entries that are applied before their sync',
      TIMEOUT_MS,
      async () => ((await applied()) ?? 0) >= target,
    );
    return target;
  } finally {
    // A traced process ends only when strace releases its threads.
    await Promise.all([member.kill(), end()]);
  }
}

async function checkSlowDisk(live: LiveCluster, { etcdKind, kindUnderTest }: MixedRun): Promise<void> {
  const { cluster, report, name } = live;
  if (kindUnderTest !== 'quorate' || etcdKind === 'quorate') return report.skip(name, 'it needs Quorate and etcd');
  if (report.lacks(name, programOnPath('strace'))) return;
  const [etcdMember, member] = cluster.members as [ClusterMember, ClusterMember];
  await cluster.moveLeader(etcdMember);
  await report.check(`${name}: the log says what is left out beside etcd`, () =>
    checkLimitsLogged(member, cluster.others(member)),
  );
  const applied = await killWithStalledLog(member);
  const { log, database } = await readIndexes(member);
  report.verdict(`${name}: applied entries are missing in the log, and also in the database`, [
    ...(log < applied ? [] : [`the log ends at ${log}, and so has the applied entry ${applied}`]),
    ...(database <= log ? [] : [`the log ends at ${log}, but the database has the entry ${database}`]),
  ]);
  await cluster.changeKind(member, etcdKind);
  await live.finish();
}

export const slowDiskPart: MixedPart = { name: 'slow disk', quick: true, kinds: amongEtcd, run: checkSlowDisk };
