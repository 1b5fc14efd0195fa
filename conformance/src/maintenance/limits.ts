import { waitUntil } from '@quorate/harness';
import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { MEBIBYTE } from './memory.ts';
import { call, hasLogged, put, type Scenario, threeMembers } from './scenario.ts';

const TIMEOUT_MS = 30_000;

function compactRevision(member: ClusterMember): Promise<string> {
  return call(member, 'Maintenance.HashKV', {}, (message) => String(message.compact_revision));
}

async function runAutoCompaction(cluster: Cluster): Promise<string[]> {
  const leader = await cluster.waitLeader();
  for (let i = 0; i < 5; i++) await put(leader, 'a', `${i}`);
  await waitUntil('compaction up to the last write', TIMEOUT_MS, async () => (await compactRevision(leader)) === '6');
  await waitUntil('the compaction of all members', TIMEOUT_MS, async () => {
    const all = await Promise.all(cluster.members.map(compactRevision));
    return all.every((revision) => revision === '6');
  });
  const lines = ['all are compacted at 6'];
  for (const line of ['starting auto periodic compaction', 'completed auto periodic compaction']) {
    lines.push(`${line} by ${cluster.members.filter((member) => hasLogged(member, line)).length}`);
  }
  const done = cluster.members.filter((member) => hasLogged(member, 'finished scheduled compaction'));
  lines.push(`finished scheduled compaction by ${done.length}`);
  return lines;
}

/** Checks that internal requests need no permission. */
async function runCompactionWithAuthentication(cluster: Cluster): Promise<string[]> {
  const [member] = cluster.members as [ClusterMember];
  for (let i = 0; i < 5; i++) await put(member, 'a', `${i}`);
  await call(member, 'Auth.UserAdd', { name: 'root', password: 'pw' });
  await call(member, 'Auth.RoleAdd', { name: 'root' });
  await call(member, 'Auth.UserGrantRole', { user: 'root', role: 'root' });
  const enabled = await call(member, 'Auth.AuthEnable', {});
  const isDone = (): boolean =>
    (member.server?.logTail(1000) ?? '').split('\n').some((line) => {
      return line.includes('"msg":"finished scheduled compaction"') && line.includes('"compact-revision":6');
    });
  const wasDone = isDone();
  await waitUntil('compaction up to the last write', TIMEOUT_MS, isDone);
  return [
    `enable ${enabled}, compacted before ${wasDone}, compacted after true`,
    `compact without a user ${await call(member, 'KV.Compact', { revision: 6 })}`,
    `downgrade without a user ${await call(member, 'Maintenance.Downgrade', { action: 2 })}`,
  ];
}

const QUOTA_BYTES = 2 * MEBIBYTE;
const FILL_BYTES = 10_000;
const PUTS_PER_COMMIT = 5;

/**
 * Writes until there is no space, and returns the number of accepted writes. The hash request makes the server commit,
 * because the quota check uses the committed size.
 */
async function fillDatabase(member: ClusterMember): Promise<number> {
  for (let accepted = 0; ; accepted++) {
    if (accepted % PUTS_PER_COMMIT === 0) await call(member, 'Maintenance.Hash', {});
    const result = await put(member, `k${accepted % 3}`, 'x'.repeat(FILL_BYTES));
    if (result !== 'ok') return accepted;
  }
}

async function runOutOfSpace(cluster: Cluster, note: (text: string) => void): Promise<string[]> {
  const [member] = cluster.members as [ClusterMember];
  const lines: string[] = [];
  const accepted = await fillDatabase(member);
  const revision = accepted + 1;
  note(`${accepted} puts of ${FILL_BYTES} bytes in ${QUOTA_BYTES}`);
  lines.push(`accepted writes fit the quota: ${accepted > 150 && accepted < 230}`);
  const alarms = (): Promise<string> =>
    call(member, 'Maintenance.Alarm', {}, (message) => `${(message.alarms as unknown[]).length} alarms`);
  lines.push(await alarms());
  lines.push(`small put ${await put(member, 'a', '1')}`);
  lines.push(`delete ${await call(member, 'KV.DeleteRange', { key: Buffer.from('k0') })}`);
  lines.push(`compact ${await call(member, 'KV.Compact', { revision, physical: true })}`);
  lines.push(`defragment ${await call(member, 'Maintenance.Defragment', {})}`);
  lines.push(`put ${await put(member, 'a', '1')}`);
  lines.push(`disarm ${await call(member, 'Maintenance.Alarm', { action: 2, memberID: member.id, alarm: 1 })}`);
  lines.push(`put ${await put(member, 'a', '1')}`);
  const again = await fillDatabase(member);
  lines.push(`same capacity as before: ${Math.abs(again - accepted) < 15}`);
  for (const line of ['enabled backend quota', 'finished defragmenting directory']) {
    lines.push(`${hasLogged(member, line) ? 'logged' : 'not logged'}: ${line}`);
  }
  return lines;
}

/** Writes until `isOver` returns true. Returns the number of writes and their errors. */
async function writeUntil(member: ClusterMember, isOver: () => boolean): Promise<{ count: number; failed: string[] }> {
  const failed = new Set<string>();
  let count = 0;
  for (; !isOver(); count++) {
    const result = await put(member, `w${count % 50}`, 'x'.repeat(20_000));
    if (result !== 'ok') failed.add(result);
  }
  return { count, failed: [...failed] };
}

