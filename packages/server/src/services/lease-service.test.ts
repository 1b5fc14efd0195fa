import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { Deferred, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { startTimed } from '../member/testing/timed-cluster.ts';
import { malformed } from './testing/scripted-call.ts';

const { LeaseGrant, LeaseRevoke, LeaseTimeToLive, LeaseLeases, LeaseKeepAlive } = services.Lease.methods;

test('every member renews a lease and tells its time, and the lease expires only without renewals', async (t) => {
  const { cluster, clock, leader, follower } = await startTimed(t, { size: 3 });
  const grant = await follower.finish(LeaseGrant, { ttl: 3 });
  const { id, ttl } = grant.response;
  assert.deepEqual([id > 0n, ttl, grant.notes], [true, 3, [{ lease: id.toString(16) }]]);
  await leader.put('a', '', id);
  for (const node of [leader, follower]) {
    await clock.advanceAsync(1500);
    const times = async (keys: boolean, of = id) => {
      const response = await node.call(LeaseTimeToLive, { id: of, keys });
      return [response.id, response.ttl, response.grantedTtl, ...response.keys.map((key) => utf8FromBytes(key))];
    };
    assert.deepEqual(
      [await times(false), await times(true)],
      [
        [id, 1, 3],
        [id, 1, 3, 'a'],
      ],
    );
    assert.deepEqual(await times(true, 9n), [9n, -1, 0]);
    const stream = node.server.open(LeaseKeepAlive, { id }).send({ id: 9n });
    stream.halfClose();
    await cluster.until(() => stream.status !== 'open');
    const renewed = stream.responses.map((one) => [one.id, one.ttl, one.header?.revision]);
    assert.deepEqual([stream.status, stream.hasHeaders, node.member.streams.size], ['OK', true, 0]);
    assert.deepEqual(renewed, [
      [id, 3, 2],
      [9n, 0, 2],
    ]);
  }
  await clock.advanceAsync(2900);
  assert.equal(follower.has('a'), true);
  await clock.advanceAsync(700);
  assert.deepEqual([follower.has('a'), await follower.statusOf(LeaseRevoke, { id })], [false, 'ErrGRPCLeaseNotFound']);
});

test('a transfer of the leadership keeps the remaining time of a lease, and a lost cluster tells no time', async (t) => {
  const { clock, leader, follower, other } = await startTimed(t, { size: 3 });
  await leader.call(LeaseGrant, { id: 7n, ttl: 10 });
  await clock.advanceAsync(2500);
  await leader.call(services.Maintenance.methods.MoveLeader, { targetId: follower.id });
  assert.equal((await other.call(LeaseTimeToLive, { id: 7n })).ttl, 7);
  await assert.rejects(leader.member.peerRequestHandler.renewLease(7n), { code: 'peer/not-primary' });
  await assert.rejects(follower.member.peerRequestHandler.renewLease(8n), { code: 'peer/not-found' });
  for (const node of [leader, follower]) node.isCutOff = true;
  assert.match(await other.statusOf(LeaseTimeToLive, { id: 7n }), /^ErrGRPC(?:Timeout|NoLeader)/);
});

test('a member generates an id that is positive and unused', async (t) => {
  const draws: number[] = [];
  const { leader } = await startTimed(t, { deps: { random: { nextUint32: () => draws.shift() ?? 12_345 } } });
  const taken = 0x1_0000_0001n;
  await leader.call(LeaseGrant, { id: taken, ttl: 60 });
  draws.push(0, 0, 1, 1, 0xffff_ffff, 0xffff_ffff);
  assert.equal((await leader.call(LeaseGrant, { ttl: 60 })).id, 2n ** 63n - 1n);
});

test('a list has each lease once, and needs the permission for the keys of the last one too', async (t) => {
  const { cluster, leader } = await startTimed(t);
  const count = 4097;
  const grants = Array.from({ length: count }, (_, i) =>
    leader.server.open(LeaseGrant, { id: BigInt(i + 1), ttl: 600 + i }),
  );
  await cluster.until(() => grants.at(-1)?.status === 'OK');
  await leader.put('z', '', BigInt(count));
  const { response, reservedBytes } = await leader.finish(LeaseLeases, {});
  assert.deepEqual([response.leases.length, new Set(response.leases.map(({ id }) => id)).size], [count, count]);
  assert.deepEqual([response.header?.revision, reservedBytes], [2, [20 * count]]);
  const cancelled = leader.server.open(LeaseLeases, {});
  cancelled.cancel();
  const { al } = await leader.enableAuth();
  assert.deepEqual(
    [await leader.statusOf(LeaseLeases, {}, al), cancelled.reservedBytes],
    ['ErrGRPCPermissionDenied', []],
  );
});

test('the keys of a lease stay hidden if the permissions change while the member asks the leader for them', async (t) => {
  const { cluster, leader, follower } = await startTimed(t, { size: 2 });
  await leader.call(LeaseGrant, { id: 7n, ttl: 60 });
  await leader.put('c', '', 7n);
  const { root, al } = await follower.enableAuth();
  const [changed, peer] = [new Deferred(), leader.member.peerRequestHandler];
  const respond = peer.leaseTimeToLive.bind(peer);
  peer.leaseTimeToLive = (id, wantsKeys) => changed.promise.then(() => respond(id, wantsKeys));
  const calls = [true, false].map((keys) => follower.server.open(LeaseTimeToLive, { id: 7n, keys }, al));
  await follower.call(services.Auth.methods.UserRevokeRole, { name: 'al', role: 'al' }, root);
  changed.resolve();
  await cluster.until(() => calls.every(({ status }) => status !== 'open'));
  assert.deepEqual(
    calls.map(({ status }) => status),
    ['ErrGRPCPermissionDenied', 'OK'],
  );
});

test('a stream of renewals stops reading while its client does not read, and leaves the member at each end', async (t) => {
  const { leader } = await startTimed(t);
  const { streams } = leader.member;
  const stream = leader.server.open(LeaseKeepAlive, { id: 1n });
  assert.deepEqual([stream.isPaused, stream.status], [false, 'open']);
  stream.isFull = true;
  assert.equal(stream.send({ id: 1n }).isPaused, true);
  stream.drain();
  assert.deepEqual([stream.isPaused, stream.responses.length, streams.size], [false, 2, 1]);
  stream.cancel();
  assert.match(leader.server.open(LeaseKeepAlive, malformed).status, /unmarshalling/);
  const idle = leader.server.open(LeaseKeepAlive);
  idle.halfClose();
  assert.deepEqual([idle.status, streams.size], ['OK', 0]);
  const open = leader.server.open(LeaseKeepAlive);
  streams.close('ErrGRPCStopped');
  assert.deepEqual(
    [open.status, leader.server.open(LeaseKeepAlive).status, streams.size],
    ['ErrGRPCStopped', 'ErrGRPCStopped', 0],
  );
});

test('a stream reads again when its renewals have started, unless its client does not read', async (t) => {
  const { cluster, follower } = await startTimed(t, { size: 2 });
  for (const isFull of [false, true]) {
    const stream = follower.server.open(LeaseKeepAlive, undefined, { isFull });
    for (let i = 0; i < 32 + 129; i++) stream.send({ id: BigInt(i + 1) });
    assert.equal(stream.isPaused, true);
    await cluster.until(() => stream.responses.length === 32 + 129);
    assert.deepEqual([stream.isPaused, stream.status], [isFull, 'open']);
  }
});

test('an expired lease is revoked although authentication is on, and checkpoints need their feature gate', async (t) => {
  for (const hasCheckpoints of [false, true]) {
    const { clock, leader } = await startTimed(t, {
      flags: [
        `--feature-gates=LeaseCheckpoint=${hasCheckpoints}`,
        '--heartbeat-interval=5000',
        '--election-timeout=50000',
      ],
    });
    await leader.call(LeaseGrant, { id: 7n, ttl: 400 });
    await leader.call(services.KV.methods.Put, etcdserverpb.PutRequest.create({ key: utf8ToBytes('z'), lease: 7n }));
    await leader.enableAuth();
    const before = leader.member.lastIndex();
    await clock.advanceAsync(350_000);
    assert.deepEqual([leader.member.lastIndex() - before, leader.has('z')], [Number(hasCheckpoints), true]);
    await clock.advanceAsync(60_000);
    assert.equal(leader.has('z'), false);
  }
});
