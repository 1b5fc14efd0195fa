import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { concatBytes, latin1FromBytes, utf8ToBytes } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { MessageType } from '@quorate/raft';
import { peerUrlOf, startTimed } from '../member/testing/timed-cluster.ts';
import { etcdVersion } from '../version.ts';
import { malformed } from './testing/scripted-call.ts';

const { AlarmAction, AlarmType, DowngradeAction } = etcdserverpb;
const { Status, Alarm, Hash, HashKV, Defragment, MoveLeader, Downgrade, Snapshot } = services.Maintenance.methods;
const { MemberList, MemberAdd, MemberRemove, MemberUpdate, MemberPromote } = services.Cluster.methods;
const Health = services.Health.methods;

test('the status has the state of the member, its alarms and its problem', async (t) => {
  const { leader } = await startTimed(t, { flags: ['--quota-backend-bytes=5000000'] });
  const { member } = leader;
  await leader.put('a');
  const { header, dbSize, dbSizeInUse, downgradeInfo, ...status } = await leader.call(Status, {});
  assert.deepEqual(
    { ...header },
    { ...header, clusterId: member.clusterId, memberId: leader.id, revision: 2, raftTerm: 2 },
  );
  assert.deepEqual(status, {
    ...status,
    ...{ version: etcdVersion, storageVersion: '3.7.0', leader: leader.id, isLearner: false, errors: [] },
    ...{ raftIndex: member.lastIndex(), raftAppliedIndex: member.lastIndex(), raftTerm: 2, dbSizeQuota: 5_000_000 },
  });
  assert.ok(dbSize >= dbSizeInUse && dbSizeInUse > 0 && downgradeInfo?.enabled === false);
  await leader.call(Alarm, { action: AlarmAction.ACTIVATE, memberId: 5n, alarm: AlarmType.CORRUPT });
  member.serving.report({ kind: 'unhealthy', reason: 'the disk is full' });
  assert.deepEqual((await leader.call(Status, {})).errors, [
    'memberID:5 alarm:CORRUPT ',
    'quorate: the member is unhealthy: the disk is full',
  ]);
});

test('only the requests that list, raise or disarm an alarm add an entry', async (t) => {
  const { leader } = await startTimed(t);
  const { GET, ACTIVATE, DEACTIVATE } = AlarmAction;
  const { NONE, NOSPACE } = AlarmType;
  const table = [
    ['raising no alarm', ACTIVATE, NONE, 0, 0],
    ['raising an alarm', ACTIVATE, NOSPACE, 1, 1],
    ['listing an alarm', GET, NONE, 1, 1],
    ['an unknown action', 9, NOSPACE, 0, 0],
    ['disarming an alarm', DEACTIVATE, NOSPACE, 1, 1],
    ['listing no alarm', GET, NONE, 0, 1],
  ] as const;
  for (const [name, action, alarm, alarms, entries] of table) {
    const before = leader.member.lastIndex();
    const response = await leader.call(Alarm, { action: double(action), alarm, memberId: 5n });
    assert.deepEqual([response.alarms.length, leader.member.lastIndex() - before], [alarms, entries], name);
  }
});

test('members with the same keys have the same hash, and a revision that they lack has none', async (t) => {
  const { cluster, leader, follower } = await startTimed(t, { size: 2 });
  for (const value of ['1', '2']) await follower.put('a', value);
  const [own, other, older] = [
    await leader.call(HashKV, {}),
    await follower.call(HashKV, {}),
    await leader.call(HashKV, { revision: 2 }),
  ];
  assert.deepEqual(
    [other.hash, own.hashRevision, older.hashRevision, older.hash === own.hash],
    [own.hash, 3, 2, false],
  );
  const peer = leader.member.peerRequestHandler;
  const { hash, revision, hashRevision } = await cluster.wait(peer.hashKeys(2));
  assert.deepEqual([hash, revision, hashRevision], [older.hash, 3, 2]);
  await assert.rejects(cluster.wait(peer.hashKeys(4)), { code: 'peer/refused' });
  assert.equal(await leader.statusOf(HashKV, { revision: 4 }), 'ErrGRPCFutureRev');
  assert.notEqual((await leader.call(Hash, {})).hash, 0);
  leader.logger.lines.length = 0;
  for (const method of [HashKV, MoveLeader, Downgrade])
    assert.match(await leader.statusOf(method as typeof HashKV, malformed), /unmarshalling/);
  await cluster.clock.settleAsync();
  assert.deepEqual(leader.logger.lines, []);
  leader.member.store.backend.hash = () => Promise.reject(new Error('no hash'));
  assert.deepEqual([await leader.statusOf(Hash, {}), leader.logger.lines], ['no hash', ['error: request failed']]);
});