/** Runs maintenance operations on members that serve clients. */
async function runOperations(cluster: Cluster, note: (text: string) => void): Promise<string[]> {
  const leader = await cluster.waitLeader();
  const [follower, third] = cluster.others(leader) as [ClusterMember, ClusterMember];
  // Writes data to defragment and to send.
  for (let i = 0; i < 300; i++) await put(leader, `w${i % 50}`, 'x'.repeat(20_000));
  let isOver = false;
  const writing = writeUntil(third, () => isOver);
  const lines: string[] = [];
  for (const member of [leader, follower, third]) {
    lines.push(`defragment ${await call(member, 'Maintenance.Defragment', {})}`);
  }
  const { messages, end } = await follower.connection.serverStream('Maintenance.Snapshot', {});
  const blobs = messages.map((message) => (message.blob as Buffer).length);
  const total = blobs.slice(0, -1).reduce((sum, length) => sum + length, 0);
  lines.push(
    `snapshot ${end.code}, complete ${total === (blobs[0] as number) + Number(messages[0]?.remaining_bytes) && blobs.at(-1) === 32}`,
  );
  lines.push(
    `move requested from a follower ${await call(follower, 'Maintenance.MoveLeader', { targetID: third.id })}`,
  );
  lines.push(`move to an unknown member ${await call(leader, 'Maintenance.MoveLeader', { targetID: 4711 })}`);
  lines.push(`move to itself ${await call(leader, 'Maintenance.MoveLeader', { targetID: leader.id })}`);
  isOver = true;
  const { count, failed } = await writing;
  note(`${count} concurrent writes`);
  lines.push(`writes that failed: ${failed.join(', ') || 'none'}`);
  lines.push(`move ${await call(leader, 'Maintenance.MoveLeader', { targetID: follower.id })}`);
  const newLeader = await cluster.waitLeader();
  lines.push(`leader: ${newLeader === follower ? 'the requested member' : newLeader.name}`);
  lines.push(`hashes differ: ${(await cluster.compareHashes()).join(', ') || 'no'}`);
  return lines;
}

/** Restarts a member whose database is mostly free space. */
async function restartWithThreshold(cluster: Cluster, thresholdMib: number): Promise<string[]> {
  const [member] = cluster.members as [ClusterMember];
  const size = (): Promise<number> =>
    call(member, 'Maintenance.Status', {}, (message) => String(message.dbSize)).then(Number);
  for (let i = 0; i < 40; i++) await put(member, 'k', 'x'.repeat(100_000));
  await call(member, 'KV.Compact', { revision: 41, physical: true });
  await call(member, 'Maintenance.Hash', {});
  const before = await size();
  await member.stop();
  member.flags = [`--bootstrap-defrag-threshold-megabytes=${thresholdMib}`];
  member.start();
  await cluster.waitHealthy();
  return [
    `smaller: ${(await size()) < before / 2}`,
    ...['Skipping defragmentation', 'defragmenting', 'finished defragmenting directory'].map(
      (line) => `${line}: ${hasLogged(member, line)}`,
    ),
    `range ${await call(member, 'KV.Range', { key: Buffer.from('k') }, (message) => `finds ${message.count}`)}`,
  ];
}

function startDefragmentationScenario(thresholdMib: number, isDone: boolean): Scenario {
  return {
    name: `a member ${isDone ? 'defragments above' : 'does not defragment below'} the threshold at its start`,
    expected: [
      `smaller: ${isDone}`,
      `Skipping defragmentation: ${!isDone}`,
      `defragmenting: ${isDone}`,
      `finished defragmenting directory: ${isDone}`,
      'range finds 1',
    ],
    run: (cluster) => restartWithThreshold(cluster, thresholdMib),
  };
}

export const limitScenarios: readonly Scenario[] = [
  {
    name: 'periodic auto-compaction compacts all members',
    expected: [
      'all are compacted at 6',
      'starting auto periodic compaction by 1',
      'completed auto periodic compaction by 1',
      'finished scheduled compaction by 3',
    ],
    kinds: threeMembers,
    args: ['--auto-compaction-retention=1s'],
    run: runAutoCompaction,
  },
  {
    name: 'auto-compaction needs no user with authentication',
    expected: [
      'enable ok, compacted before false, compacted after true',
      'compact without a user INVALID_ARGUMENT etcdserver: user name is empty',
      'downgrade without a user INVALID_ARGUMENT etcdserver: user name is empty',
    ],
    args: ['--auto-compaction-retention=4s'],
    run: runCompactionWithAuthentication,
  },
  {
    name: 'maintenance operations do not interrupt writes',
    expected: [
      'defragment ok',
      'defragment ok',
      'defragment ok',
      'snapshot OK, complete true',
      'move requested from a follower FAILED_PRECONDITION etcdserver: not leader',
      'move to an unknown member FAILED_PRECONDITION etcdserver: bad leader transferee',
      'move to itself ok',
      'writes that failed: none',
      'move ok',
      'leader: the requested member',
      'hashes differ: no',
    ],
    kinds: threeMembers,
    run: runOperations,
  },
  {
    name: 'writes fail without space and succeed after defragmentation',
    expected: [
      'accepted writes fit the quota: true',
      '1 alarms',
      'small put RESOURCE_EXHAUSTED etcdserver: mvcc: database space exceeded',
      'delete ok',
      'compact ok',
      'defragment ok',
      'put RESOURCE_EXHAUSTED etcdserver: mvcc: database space exceeded',
      'disarm ok',
      'put ok',
      'same capacity as before: true',
      'logged: enabled backend quota',
      'logged: finished defragmenting directory',
    ],
    args: [`--quota-backend-bytes=${QUOTA_BYTES}`],
    run: runOutOfSpace,
  },
  startDefragmentationScenario(1, true),
  startDefragmentationScenario(100, false),
];
