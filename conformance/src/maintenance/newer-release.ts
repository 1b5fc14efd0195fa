// Gives the files of the newest alpha of etcd 3.8 to Quorate's server and tools.
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { commandOf, etcd38Program, etcdAt, fileDigests, type ServerKind, waitUntil } from '@quorate/harness';
import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { etcdctlFor, runTool, waitForColumn } from './etcdctl.ts';
import type { ReleaseCheck } from './release-check.ts';

const TIMEOUT_MS = 30_000;
const KEYS = 6;
const namesVersion = /The data is from etcd 3\.8,/;

const etcd38 = (): ServerKind => etcdAt(commandOf(etcd38Program()));

/** Writes keys when the first member has this storage version. */
async function fill(cluster: Cluster, version: string): Promise<ClusterMember> {
  const member = cluster.members[0] as ClusterMember;
  const etcdctl = etcdctlFor(member);
  await waitForColumn(etcdctl, 'STORAGE VERSION', version);
  for (let index = 0; index < KEYS; index++) await etcdctl(`put key${index} value`);
  return member;
}

async function checkOpens(cluster: Cluster, member: ClusterMember): Promise<void> {
  await cluster.changeKind(member, 'quorate');
  assert.equal(await etcdctlFor(member)('get key --prefix --print-value-only'), 'value\n'.repeat(KEYS));
}

async function checkRefused(member: ClusterMember, directory: string): Promise<void> {
  const before = fileDigests(member.dataDir);
  const withoutLog = ['--autopilot', `--wal-dir=${join(directory, 'no-wal')}`];
  const hasVersion = /storage version +3\.8\.0/.test((await runTool('etcdutl', 'inspect', member.dataDir)).stdout);
  member.kind = 'quorate';
  for (const args of [[], ['--autopilot'], ['--force-new-cluster'], ...(hasVersion ? [withoutLog] : [])]) {
    member.flags = args;
    member.start();
    await waitUntil(`the member with [${args}] to exit`, TIMEOUT_MS, async () => !member.isRunning);
    assert.equal(await member.child.expectExit(), 1);
    assert.match(member.child.log, namesVersion);
    assert.deepEqual(fileDigests(member.dataDir), before, `with [${args}]`);
  }
}

async function checkTools({ dataDir }: ClusterMember): Promise<void> {
  const before = fileDigests(dataDir);
  const database = join(dataDir, 'member', 'snap', 'db');
  for (const [exit, output, ...args] of [
    [0, /storage version +3\.8\.0/, 'inspect', dataDir],
    [0, new RegExp(`, ${KEYS + 1}, `), 'hashkv', database],
    [0, /"version":"3\.8\.0"/, 'snapshot', 'status', '-w', 'json', database],
    [1, /"3\.8\.0" is not supported/, 'migrate', '--target-version=3.7', `--data-dir=${dataDir}`],
    [2, namesVersion, 'defrag', `--data-dir=${dataDir}`],
  ] as const) {
    const result = await runTool('etcdutl', ...args);
    assert.match(result.stdout + result.stderr, output);
    assert.equal(result.exit, exit, args[0]);
    assert.deepEqual(fileDigests(dataDir), before, args[0]);
  }
}

/** Does what the message says. */
async function followAdvice(cluster: Cluster, member: ClusterMember, end: 'stop' | 'kill' = 'stop'): Promise<void> {
  await cluster.changeKind(member, etcd38());
  const etcdctl = etcdctlFor(member);
  await waitForColumn(etcdctl, 'STORAGE VERSION', '3.8.0');
  await etcdctl('downgrade enable 3.7');
  await waitForColumn(etcdctl, 'STORAGE VERSION', '3.7.0');
  await member[end]();
  await checkOpens(cluster, member);
}

function checkOf(name: string, args: readonly string[], run: ReleaseCheck['run']): ReleaseCheck {
  return {
    name: `releases: ${name}`,
    needs: () => [etcd38Program()],
    kinds: () => [etcd38()],
    args: (kind) => (kind === 'quorate' ? [] : args),
    run,
  };
}

const directoryChecks = (['stop', 'kill'] as const).flatMap((end) =>
  [false, true].map((hasSnapshot) =>
    checkOf(
      `a directory of etcd 3.8 stays unchanged after a ${end}, ${hasSnapshot ? 'with' : 'without'} a Raft snapshot`,
      hasSnapshot ? ['--snapshot-count=3'] : [],
      async (cluster, directory) => {
        const member = await fill(cluster, '3.8.0');
        // A snapshot for a client makes etcd commit its database.
        await etcdctlFor(member)(`snapshot save ${join(directory, 'unused.db')}`);
        await member[end]();
        const names = readdirSync(join(member.dataDir, 'member', 'snap'));
        assert.equal(
          names.some((name) => name.endsWith('.snap')),
          hasSnapshot,
        );
        await checkRefused(member, directory);
        await checkTools(member);
        await followAdvice(cluster, member, end);
      },
    ),
  ),
);

async function killBeforeCommit(cluster: Cluster, directory: string): Promise<void> {
  const member = cluster.members[0] as ClusterMember;
  await waitUntil('the cluster version', TIMEOUT_MS, async () => (await member.clusterVersion()) === '3.8.0');
  await member.kill();
  assert.match((await runTool('etcdutl', 'inspect', member.dataDir)).stdout, /cluster version +unknown/);
  await checkRefused(member, directory);
}

async function restoreSnapshot(cluster: Cluster, directory: string): Promise<void> {
  const member = await fill(cluster, '3.8.0');
  const path = join(directory, 'saved.db');
  await etcdctlFor(member)(`snapshot save ${path}`);
  await member.stop();
  member.removeData();
  const { name, peerUrl, dataDir } = member;
  const flags = [`--name=${name}`, `--initial-cluster=${name}=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
  const { exit, stderr } = await runTool('etcdutl', 'snapshot', 'restore', path, `--data-dir=${dataDir}`, ...flags);
  assert.match(stderr, namesVersion);
  assert.equal(exit, 0);
  await checkRefused(member, directory);
  await followAdvice(cluster, member);
}

/** The other member keeps the cluster version at 3.7. */
async function replaceBeside37(cluster: Cluster): Promise<void> {
  const member = await fill(cluster, '3.7.0');
  await member.kill();
  await checkOpens(cluster, member);
  assert.deepEqual(await cluster.compareHashes(), []);
}

export const newerReleaseChecks: readonly ReleaseCheck[] = [
  ...directoryChecks,
  checkOf(
    'a directory of etcd 3.8 stays unchanged if only its log has the version',
    ['--backend-batch-interval=1h'],
    killBeforeCommit,
  ),
  checkOf('a snapshot of etcd 3.8 is restored with a warning, and opens after a downgrade', [], restoreSnapshot),
  {
    ...checkOf('a directory of etcd 3.8 opens in a cluster of version 3.7', ['--snapshot-count=3'], replaceBeside37),
    kinds: () => [etcd38(), 'quorate'],
  },
];
