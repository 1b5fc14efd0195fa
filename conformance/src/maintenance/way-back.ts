// Follows the steps of "Return to etcd" in docs/upgrades.md.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryDir, type ServerKind, serverProgram, waitUntil } from '@quorate/harness';
import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { type Etcdctl, etcdctlFor, statusCommand, waitForColumn } from './etcdctl.ts';
import type { ReleaseCheck } from './release-check.ts';
import { call } from './scenario.ts';

const HEALTH_TIMEOUT_MS = 60_000;

const argsOf = (kind: ServerKind) => ['--bcrypt-cost=4', ...(kind === 'quorate' ? ['--autopilot'] : [])];
const asRoot = (member: ClusterMember): Etcdctl => etcdctlFor(member, '--user=root:secret');

/** Writes keys, a lease, a role and a user with this name. */
async function write(etcdctl: Etcdctl, name: string): Promise<void> {
  const lease = (await etcdctl('lease grant 3600')).split(' ')[1];
  for (const command of [
    `put ${name}/key first`,
    `put ${name}/key second`,
    `put ${name}/leased value --lease=${lease}`,
    `role add ${name}`,
    `role grant-permission ${name} read ${name}/ --prefix`,
    `user add ${name}:password`,
    `user grant-role ${name} ${name}`,
  ])
    await etcdctl(command);
}

/** Returns the keys with their revisions, the leases and the users. */
async function read(etcdctl: Etcdctl): Promise<unknown> {
  const { kvs } = JSON.parse(await etcdctl('get / --from-key -w json'));
  const leases = (await etcdctl('lease list')).split('\n').sort();
  return { kvs, leases, users: await etcdctl('user list') };
}

/** Replaces the members one at a time, and checks that each new member has the same data. */
async function replaceAll(cluster: Cluster, kind: ServerKind): Promise<void> {
  const before = await read(asRoot(cluster.members[0] as ClusterMember));
  for (const member of cluster.members) {
    await member.stop();
    member.kind = kind;
    member.flags = argsOf(kind);
    member.start();
    // The cluster's own checks of health send no user.
    await waitUntil(`${member.name} with ${kind} to be healthy`, HEALTH_TIMEOUT_MS, () =>
      asRoot(member)('endpoint health --cluster').then(
        () => true,
        () => false,
      ),
    );
    assert.deepEqual(await read(asRoot(member)), before, `${member.name} with ${kind}`);
  }
}

async function checkUsersAndLeases(member: ClusterMember, names: readonly string[]): Promise<void> {
  const root = asRoot(member);
  for (const name of names) {
    const user = etcdctlFor(member, `--user=${name}:password`);
    assert.equal(await user(`get ${name}/key --print-value-only`), 'second\n');
    await assert.rejects(user(`put ${name}/key third`), /permission denied/);
    await assert.rejects(user('get other'), /permission denied/);
    const lease = /"Lease" : (\d+)/.exec(await root(`get ${name}/leased -w fields`))?.[1] ?? assert.fail(name);
    await root(`lease revoke ${BigInt(lease).toString(16)}`);
    assert.equal(await root(`get ${name}/leased`), '');
  }
}

async function moveAndReturn(cluster: Cluster, directory: string): Promise<void> {
  const page = readFileSync(join(repositoryDir, 'docs', 'upgrades.md'), 'utf8');
  const onPage = (text: string): string => (page.includes(text) ? text : assert.fail(`the page lacks ${text}`));
  const first = cluster.members[0] as ClusterMember;
  const etcdctl = asRoot(first);
  for (const command of ['user add root:secret', 'user grant-role root root', 'auth enable'])
    await etcdctlFor(first)(command);
  await write(etcdctl, 'etcd35');
  await replaceAll(cluster, 'quorate');
  await waitForColumn(etcdctl, 'STORAGE VERSION', '3.7.0');
  await write(etcdctl, 'quorate');

  onPage(statusCommand);
  for (const [version, kind] of [
    ['3.6', 'etcd36'],
    ['3.5', 'etcd35'],
  ] as const) {
    await etcdctl(`snapshot save ${join(directory, `before-${version}.db`)}`);
    await etcdctl(onPage(`downgrade enable ${version}`));
    await waitForColumn(etcdctl, onPage('STORAGE VERSION'), onPage(`${version}.0`));
    // These entries come after the snapshot of the downgrade, so the older release reads them from the log.
    await write(etcdctl, `before-${kind}`);
    await replaceAll(cluster, kind);
    await waitForColumn(etcdctl, onPage('DOWNGRADE ENABLED'), 'false');
  }

  assert.equal(await first.clusterVersion(), '3.5.0');
  await checkUsersAndLeases(first, ['etcd35', 'quorate', 'before-etcd36', 'before-etcd35']);
  // A read waits until its member has applied all writes.
  for (const member of cluster.members) await asRoot(member)('get other');
  const hashes = JSON.parse(await etcdctl('endpoint hashkv --cluster -w json')) as { HashKV: { hash: number } }[];
  assert.deepEqual(
    hashes.map(({ HashKV }) => HashKV.hash),
    cluster.members.map(() => hashes[0]?.HashKV.hash),
  );
}

export const wayBackCheck: ReleaseCheck = {
  name: 'releases: a cluster from etcd 3.5 returns to 3.5 through 3.6',
  needs: () => [serverProgram('etcd35'), serverProgram('etcd36')],
  kinds: () => ['etcd35', 'etcd35', 'etcd35'],
  args: argsOf,
  run: moveAndReturn,
};

async function killAfterDowngrade(cluster: Cluster): Promise<void> {
  const member = cluster.members[0] as ClusterMember;
  const etcdctl = etcdctlFor(member);
  await waitForColumn(etcdctl, 'STORAGE VERSION', '3.7.0');
  await write(etcdctl, 'quorate');
  const before = await read(etcdctl);
  await etcdctl('downgrade enable 3.6');
  await waitUntil('the storage version 3.6', HEALTH_TIMEOUT_MS, async () => {
    const version = await call(member, 'Maintenance.Status', {}, ({ storageVersion }) => String(storageVersion));
    return version === '3.6.0';
  });
  await member.kill();
  member.kind = 'etcd36';
  member.start();
  await cluster.waitHealthy();
  assert.deepEqual(await read(etcdctl), before);
}

export const killedDowngradeCheck: ReleaseCheck = {
  name: 'releases: etcd 3.6 opens the files of a member that is killed as soon as it shows that storage version',
  needs: () => [serverProgram('etcd36')],
  kinds: () => ['quorate'],
  args: () => ['--bcrypt-cost=4'],
  run: killAfterDowngrade,
};
