import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { createGrpcServer } from '@quorate/transport';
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
