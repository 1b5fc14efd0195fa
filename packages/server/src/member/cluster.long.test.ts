import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { services } from '@quorate/api';
import { SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { hashKeys } from '@quorate/state-machine';
import { createGrpcServer } from '@quorate/transport';
import { frequentSnapshots, put, putRounds, read, startCluster, until } from '../testing/local-cluster.ts';
import type { Member } from './member.ts';

const limited = { timeout: 60_000 };

/** Starts three members, and reconnects a follower after it has missed these rounds of puts. */
async function startWithLateFollower(t: TestContext, rounds: number) {
  const { cluster, leader } = await startCluster(t, ['a', 'b', 'c'], frequentSnapshots);
  const local = cluster.follower();
  const follower = local.member;
  await put(leader, 'before', '1');
  await until(() => follower.revision() === leader.revision());
  cluster.disconnected.add(follower.memberId);
  await putRounds(leader, rounds);
  cluster.disconnected.clear();
  return { cluster, leader, local, follower };
}

test(
  'three members elect a leader, replicate, forward writes and survive the loss of the leader',
  limited,
  async (t) => {
    const { cluster, leader } = await startCluster(t, ['a', 'b', 'c']);
    const { members } = cluster;
    assert.equal(members.filter((member) => member.isLeader()).length, 1);
    assert.equal(leader.cluster.members.length, 3);
    const followers = members.filter((member) => member !== leader);
    await put(leader, 'k', 'by the leader');
    await put(followers[0] as Member, 'f', 'by a follower');
    for (const member of members) {
      assert.equal(await read(member, 'k'), 'by the leader');
      assert.equal(await read(member, 'f'), 'by a follower');
    }
    assert.deepEqual(new Set(members.map((member) => member.revision())), new Set([3]));

    const ended: string[] = [];
    leader.streams.add((symbol) => ended.push(`needs a leader: ${symbol}`), true);
    leader.streams.add((symbol) => ended.push(`does not: ${symbol}`), false);
    cluster.disconnected.add(leader.memberId);
    await until(() => followers.some((member) => member.isLeader()));
    const successor = followers.find((member) => member.isLeader()) as Member;
    await put(successor, 'k', 'by the successor');
    await assert.rejects(put(leader, 'k', 'lost'), /ErrGRPCTimeout|ContextDeadlineExceeded/);
    await until(() => ended.length > 0);
    assert.deepEqual(ended, ['needs a leader: ErrGRPCNoLeader']);

    cluster.disconnected.clear();
    await until(() => members.every((member) => member.revision() === successor.revision()));
    for (const member of members) assert.equal(await read(member, 'k'), 'by the successor');
  },
);

test(
  'a follower whose missing entries are compacted receives the database while writes continue',
  limited,
  async (t) => {
    const { cluster, leader, local, follower } = await startWithLateFollower(t, 30);
    let writing = true;
    const writer = (async () => {
      for (let i = 0; writing; i++) await put(leader, 'during', `${i}`);
    })();
    await until(() => follower.revision() >= 3000);
    writing = false;
    await writer;
    await put(leader, 'after', '1');
    assert.ok(cluster.snapshotsSent > 0);
    assert.equal(await read(follower, 'k99'), '29');
    assert.equal(await read(follower, 'after'), '1');
    await until(() => follower.revision() === leader.revision());
    assert.deepEqual(await hashKeys(follower.store, 0), await hashKeys(leader.store, 0));

    // After a restart the data of the snapshot is still there.
    await follower.stop();
    await cluster.restart(local);
    assert.equal(await read(local.member, 'after'), '1');
    assert.deepEqual(cluster.errors, []);
  },
);

test(
  "a follower that is killed right after it has received the leader's snapshot restarts from it",
  limited,
  async (t) => {
    const { cluster, leader, local, follower } = await startWithLateFollower(t, 15);
    // There are no more writes, so the data of the snapshot must be durable by itself.
    await until(() => follower.revision() === leader.revision());
    assert.ok(cluster.snapshotsSent > 0);
    cluster.disconnected.add(follower.memberId);
    local.disk.crash(new SeededRandom(1), 'process');
    await follower.stop().catch(() => {});
    cluster.disconnected.clear();
    await cluster.restart(local);
    assert.equal(await read(local.member, 'k99'), '14');
  },
);

test('a member that joins an idle cluster with a compacted log serves from the snapshot alone', limited, async (t) => {
  const { cluster } = await startCluster(t, ['a'], frequentSnapshots);
  const [member] = cluster.members as [Member];
  const grpc = createGrpcServer({ clock: new NodeClock(), logger: silentLogger }, {});
  t.after(() => grpc.close());
  member.serveOn(grpc);
  const { path, request } = services.Cluster.methods.MemberAdd;
  await grpc.local.unary(path, request.encode(request.create({ peerUrls: [cluster.nextUrl], isLearner: true })));
  await putRounds(member, 20);
  const joined = await cluster.join('b');
  assert.equal(cluster.snapshotsSent, 1);
  await until(() => joined.revision() === member.revision());
  assert.deepEqual(await hashKeys(joined.store, 0), await hashKeys(member.store, 0));
  assert.deepEqual(cluster.errors, []);
});

test('writes on every member succeed while the leadership is transferred', limited, async (t) => {
  const { cluster, leader } = await startCluster(t, ['a', 'b', 'c']);
  let isTransferring = true;
  const writers = cluster.members.map(async (member) => {
    let count = 0;
    for (; isTransferring; count++) await put(member, 'k', `${count}`);
    return count;
  });
  await leader.giveUpLeadership();
  assert.equal(leader.isLeader(), false);
  isTransferring = false;
  for (const count of await Promise.all(writers)) assert.ok(count > 0);
});
