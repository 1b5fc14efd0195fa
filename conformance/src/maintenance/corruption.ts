import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ServerKind, tampered, waitUntil } from '@quorate/harness';
import type { Message } from '../grpc/services.ts';
import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { waitFor } from '../support/wait-for.ts';
import { besideEtcd, call, hasLogged, put, type Scenario, threeMembers } from './scenario.ts';

const ORIGINAL_VALUE = 'value as it was put';
const CHANGED_VALUE = 'value as it is not!';
const CORRUPT = 2;
const ALARM_TIMEOUT_MS = 30_000;

/** Replaces a value in the database of a stopped member. */
function corruptDatabase(member: ClusterMember): void {
  const path = join(member.dataDir, 'member', 'snap', 'db');
  writeFileSync(path, tampered(readFileSync(path), ORIGINAL_VALUE, CHANGED_VALUE));
}

/** Writes a value, changes it in the database of a follower and restarts the follower. */
async function corruptFollower(cluster: Cluster): Promise<ClusterMember> {
  const leader = await cluster.waitLeader();
  const [follower] = cluster.others(leader) as [ClusterMember];
  await put(leader, 'tampered', ORIGINAL_VALUE);
  await cluster.compareHashes();
  await follower.stop();
  corruptDatabase(follower);
  follower.start();
  return follower;
}

async function alarms(member: ClusterMember, nameOf: (id: string) => string): Promise<string> {
  return call(member, 'Maintenance.Alarm', {}, (message) => {
    const listed = message.alarms as Message[];
    return listed
      .map(({ alarm, memberID }) => `${Number(alarm) === CORRUPT ? 'CORRUPT' : alarm} of ${nameOf(String(memberID))}`)
      .join(', ');
  });
}

async function waitForAlarm(cluster: Cluster, trigger: (leader: ClusterMember) => Promise<void>): Promise<string[]> {
  const lines: string[] = [];
  const follower = await corruptFollower(cluster);
  await cluster.waitHealthy();
  const leader = await cluster.waitLeader();
  await trigger(leader);
  const nameOf = (id: string): string => (id === follower.id ? 'the corrupted member' : id);
  lines.push(await waitFor('an alarm', ALARM_TIMEOUT_MS, async () => (await alarms(leader, nameOf)) || undefined));
  lines.push(`put ${await put(leader, 'x', '1')}`);
  lines.push(`delete ${await call(leader, 'KV.DeleteRange', { key: Buffer.from('x') })}`);
  lines.push(`compact ${await call(leader, 'KV.Compact', { revision: 2 })}`);
  lines.push(`range ${await call(leader, 'KV.Range', { key: Buffer.from('x') })}`);
  lines.push(`hash ${await call(leader, 'Maintenance.HashKV', {})}`);
  lines.push(`defragment ${await call(leader, 'Maintenance.Defragment', {})}`);
  const health = await fetch(`http://${leader.endpoint}/health`);
  lines.push(`health ${health.status} ${(await health.text()).trim()}`);
  await call(leader, 'Maintenance.Alarm', { action: 2, memberID: follower.id, alarm: 2 });
  return lines;
}

const resultsWithAlarm = [
  'put DATA_LOSS etcdserver: corrupt cluster',
  'delete DATA_LOSS etcdserver: corrupt cluster',
  'compact DATA_LOSS etcdserver: corrupt cluster',
  'range ok',
  'hash ok',
  'defragment ok',
  'health 503 {"health":"false","reason":"ALARM CORRUPT"}',
];

function alarmScenario(
  name: string,
  kinds: (kind: ServerKind) => readonly ServerKind[],
  args: readonly string[],
  line: string,
  trigger: (leader: ClusterMember) => Promise<void> = async () => undefined,
): Scenario {
  return {
    name,
    expected: ['CORRUPT of the corrupted member', ...resultsWithAlarm, `logged: ${line}`],
    kinds,
    args,
    run: async (cluster) => {
      const lines = await waitForAlarm(cluster, trigger);
      const isLogged = cluster.members.some((member) => hasLogged(member, line));
      return [...lines, `${isLogged ? 'logged' : 'not logged'}: ${line}`];
    },
  };
}

async function runInitialCheck(cluster: Cluster): Promise<string[]> {
  const lines: string[] = [];
  // A member with intact data starts.
  const leader = await cluster.waitLeader();
  const [intact] = cluster.others(leader) as [ClusterMember];
  await intact.stop();
  intact.start();
  await cluster.waitHealthy();
  lines.push(
    `an intact member passes the check: ${hasLogged(intact, 'initial corruption checking passed; no corruption')}`,
  );
  const corrupted = await corruptFollower(cluster);
  await waitUntil('the corrupted member to exit', ALARM_TIMEOUT_MS, () => !corrupted.isRunning);
  lines.push(`the corrupted member exits with ${await corrupted.child.expectExit()}`);
  lines.push(`logs the hashes: ${hasLogged(corrupted, 'found different hash values from remote peer')}`);
  lines.push(`logs the failed check: ${hasLogged(corrupted, 'checkInitialHashKV failed')}`);
  const log = `${corrupted.server?.child.stdout}${corrupted.server?.child.stderr}`;
  lines.push(
    `logs its ID: ${log.includes(`${BigInt(corrupted.id).toString(16)} found data inconsistency with peers`)}`,
  );
  lines.push(`alarms: ${await alarms(await cluster.waitLeader(), (id) => id)}`);
  return lines;
}

const compactionArgs = ['--feature-gates=CompactHashCheck=true', '--compact-hash-check-time=1s'];

async function compact(leader: ClusterMember): Promise<void> {
  await put(leader, 'after', '1');
  await call(leader, 'KV.Compact', { revision: 2, physical: true });
}

export const corruptionScenarios: readonly Scenario[] = [
  alarmScenario(
    'the periodic check detects corruption',
    threeMembers,
    ['--corrupt-check-time=1s'],
    'same compact revision then hashes must match',
  ),
  alarmScenario(
    'the check after a compaction detects corruption',
    threeMembers,
    compactionArgs,
    'Detected compaction hash mismatch',
    compact,
  ),
  alarmScenario(
    'the check after a compaction detects corruption in a cluster with etcd',
    besideEtcd,
    compactionArgs,
    'Detected compaction hash mismatch',
    compact,
  ),
  {
    name: 'the initial check detects corruption',
    expected: [
      'an intact member passes the check: true',
      'the corrupted member exits with 1',
      'logs the hashes: true',
      'logs the failed check: true',
      'logs its ID: true',
      'alarms: ',
    ],
    kinds: threeMembers,
    args: ['--feature-gates=InitialCorruptCheck=true'],
    run: runInitialCheck,
  },
];
