import assert from 'node:assert/strict';
import { test } from 'node:test';
import { restartCode } from '@quorate/autopilot';
import { hasCode } from '@quorate/base';
import { peerUrlOf, startTimed, TimedCluster, TimedMember } from './testing/timed-cluster.ts';

const autopilot = ['--autopilot', '--initial-cluster-token=secret'];
const directoryOf = ({ member }: TimedMember) => `${member.config.dataDir}/member`;
const urlsOf = ({ member }: TimedMember) => member.cluster.voters.flatMap(({ peerUrls }) => peerUrls).sort();

test('founders form one cluster, a further member joins it, and a member without files returns under a new id', async (t) => {
  const { cluster, leader, follower } = await startTimed(t, { size: 3, flags: autopilot });
  await leader.put('a');
  const joiner = new TimedMember(cluster, 3);
  cluster.nodes.push(joiner);
  await cluster.restart(joiner, `--join=${peerUrlOf(0)}`);
  await cluster.until(() => leader.member.cluster.voters.length === 4);
  assert.deepEqual([joiner.has('a'), joiner.member.clusterId], [true, leader.member.clusterId]);

  const oldId = follower.id;
  await follower.disk.removeAll(directoryOf(follower));
  await cluster.until(() => follower.failures.length > 0);
  assert.deepEqual(
    follower.failures.map((error) => hasCode(error, restartCode)),
    [true],
  );
  await cluster.stop(follower).catch(() => {});
  await cluster.restart(follower);
  await cluster.until(() => leader.member.cluster.voters.some(({ id }) => id === follower.id));
  assert.deepEqual(
    [follower.id === oldId, follower.has('a'), urlsOf(leader)],
    [false, true, [0, 1, 2, 3].map(peerUrlOf)],
  );
});

test('a late founder with the autopilot recognizes a cluster without the autopilot by its id', async (t) => {
  const cluster = new TimedCluster(t, { size: 3, flags: ['--initial-cluster-token=secret'] });
  const [late, ...early] = cluster.nodes as [TimedMember, TimedMember, TimedMember];
  for (const node of early) await cluster.open(node);
  await cluster.wait(Promise.all(early.map(({ member }) => member.start())));
  await early[0].put('a');
  await cluster.restart(late, '--autopilot');
  assert.deepEqual([late.has('a'), late.member.clusterId], [true, early[0].member.clusterId]);
});

test('a single member with the autopilot reports its own failure, because nobody can replace its files', async (t) => {
  const { cluster, leader } = await startTimed(t, { flags: autopilot });
  await leader.disk.removeAll(directoryOf(leader));
  await cluster.until(() => leader.failures.length > 0);
  assert.deepEqual(
    leader.failures.map((error) => hasCode(error, 'member/directory-lost')),
    [true],
  );
  await cluster.stop(leader).catch(() => {});
});

test('the autopilot forces no cluster without data, and none beside a majority', async (t) => {
  const empty = new TimedCluster(t, { size: 2, flags: autopilot });
  await assert.rejects(empty.open(empty.nodes[0] as TimedMember, '--force-new-cluster'), /force-new-cluster/);
  const { cluster, follower } = await startTimed(t, { size: 3, flags: autopilot });
  await cluster.stop(follower);
  await assert.rejects(cluster.open(follower, '--force-new-cluster'), /the cluster has a majority/);
  const { id } = follower;
  await cluster.restart(follower);
  assert.equal(follower.id, id);
});

test('a member with the autopilot publishes its new peer URL', async (t) => {
  const { cluster, leader, follower } = await startTimed(t, { size: 3, flags: autopilot });
  follower.url = peerUrlOf(9);
  await cluster.restart(follower);
  await cluster.until(() => urlsOf(leader).includes(follower.url));
  assert.deepEqual(leader.member.cluster.member(follower.id)?.peerUrls, [follower.url]);
});
