import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred } from '@quorate/base';
import { waitUntil } from '@quorate/harness';
import { put, startCluster } from '../testing/local-cluster.ts';

const until = (holds: () => boolean) => waitUntil(String(holds), 60_000, holds);

test('a hanging disk fails the health of its own member only, and the leader names that member', async (t) => {
  const { cluster, leader } = await startCluster(t, ['a', 'b', 'c']);
  const { name, member: hanging } = cluster.follower();
  const isNamed = () => {
    const { name: leaderName = '' } = cluster.locals.find(({ member }) => member.isLeader()) ?? {};
    const sample = `quorate_network_peer_not_working{To="${hanging.memberId.toString(16)}"} 1`;
    return cluster.metrics.get(leaderName)?.expose().includes(sample) === true;
  };
  const mended = new Deferred();
  cluster.settle = (each) => (each === name ? mended.promise : undefined);
  try {
    await put(leader, 'k', 'v');
    await until(isNamed);
    await assert.rejects(hanging.checkRead(false), /hangs|too slow/);
    await hanging.checkRead(true);
    for (const member of cluster.members) if (member !== hanging) await member.checkRead(false);
  } finally {
    mended.resolve();
  }
  await until(() => !isNamed() && !hanging.serving.isUnhealthy);
  await hanging.checkRead(false);
});

test('a wiped member that waits for a dead member is not healthy, and the other members are', async (t) => {
  const { cluster } = await startCluster(t, ['a', 'b', 'c', 'd', 'e']);
  // The first member supplies the member list.
  const [wiped, dead] = cluster.locals.slice(1).filter(({ member }) => !member.isLeader());
  assert.ok(wiped !== undefined && dead !== undefined);
  cluster.disconnected.add(dead.member.memberId);
  await wiped.member.stop();
  await cluster.wipe(wiped);
  const others = cluster.locals.filter((local) => local !== wiped && local !== dead);
  const sample = `quorate_network_peer_not_working{To="${wiped.member.memberId.toString(16)}"} 1`;
  await until(() => others.every(({ name }) => cluster.metrics.get(name)?.expose().includes(sample)));
  assert.equal(wiped.member.hasLeader(), false);
  for (const { member } of others) await member.checkRead(false);
});
