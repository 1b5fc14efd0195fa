// Takes access away while calls are open. The user al may read the keys from a to e.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { authpb, etcdserverpb, type Init, services } from '@quorate/api';
import { utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { MessageType } from '@quorate/raft';
import { startTimed, type TimedMember, type TimedSettings } from '../member/testing/timed-cluster.ts';
import { certificateOf, withCertificates } from './testing/certificate-callers.ts';
import type { CallSettings, ScriptedCall } from './testing/scripted-call.ts';

const { RequestOp, RangeRequest, WatchCreateRequest } = etcdserverpb;
const { Range, RangeStream, Txn, DeleteRange, Put } = services.KV.methods;
const { Watch } = services.Watch.methods;
const { Observe } = services.Election.methods;
const Auth = services.Auth.methods;

const keys = (start: string, end = '') => ({ key: utf8ToBytes(start), rangeEnd: utf8ToBytes(end) });
const watchOf = (request: Init<etcdserverpb.WatchCreateRequest>) => ({
  createRequest: WatchCreateRequest.create(request),
});
const denied = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';

/** Returns the values and the cancellations that a watch has received, and then its status. */
function seenBy({ responses, status }: ScriptedCall<unknown, etcdserverpb.WatchResponse>): string[] {
  const texts = responses.flatMap(({ events, canceled, cancelReason, watchId }) =>
    canceled ? `${watchId}: ${cancelReason}` : events.map(({ kv }) => utf8FromBytes(kv?.value ?? assert.fail())),
  );
  return [...texts, status];
}

function actAs(member: TimedMember, root: CallSettings) {
  return {
    put: (key: string, value: string) => member.call(Put, { ...keys(key), value: utf8ToBytes(value) }, root),
    revoke: (start: string, end: string) =>
      member.call(Auth.RoleRevokePermission, { role: 'al', ...keys(start, end) }, root),
    addUser: (name: string) => member.call(Auth.UserAdd, { name, password: 'p' }, root),
  };
}

async function setUp(t: TestContext, settings: TimedSettings = {}) {
  const started = await startTimed(t, settings);
  const users = await started.leader.enableAuth();
  return { ...started, ...users, ...actAs(started.leader, users.root) };
}

test('a revoked permission cancels only the watchers that need it, also while their stream is full', async (t) => {
  for (const isFull of [false, true]) {
    const { cluster, leader, al, put, revoke } = await setUp(t);
    const call = leader.server.open(Watch, watchOf(keys('a')), { ...al, isFull });
    for (const range of [keys('b', 'd'), keys('d')]) call.send(watchOf(range));
    await revoke('c', 'e');
    for (const key of ['b', 'd', 'a']) await put(key, `value of ${key}`);
    call.drain();
    await cluster.until(() => seenBy(call).includes('value of a'));
    assert.deepEqual(seenBy(call), [`1: ${denied}`, `2: ${denied}`, 'value of a', 'open']);
  }
});

test('a user who loses the role root keeps the watchers that its other roles permit', async (t) => {
  const { leader, root, al, put } = await setUp(t);
  await leader.call(Auth.UserGrantRole, { user: 'al', role: 'root' }, root);
  const call = leader.server.open(Watch, watchOf(keys('a', '\0')), al).send(watchOf(keys('a')));
  await leader.call(Auth.UserRevokeRole, { name: 'al', role: 'root' }, root);
  await put('a', 'value');
  assert.deepEqual(seenBy(call), [`0: ${denied}`, 'value', 'open']);
});

test('a watcher loses a permission that its user got after the stream was opened', async (t) => {
  const { leader, root, al, revoke } = await setUp(t);
  const call = leader.server.open(Watch, watchOf(keys('a')), al);
  const perm = { permType: authpb.PermissionType.READ, ...keys('x', 'y') };
  await leader.call(Auth.RoleGrantPermission, { name: 'al', perm }, root);
  call.send(watchOf(keys('x')));
  await revoke('x', 'y');
  assert.deepEqual(seenBy(call), [`1: ${denied}`, 'open']);
});

test('an expired token and changes of other rights end neither a watch nor an Observe', async (t) => {
  const { clock, leader, al, put, revoke, addUser, root } = await setUp(t, {
    flags: ['--heartbeat-interval=1000', '--election-timeout=5000'],
  });
  await put('a/1', 'first');
  const watch = leader.server.open(Watch, watchOf(keys('a/2')), al);
  const observe = leader.server.open(Observe, { name: utf8ToBytes('a') }, al);
  await clock.advanceAsync(200_000);
  await addUser('bo');
  await clock.advanceAsync(200_000);
  assert.equal(await leader.statusOf(Range, keys('a'), al), 'ErrGRPCInvalidAuthToken');
  await revoke('c', 'e');
  await put('a/2', 'second');
  await leader.call(DeleteRange, keys('a/1'), root);
  const leaders = observe.responses.map(({ kv }) => utf8FromBytes(kv?.value ?? assert.fail()));
  assert.deepEqual([seenBy(watch), leaders, observe.status], [['second', 'open'], ['first', 'second'], 'open']);
});

test('a change that takes nothing from a user checks none of its watchers', async (t) => {
  const { leader, root, al, addUser } = await setUp(t);
  const call = leader.server.open(Watch, undefined, al);
  for (let i = 0; i < 100; i++) call.send(watchOf(keys('a')));
  const checks = t.mock.method(leader.member.access.permissions, 'checkRange');
  await addUser('bo');
  const perm = { permType: authpb.PermissionType.READ, ...keys('x', 'y') };
  await leader.call(Auth.RoleGrantPermission, { name: 'al', perm }, root);
  // The only check is that of the range from a to e.
  assert.equal(checks.mock.callCount(), 1);
});

test('the deletion of a user ends the streams of its tokens and certificates, and a new password does not', async (t) => {
  const { leader, root, al, put } = await setUp(t, { flags: withCertificates });
  const calls = [al, certificateOf('al')].map((caller) => leader.server.open(Watch, watchOf(keys('a')), caller));
  await leader.call(Auth.UserChangePassword, { name: 'al', password: 'new' }, root);
  await put('a', 'first');
  await leader.call(Auth.UserDelete, { name: 'al' }, root);
  await put('a', 'second');
  assert.deepEqual(calls.map(seenBy), [
    ['first', 'CredentialsEnded'],
    ['first', 'CredentialsEnded'],
  ]);
});

test('enabling authentication checks each stream, also one that had a user before', async (t) => {
  const { leader, root } = await setUp(t, { flags: withCertificates });
  const earlier = leader.server.open(Watch, watchOf(keys('a')), certificateOf('al'));
  await leader.call(Auth.AuthDisable, {}, root);
  earlier.send(watchOf(keys('x')));
  const callers = [{}, certificateOf('stranger'), certificateOf('al'), certificateOf('root')];
  const calls = callers.map((caller) => leader.server.open(Watch, watchOf(keys('x')), caller));
  await leader.call(Auth.AuthEnable, {});
  await actAs(leader, certificateOf('root')).put('x', 'secret');
  assert.deepEqual([earlier, ...calls].map(seenBy), [
    [`1: ${denied}`, 'open'],
    ['CredentialsEnded'],
    ['CredentialsEnded'],
    [`0: ${denied}`, 'open'],
    ['secret', 'open'],
  ]);
});

test('a follower that learns of a revocation from a snapshot sends none of the later events', async (t) => {
  const flags = ['--snapshot-count=5', '--snapshot-catchup-entries=1'];
  const { cluster, follower, al, put, revoke } = await setUp(t, { size: 3, flags });
  const call = follower.server.open(Watch, watchOf(keys('d')), al).send(watchOf(keys('a')));
  await cluster.until(() => call.responses.length === 2);
  follower.isCutOff = true;
  await revoke('c', 'e');
  for (let i = 0; i < 30; i++) await put('d', 'secret');
  await put('a', 'value');
  follower.isCutOff = false;
  await cluster.until(() => seenBy(call).includes('value'));
  assert.ok(follower.logger.lines.includes('info: applied snapshot'));
  assert.deepEqual(seenBy(call), [`0: ${denied}`, 'value', 'open']);
});

test('a long response ends when its user loses the permission, and not at other changes', async (t) => {
  const { cluster, leader, root, al, put, revoke, addUser } = await setUp(t);
  for (const key of ['b', 'd']) await put(key, 'x'.repeat(100_000));
  const slow = { ...al, isSlow: true };
  const readsOf = (key: string) => [
    leader.server.open(Range, keys(key), slow),
    leader.server.open(RangeStream, keys(key), slow),
    leader.server.open(Txn, { success: [RequestOp.create({ requestRange: RangeRequest.create(keys(key)) })] }, slow),
  ];
  await leader.call(Auth.UserGrantRole, { user: 'al', role: 'root' }, root);
  const [kept, lost] = [readsOf('b'), readsOf('d')];
  const write = leader.server.open(Put, { ...keys('d'), prevKv: true }, slow);
  const snapshot = leader.server.open(services.Maintenance.methods.Snapshot, {}, { ...al, isFull: true });
  const statuses = () => [kept, lost, [write, snapshot]].map((calls) => calls.map(({ status }) => status).join(' '));
  await cluster.until(() => write.source !== undefined && snapshot.responses.length > 0);
  await addUser('bo');
  await revoke('c', 'e');
  assert.deepEqual(statuses(), ['open open open', 'open open open', 'open open']);
  await leader.call(Auth.UserRevokeRole, { name: 'al', role: 'root' }, root);
  for (const call of kept) call.read();
  await cluster.until(() => kept.every(({ status }) => status !== 'open'));
  assert.deepEqual(statuses(), [
    'OK OK OK',
    'ErrGRPCPermissionDenied ErrGRPCPermissionDenied ErrGRPCPermissionDenied',
    'AppliedResponseDenied ErrGRPCPermissionDenied',
  ]);
  assert.equal(leader.member.access.guardedCount, 0);
});

test('a call that has ended leaves no guard', async (t) => {
  const { cluster, leader, root, al } = await setUp(t);
  const calls = [
    leader.server.open(Watch, watchOf(keys('a')), al),
    leader.server.open(Observe, { name: utf8ToBytes('a') }, al),
    leader.server.open(services.Maintenance.methods.Snapshot, {}, { ...root, isFull: true }),
  ];
  // Observe has a watch of its own.
  await cluster.until(() => leader.member.access.guardedCount === 4);
  await leader.call(services.Lease.methods.LeaseTimeToLive, { id: 1n, keys: true }, al);
  for (const call of calls) call.cancel();
  await cluster.until(() => leader.member.access.guardedCount === 0);
});

test('a call with an unknown token fails if the member cannot get a read index', async (t) => {
  const { cluster, follower } = await setUp(t, { size: 2 });
  cluster.loses = ({ type }) => type === MessageType.MsgReadIndex;
  const caller = { metadata: { token: 'unknown.99999' } };
  const calls = [
    follower.server.open(Range, { ...keys('a'), serializable: true }, caller),
    follower.server.open(Put, keys('a'), caller),
    follower.server.open(Watch, watchOf(keys('a')), caller),
    follower.server.open(services.Lease.methods.LeaseKeepAlive, { id: 1n }, caller),
  ];
  await cluster.until(() => calls.every(({ status }) => status !== 'open'));
  assert.deepEqual(new Set(calls.map(({ status }) => status)), new Set(['ErrGRPCTimeout']));
  assert.equal(follower.member.streams.size, 0);
});
