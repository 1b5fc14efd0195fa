import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { createGrpcServer } from '@quorate/transport';
import { proposeRequest, RequestField } from '../replica/proposals.ts';
import { LocalCluster, put, read, until } from '../testing/local-cluster.ts';
import { clusterVersion } from '../version.ts';
import type { Member } from './member.ts';

/** Adds a member to the cluster. Returns the number of snapshots that it needs to catch up. */
async function snapshotsToJoin(cluster: LocalCluster, name: string): Promise<number> {
  const before = cluster.snapshotsSent;
  const server = createGrpcServer({ clock: new NodeClock(), logger: silentLogger });
  cluster.members[0]?.serveOn(server);
  const request = etcdserverpb.MemberAddRequest.encode({ peerUrls: [cluster.nextUrl], isLearner: false });
  await server.local.unary(services.Cluster.methods.MemberAdd.path, request);
  server.close();
  assert.equal(await read(await cluster.join(name), 'k'), 'v');
  return cluster.snapshotsSent - before;
}

for (const release of [undefined, '3.5.7']) {
  const result = release === undefined ? 'reads a short log' : 'gets a snapshot after an old etcd, also after restarts';
  test(`a new member ${result}`, { timeout: 60_000 }, async (t) => {
    const cluster = new LocalCluster(['a', 'b', 'c'], ['--election-timeout=500', '--strict-reconfig-check=false']);
    const quorate = cluster.peerVersion;
    if (release !== undefined) cluster.peerVersion = { server: release };
    t.after(() => cluster.stop());
    await cluster.start();
    await until(() => cluster.members.every((member) => member.cluster.version !== undefined));
    await put(cluster.leader() as Member, 'k', 'v');
    const restart = async () => {
      await cluster.stop();
      await Promise.all(cluster.locals.map((local) => cluster.restart(local)));
    };
    cluster.peerVersion = quorate;
    await restart();
    await until(() => cluster.members.every((member) => member.cluster.version === clusterVersion));
    assert.equal((await snapshotsToJoin(cluster, 'd')) > 0, release !== undefined);
    await restart();
    assert.equal((await snapshotsToJoin(cluster, 'e')) > 0, release !== undefined);
  });
}

test('no entry with text that is not UTF-8 stays after the last snapshot, or reaches a new member', {
  timeout: 60_000,
}, async (t) => {
  const cluster = new LocalCluster(['a'], ['--election-timeout=500', '--strict-reconfig-check=false']);
  const saved: unknown[] = [];
  cluster.logger = {
    ...silentLogger,
    info: (_message, fields) => fields?.['snapshot-index'] !== undefined && saved.push(fields['snapshot-index']),
  };
  t.after(() => cluster.stop());
  await cluster.start();
  await until(() => cluster.members[0]?.cluster.version !== undefined);
  const member = cluster.leader() as Member;
  await put(member, 'k', 'v');
  const deleteUser = (name: string) =>
    proposeRequest(member.proposals, RequestField.authUserDelete, etcdserverpb.AuthUserDeleteRequest.encode({ name }));
  await deleteUser('jürgen');
  const first = member.store.backend.consistentIndex + 1;
  // The later entries arrive while the first snapshot is in progress.
  for (let i = 0; i < 3; i++) await deleteUser('j\udcfcrgen');
  await until(() => saved.includes(first + 2));
  assert.equal(saved[0], first);
  assert.ok((await snapshotsToJoin(cluster, 'b')) > 0);
});
