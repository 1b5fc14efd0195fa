import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { frequentSnapshots, LocalCluster, putRounds, read, until } from '../testing/local-cluster.ts';
import type { Member } from './member.ts';

test('a snapshot of etcd with keys of the v2 API is installed and reported, and the member starts again', {
  timeout: 60_000,
}, async (t) => {
  const cluster = new LocalCluster(['a', 'b', 'c'], [...frequentSnapshots, '--election-timeout=500']);
  const differences: unknown[] = [];
  cluster.peerVersion = { server: '3.4.23' };
  cluster.logger = { ...silentLogger, error: (_message, fields) => differences.push(fields?.difference) };
  cluster.editSnapshot = (message) => {
    const snapshot = message.snapshot ?? assert.fail('the message has no snapshot');
    const store = JSON.parse(utf8FromBytes(snapshot.data));
    store.Root.Children['1'].Children = { key: { Value: 'v', Children: null } };
    return { ...message, snapshot: { ...snapshot, data: utf8ToBytes(JSON.stringify(store)) } };
  };
  t.after(() => cluster.stop());
  await cluster.start();
  const follower = cluster.follower();
  cluster.disconnected.add(follower.member.memberId);
  await putRounds(cluster.leader() as Member, 30);
  cluster.disconnected.clear();
  await until(() => cluster.errors.length > 0 || (differences.length > 0 && follower.member.revision() > 3_000));
  assert.deepEqual([cluster.errors, differences[0]], [[], 'v2-keys']);
  await follower.member.stop();
  await cluster.restart(follower);
  assert.equal(await read(follower.member, 'k0'), '29');
});
