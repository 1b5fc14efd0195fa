import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { LocalCluster, type LocalMember, put, read, until } from '../testing/local-cluster.ts';
import type { Member } from './member.ts';

const timeout = 20_000;

/** Returns a cluster whose first follower installs a snapshot until `finish` is called. */
async function clusterWithRestore(t: TestContext) {
  // A transfer at a shutdown has only a few election timeouts, also on a busy machine.
  const flags = ['--snapshot-count=100', '--snapshot-catchup-entries=20', '--election-timeout=500'];
  const cluster = new LocalCluster(['a', 'b', 'c'], flags);
  let finish = () => {};
  const finished = new Promise<void>((resolve) => {
    finish = resolve;
  });
  t.after(() => {
    finish();
    return cluster.stop();
  });
  await cluster.start();
  const leader = cluster.leader() as Member;
  const [{ member: restoring, disk }, { member: follower }] = leader.cluster.voters
    .filter(({ id }) => id !== leader.memberId)
    .map(({ id }) => cluster.locals.find(({ member }) => member.memberId === id)) as [LocalMember, LocalMember];
  cluster.disconnected.add(restoring.memberId);
  for (let i = 0; i < 5; i++) await Promise.all(Array.from({ length: 100 }, (_, k) => put(leader, `k${k}`, `${i}`)));
  await until(() => follower.revision() === leader.revision());
  await new Promise<void>((began) => {
    const rename = disk.rename.bind(disk);
    t.mock.method(disk, 'rename', async (from: string, to: string) => {
      if (from.endsWith('.snap.db')) {
        began();
        await finished;
      }
      return rename(from, to);
    });
    cluster.disconnected.clear();
  });
  return { cluster, leader, follower, restoring, finish };
}

test('the other members elect a leader and commit while a member installs a snapshot', { timeout }, async (t) => {
  const { cluster, leader, follower, restoring, finish } = await clusterWithRestore(t);
  cluster.disconnected.add(leader.memberId);
  await until(() => follower.isLeader() || t.signal.aborted);
  await put(follower, 'during', '1');
  finish();
  assert.equal(await read(restoring, 'during'), '1');
  assert.deepEqual(cluster.errors, []);
});

test('a leader that stops hands over to the member that does not install a snapshot', { timeout }, async (t) => {
  const { leader, follower } = await clusterWithRestore(t);
  await leader.giveUpLeadership();
  assert.ok(follower.isLeader());
});
