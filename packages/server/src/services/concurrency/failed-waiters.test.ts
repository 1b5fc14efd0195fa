import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { etcdserverpb, GrpcStatus, services, v3electionpb } from '@quorate/api';
import { Deferred, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { startTimed, type TimedSettings } from '../../member/testing/timed-cluster.ts';
import { type Proposals, RequestField } from '../../replica/proposals.ts';
import { type CallSettings, malformed } from '../testing/scripted-call.ts';

const { Lock, Unlock } = services.Lock.methods;
const { Campaign, Observe, Proclaim, Leader } = services.Election.methods;
const name = utf8ToBytes('a');
const keyOf = (lease: number) => utf8ToBytes(`a/${lease}`);

/** Starts a cluster with the leases 1 to 3, of which lease 1 holds the lock. */
async function startHeld(t: TestContext, settings?: TimedSettings) {
  const started = await startTimed(t, settings);
  const { leader, clock } = started;
  const { member, server } = leader;
  for (const id of [1n, 2n, 3n]) await leader.call(services.Lease.methods.LeaseGrant, { id, ttl: 600 });
  await leader.call(Campaign, { name, lease: 1n, value: utf8ToBytes('first') });
  const settled = async <Result>(result: Result) => {
    await clock.advanceAsync(10);
    return result;
  };
  const lock = (lease: bigint, how?: CallSettings) => settled(server.open(Lock, { name, lease }, how));
  const campaign = (lease: bigint, value = '') =>
    settled(server.open(Campaign, { name, lease, value: utf8ToBytes(value) }));
  const release = async (lease = 1) => settled(await leader.call(Unlock, { key: keyOf(lease) }));
  const queue = () => [1, 2, 3].filter((lease) => leader.has(`a/${lease}`));
  /** Holds back the next proposal that puts a key, or the next other one, as a slow network would. */
  const hold = (putsKey: boolean) => {
    const { proposals } = member;
    const propose = proposals.propose.bind(proposals);
    const held = { commit: async () => {}, forward: async () => {}, lose: async () => {} };
    const intercept: Proposals['propose'] = (field, request, outcome, ...rest) => {
      const isTxn = field === RequestField.txn;
      if (!isTxn || (etcdserverpb.TxnRequest.decode(request).success[0]?.requestPut !== undefined) !== putsKey)
        return propose(field, request, outcome, ...rest);
      mock.restore();
      const bytes = request.slice();
      const applied = outcome.applied.bind(outcome);
      held.commit = () => settled(propose(field, bytes, { applied, failed: assert.fail }, rest[0]));
      held.forward = () => settled(propose(field, bytes, outcome, ...rest));
      held.lose = () => settled(outcome.failed('ErrGRPCTimeout'));
    };
    const { mock } = t.mock.method(proposals, 'propose', intercept);
    return held;
  };
  const warnings = () => leader.logger.fields.flatMap((one) => ('mod-revision' in one ? [one.reason] : []));
  return { ...started, member, server, settled, lock, campaign, release, queue, hold, warnings };
}

test('a repeated call of the holder writes only for a new value, and its cancellation never removes the key', async (t) => {
  const { clock, leader, member, server, settled, lock, campaign, queue } = await startHeld(t);
  const revision = member.revision();
  assert.deepEqual(
    [(await lock(1n)).status, (await campaign(1n, 'first')).status, member.revision()],
    ['OK', 'OK', revision],
  );
  const { response } = await campaign(1n, 'second');
  assert.deepEqual([response.leader?.rev, member.revision()], [revision, revision + 1]);
  assert.equal(utf8FromBytes((await leader.call(Leader, { name })).kv?.value ?? name), 'second');
  for (let turns = 0; turns < 12; turns++) {
    const call = server.open(Campaign, { name, lease: 1n, value: utf8ToBytes(`${turns}`) });
    for (let turn = 0; turn < turns; turn++) await clock.turnAsync();
    await settled(call.cancel());
    assert.deepEqual(queue(), [1]);
  }
});

test('a late removal spares a key with which a repeated call waits or has succeeded', async (t) => {
  for (const isReleasedFirst of [false, true]) {
    const { settled, lock, release, queue, hold } = await startHeld(t);
    const first = await lock(2n);
    const removal = hold(false);
    await settled(first.cancel());
    if (isReleasedFirst) await release();
    const second = await lock(2n);
    await removal.commit();
    assert.deepEqual([second.status, queue()], isReleasedFirst ? ['OK', [2]] : ['open', [1, 2]]);
  }
});

test('all calls with one lease succeed, keep the newest value, and a cancelled one among them costs its key', async (t) => {
  const { leader, settled, lock, campaign, release, queue } = await startHeld(t);
  const calls = [await campaign(2n, 'old'), await lock(2n), await campaign(2n, 'new')] as const;
  await release();
  assert.deepEqual(
    calls.map(({ status }) => status),
    ['OK', 'OK', 'OK'],
  );
  assert.equal(utf8FromBytes((await leader.call(Leader, { name })).kv?.value ?? name), 'new');
  // The header of a campaign is that of its first write.
  assert.deepEqual([calls[0].response.header?.revision, calls[0].response.leader?.rev], [3, 3]);
  const [earlier, later] = [await lock(3n), await lock(3n)];
  await settled(later.cancel());
  assert.deepEqual(queue(), [2]);
  await release(2);
  assert.deepEqual([earlier.status, earlier.code, queue()], ['MutexSessionExpired', GrpcStatus.Unknown, []]);
});

test('a waiter does not create its key again after another call with its lease has released the lock', async (t) => {
  const { leader, lock, release, queue, hold } = await startHeld(t);
  const waiter = await lock(2n);
  await leader.put('a/2', '', 2n);
  const rewrite = hold(true);
  await release();
  await release(2);
  await rewrite.commit();
  assert.deepEqual([waiter.status, queue()], ['MutexSessionExpired', []]);
});

test('the member repeats a lost removal', async (t) => {
  const { clock, settled, lock, queue, hold, warnings } = await startHeld(t);
  const waiter = await lock(2n);
  const removal = hold(false);
  await settled(waiter.cancel());
  await removal.lose();
  assert.deepEqual(queue(), [1, 2]);
  await clock.advanceAsync(100);
  assert.deepEqual([queue(), warnings()], [[1], []]);
});

test('a key whose write is applied after its timeout is removed, but the key of a late put stays', async (t) => {
  const { cluster, leader, member, server, settled, queue } = await startHeld(t);
  let resume = () => {};
  const resumed = new Promise<void>((resolve) => {
    resume = resolve;
  });
  leader.diskWait = (path) => (path.endsWith('.wal') ? resumed : undefined);
  const requestPut = etcdserverpb.PutRequest.create({ key: keyOf(3) });
  const other = server.open(services.KV.methods.Txn, { success: [etcdserverpb.RequestOp.create({ requestPut })] });
  const waiter = server.open(Lock, { name, lease: 2n });
  await cluster.until(() => waiter.status !== 'open' && other.status !== 'open');
  assert.deepEqual([waiter.status, waiter.code], ['ErrGRPCTimeout', GrpcStatus.Unavailable]);
  const revision = member.revision();
  await settled(resume());
  await cluster.clock.advanceAsync(2000);
  assert.deepEqual([queue(), member.revision()], [[1, 3], revision + 3]);
});

test('the late write of a repeated call does not cost the key with which the first call has got the lock', async (t) => {
  const { cluster, leader, settled, lock, release, queue, hold } = await startHeld(t);
  const first = await lock(2n);
  // The first write of the repeated call only finds the key, and the holder ahead of it.
  const creation = hold(true);
  const repeated = await lock(2n);
  const rewrite = hold(true);
  await creation.commit();
  await release();
  assert.equal(first.status, 'OK');
  const synced = new Deferred();
  leader.diskWait = (path) => (path.endsWith('.wal') ? synced.promise : undefined);
  await rewrite.forward();
  await cluster.until(() => repeated.status !== 'open');
  await settled(synced.resolve());
  await cluster.clock.advanceAsync(2000);
  assert.deepEqual([repeated.status, queue()], ['ErrGRPCTimeout', [2]]);
});

test('a member removes no key while it is stalled or an alarm forbids writes, and does so afterwards', async (t) => {
  const { clock, leader, member, settled, lock, queue } = await startHeld(t);
  const { AlarmAction, AlarmType } = etcdserverpb;
  const setAlarm = (action: etcdserverpb.AlarmAction) =>
    leader.call(services.Maintenance.methods.Alarm, { action, alarm: AlarmType.CORRUPT, memberId: 1n });
  for (const [block, unblock] of [
    [() => setAlarm(AlarmAction.ACTIVATE), () => setAlarm(AlarmAction.DEACTIVATE)],
    [
      () => member.serving.report({ kind: 'stalled', reason: 'slow' }),
      () => member.serving.report({ kind: 'serving' }),
    ],
  ] as const) {
    const waiter = await lock(2n);
    await block();
    const entries = member.lastIndex();
    await settled(waiter.cancel());
    assert.deepEqual([queue(), member.lastIndex()], [[1, 2], entries]);
    await unblock();
    await clock.advanceAsync(2000);
    assert.deepEqual(queue(), [1]);
  }
});

test('beside etcd the member removes a key once, and only while that key is not first', async (t) => {
  const { clock, settled, lock, campaign, release, queue, hold, warnings } = await startHeld(t, {
    size: 2,
    release: '3.7.1',
  });
  for (const begin of [lock, campaign]) {
    await settled((await begin(2n)).cancel());
    assert.deepEqual([queue(), warnings()], [[1], []]);
  }
  const [lost, late] = [await lock(2n), await lock(3n)];
  const lostRemoval = hold(false);
  await settled(lost.cancel());
  await lostRemoval.lose();
  await clock.advanceAsync(2000);
  assert.deepEqual([queue(), warnings()], [[1, 2, 3], ['a member runs etcd']]);
  const lateRemoval = hold(false);
  await settled(late.cancel());
  for (const lease of [1, 2]) await release(lease);
  await lateRemoval.commit();
  assert.deepEqual(queue(), [3]);
});

test('beside etcd a Campaign that fails keeps its key, because etcd could take that key for the leader', async (t) => {
  const { member, settled, lock, campaign, queue, warnings } = await startHeld(t, { size: 2, release: '3.7.1' });
  const calls = [await campaign(2n), await lock(3n)];
  await settled(member.streams.memberStalled());
  assert.deepEqual(
    [calls.map(({ status }) => status), queue(), warnings().length],
    [['MemberStalled', 'MemberStalled'], [1, 2], 1],
  );
});

test('a waiter that requires a leader survives its loss, and the member removes the key of a user as root', async (t) => {
  const { leader, member, settled, lock, queue } = await startHeld(t);
  const { al, root } = await leader.enableAuth();
  const waiter = await lock(2n, { metadata: { ...al.metadata, hasleader: 'true' } });
  await settled(member.streams.leaderLost());
  assert.deepEqual([waiter.status, queue()], ['open', [1, 2]]);
  await leader.call(services.Auth.methods.UserDelete, { name: 'al' }, root);
  await settled(waiter.cancel());
  assert.deepEqual([queue(), member.streams.size], [[1], 0]);
});

test('waiters and observers share a limit of memory, and each one returns its part when it ends', async (t) => {
  const { leader, member, settled } = await startHeld(t);
  Object.assign(member, { memory: { ...member.memory, waiterBytes: 0 } });
  leader.serve();
  const peer = { address: 'client:1', secure: false, certificate: null };
  const observe = () => leader.server.open(Observe, { name }, { peer });
  const lock = () => leader.server.open(Lock, { name, lease: 2n }, { peer });
  for (const open of [observe, lock, observe]) {
    const calls = await settled(Array.from({ length: 16 }, () => open()));
    assert.deepEqual(new Set(calls.map(({ status }) => status)), new Set(['open']));
    for (const { status, limits } of [observe(), lock()])
      assert.deepEqual([status, limits], ['ErrGRPCRequestTooManyRequests', ['waiters']]);
    assert.equal(await leader.statusOf(Leader, { name }, { peer }), 'OK');
    for (const call of calls) call.cancel();
    await settled(undefined);
    assert.equal(member.streams.size, 0);
  }
});

test('an observer gets each value once, pauses while it does not read, and ends when the member stops', async (t) => {
  const { leader, member, server, settled, campaign, release } = await startHeld(t);
  const observer = await settled(server.open(Observe, { name }).send({ name }));
  const seen = () =>
    observer.responses.map(({ kv, header }) => `${utf8FromBytes(kv?.value ?? name)} ${header?.revision}`);
  const key = v3electionpb.LeaderKey.create({ name, key: keyOf(1), rev: 2, lease: 1n });
  const proclaim = async (value: string) =>
    settled(await leader.call(Proclaim, { leader: key, value: utf8ToBytes(value) }));
  observer.isFull = true;
  for (const value of ['second', 'third']) await proclaim(value);
  assert.deepEqual([seen(), observer.hasHeaders], [['first 2', 'second 3'], true]);
  await settled(observer.drain());
  await release();
  await campaign(2n, 'next');
  assert.deepEqual(seen().slice(2), ['third 4', 'next 6']);
  assert.equal(await leader.statusOf(Proclaim, {}), 'ElectionLeaderNotProvided');
  for (const method of [Observe, Leader]) assert.match(server.open(method, malformed).status, /unmarshalling/);
  await settled(member.streams.close('ErrGRPCStopped'));
  const calls = [observer, server.open(Observe, { name }), server.open(Lock, { name })];
  assert.deepEqual(
    calls.map(({ status }) => status),
    new Array(3).fill('ErrGRPCStopped'),
  );
  assert.equal(await leader.statusOf(Leader, { name }), 'OK');
});

test('a waiter whose watch is refused fails with the reason, and one whose revision is compacted reads again', async (t) => {
  const { leader, member, server, settled, lock, release, queue } = await startHeld(t);
  const stream = server.grpc.local.stream.bind(server.grpc.local);
  const cancelNextWatch = (fields: { compactRevision?: number; cancelReason?: string }) => {
    const response = etcdserverpb.WatchResponse.encode(
      etcdserverpb.WatchResponse.create({ canceled: true, ...fields }),
    ).slice();
    const { mock } = t.mock.method(server.grpc.local, 'stream', (...args: Parameters<typeof stream>) => {
      mock.restore();
      return {
        ...stream(...args),
        onMessage: (callback: (bytes: Uint8Array) => void) => member.clock.defer(() => callback(response)),
      };
    });
  };
  cancelNextWatch({ cancelReason: 'no memory' });
  assert.deepEqual([(await lock(2n)).status, queue()], ['no memory', [1]]);
  cancelNextWatch({ compactRevision: 1 });
  const waiter = await lock(2n);
  assert.equal(waiter.status, 'open');
  await release();
  assert.equal(waiter.status, 'OK');
  for (const observed of [name, utf8ToBytes('without a leader')]) {
    cancelNextWatch({ compactRevision: 1 });
    const observer = await settled(leader.server.open(Observe, { name: observed }));
    assert.deepEqual([observer.status, member.streams.size], ['OK', 0]);
  }
});