test('a snapshot ends with the digest of its bytes, and each message tells how many remain', async (t) => {
  const { leader } = await startTimed(t);
  await leader.put('a', 'v'.repeat(100_000));
  const { responses, status } = await leader.finish(Snapshot, {});
  const database = concatBytes(responses.slice(0, -1).map(({ blob }) => blob));
  assert.deepEqual(
    [status, Buffer.from(responses.at(-1)?.blob ?? [])],
    ['OK', createHash('sha256').update(database).digest()],
  );
  let remaining = database.length;
  for (const { blob, remainingBytes, version } of responses.slice(0, -1)) {
    remaining -= blob.length;
    assert.deepEqual([remainingBytes, version, blob.length > 0], [remaining, '3.7.0', true]);
  }
  leader.member.store.backend.snapshot = () => Promise.reject(new Error('no snapshot'));
  assert.equal(await leader.statusOf(Snapshot, {}), 'no snapshot');
});

test('the health service reports each change to its watchers, and a defragmentation only with its feature gate', async (t) => {
  for (const [stops, statuses] of [
    [false, [1, 2]],
    [true, [1, 2, 1, 2]],
  ] as const) {
    const { leader } = await startTimed(t, { flags: [`--feature-gates=StopGRPCServiceOnDefrag=${stops}`] });
    const { server, member } = leader;
    const watch = server.open(Health.Watch, {}).send({ service: 'ignored' });
    const [unknown, cancelled] = [server.open(Health.Watch, { service: 'x' }), server.open(Health.Watch, {})];
    cancelled.cancel();
    assert.match(server.open(Health.Watch, malformed).status, /unmarshalling/);
    const current = () => [
      server.open(Health.Check, {}).response.status,
      server.open(Health.List, {}).response.statuses.get('')?.status,
    ];
    assert.deepEqual([current(), member.streams.size, unknown.response.status], [[1, 1], 2, 3]);
    assert.equal(server.open(Health.Check, { service: 'x' }).status, 'HealthUnknownService');
    await leader.call(Defragment, {});
    assert.equal(
      leader.logger.lines.some((line) => line.includes('slow reader')),
      false,
    );
    member.announceStop();
    assert.deepEqual([watch.responses.map(({ status }) => status), current()], [statuses, [2, 2]]);
    member.streams.close('ErrGRPCStopped');
    assert.deepEqual([watch.status, server.open(Health.Watch, {}).status], ['ErrGRPCStopped', 'ErrGRPCStopped']);
  }
});

test('only the leader moves the leadership, only to a voter, and reports a voter that does not take over', async (t) => {
  const { cluster, leader, follower, other } = await startTimed(t, { size: 3 });
  const move = (from: typeof leader, targetId: bigint) => from.statusOf(MoveLeader, { targetId });
  assert.deepEqual(
    [await move(follower, other.id), await move(leader, 9n)],
    ['ErrGRPCNotLeader', 'ErrGRPCBadLeaderTransferee'],
  );
  assert.deepEqual([await move(leader, leader.id), cluster.leader.place], ['OK', leader.place]);
  assert.equal(leader.logger.lines.includes('info: leadership transfer starting'), false);
  cluster.loses = ({ type }) => type === MessageType.MsgTimeoutNow;
  assert.equal(await move(leader, other.id), 'LeaderTransferTimeout');
  cluster.loses = () => false;
  assert.deepEqual([await move(leader, follower.id), cluster.leader.place], ['OK', follower.place]);
});

test('a downgrade is validated, enabled and cancelled, and other members can ask for it', async (t) => {
  const { cluster, leader } = await startTimed(t);
  const { VALIDATE, ENABLE, CANCEL } = DowngradeAction;
  const after = async (action: number, version = '') => {
    const { status, responses } = await leader.finish(Downgrade, { action: double(action), version });
    const isEnabled = await cluster.wait(leader.member.peerRequestHandler.isDowngradeEnabled());
    return [status === 'OK' ? responses[0]?.version.replace(/[67]$/, 'x') : status, isEnabled];
  };
  assert.deepEqual(await after(9), ['UnknownDowngradeAction', false]);
  assert.deepEqual(await after(ENABLE, '3.5'), ['ErrGRPCInvalidDowngradeTargetVersion', false]);
  assert.equal((await leader.call(Downgrade, { action: VALIDATE, version: '3.6' })).version, '3.7');
  assert.deepEqual(await after(VALIDATE, '3.6'), ['3.x', false]);
  assert.deepEqual(await after(ENABLE, '3.6'), ['3.x', true]);
  assert.equal((await leader.call(Status, {})).downgradeInfo?.targetVersion, '3.6.0');
  assert.deepEqual(await after(CANCEL), ['3.x', false]);
});

test('a learner serves only serializable reads, its status and snapshots, until any member promotes it', async (t) => {
  const { cluster, leader, follower } = await startTimed(t, { size: 2, flags: ['--strict-reconfig-check=false'] });
  assert.equal(await leader.statusOf(MemberAdd, { peerUrls: ['nonsense'] }), 'ErrGRPCMemberBadURLs');
  const added = await follower.call(MemberAdd, { peerUrls: [peerUrlOf(2)], isLearner: true });
  const { id } = added.member ?? assert.fail();
  assert.deepEqual(
    [added.member?.peerUrls, added.member?.isLearner, added.members.length, added.header?.revision],
    [[peerUrlOf(2)], true, 3, 0],
  );
  const promote = (one: bigint) => follower.statusOf(MemberPromote, { id: one });
  assert.deepEqual(
    [await promote(id), await promote(9n), await promote(leader.id)],
    ['ErrGRPCLearnerNotReady', 'ErrGRPCMemberNotFound', 'ErrGRPCMemberNotLearner'],
  );

  const learner = await cluster.join();
  const { KV, Watch, Lease, Auth, Cluster, Lock, Election, Maintenance } = services;
  const methods = [KV, Watch, Lease, Auth, Cluster, Lock, Election, Maintenance, services.Health].flatMap((one) =>
    Object.values(one.methods),
  );
  const before = leader.member.lastIndex();
  const calls = methods.map((method: typeof Status) => learner.server.open(method, {}));
  await cluster.until(() => calls.every(({ status }) => status !== 'open'));
  const served = calls.filter(({ status }) => status !== 'ErrGRPCNotSupportedForLearner');
  assert.deepEqual(served.map(({ path }) => path).sort(), [Snapshot.path, Status.path]);
  await learner.call(KV.methods.Range, { key: utf8ToBytes('a'), serializable: true });
  assert.deepEqual([(await learner.call(Status, {})).isLearner, leader.member.lastIndex()], [true, before]);

  await cluster.restart(learner);
  assert.deepEqual(learner.member.configuration().learners, [id]);
  const { root, al } = await leader.enableAuth();
  const forwarded = (token = '') => cluster.wait(leader.member.peerRequestHandler.promote(id, token));
  assert.deepEqual(await forwarded(), { kind: 'retry', reason: 'etcdserver: user name is empty' });
  assert.deepEqual(await forwarded(al.metadata?.token), { kind: 'retry', reason: 'etcdserver: permission denied' });
  assert.equal(
    (await follower.call(MemberPromote, { id }, root)).members.some(({ isLearner }) => isLearner),
    false,
  );
  await learner.call(MemberUpdate, { id, peerUrls: [peerUrlOf(2), peerUrlOf(3)] }, root);
  const { members } = await learner.call(MemberList, {}, root);
  assert.equal(members.find((one) => one.id === id)?.peerUrls.length, 2);
  assert.equal((await leader.call(MemberRemove, { id }, root)).members.length, 2);
  assert.deepEqual(
    [id, leader.id].map((one) => leader.member.peerRequestHandler.isRemoved(one)),
    [true, false],
  );
});

test('a snapshot has no value that was deleted and compacted before it, even if the compaction still runs', async (t) => {
  const { leader } = await startTimed(t, { flags: ['--compaction-batch-limit=5'] });
  const valuesInSnapshot = async () => {
    const { responses } = await leader.finish(Snapshot, {});
    const text = latin1FromBytes(concatBytes(responses.map(({ blob }) => blob)));
    return new Set(text.match(/secret-\d+;/g)).size;
  };
  for (let i = 0; i < 40; i++) await leader.put(`k${i}`, `secret-${i};`.padEnd(i * 300));
  assert.equal(await valuesInSnapshot(), 40);
  const all = { key: utf8ToBytes('k'), rangeEnd: utf8ToBytes('l') };
  const { header } = await leader.call(services.KV.methods.DeleteRange, all);
  await leader.call(services.KV.methods.Compact, { revision: header?.revision ?? 0 });
  assert.equal(await valuesInSnapshot(), 0);
});
