import assert from 'node:assert/strict';
import { test } from 'node:test';
import { authpb, etcdserverpb, services } from '@quorate/api';
import { Deferred, utf8ToBytes } from '@quorate/base';
import { Passwords } from '../auth/passwords.ts';
import { noTokenProvider } from '../auth/token-provider.ts';
import { startTimed } from '../member/testing/timed-cluster.ts';
import { malformed } from './testing/scripted-call.ts';

const { AuthStatus, Authenticate, UserAdd, UserChangePassword, UserGet, UserList, RoleAdd, RoleGet, RoleList } =
  services.Auth.methods;
const invalid = 'x\udcff';

/** Records the passwords in the applied entries. */
function passwordsInLog() {
  const entries: string[] = [];
  const onApplied = ({ data }: { readonly data: Uint8Array }) => {
    if (!/^(?:e244|fa44|aa3f)/.test(Buffer.from(data).toString('hex'))) return;
    const { authUserAdd, authUserChangePassword } = etcdserverpb.InternalRaftRequest.decode(data);
    const request = authUserAdd ?? authUserChangePassword;
    entries.push(request ? `${request.name}: ${request.password}|${atob(request.hashedPassword)}` : 'status');
  };
  return { entries, onApplied };
}

/** Hashes in plain text. Each hash and comparison waits for `state.wait`. */
function slowPasswords() {
  const state = { wait: Promise.resolve(), hashes: 0, comparisons: 0 };
  const passwords = new Passwords({
    hash: (password) => state.wait.then(() => `${++state.hashes && 'plain'} ${password}`),
    hashNow: (password) => `plain ${password}`,
    compare: (password, hash) => state.wait.then(() => ++state.comparisons > 0 && hash === `plain ${password}`),
    digest: (text) => text,
  });
  const hold = () => {
    const gate = new Deferred();
    state.wait = gate.promise;
    return gate;
  };
  return { state, passwords, hold };
}

test('the log gets only the hash of a password, and never a hash that the client has sent', async (t) => {
  const { entries, onApplied } = passwordsInLog();
  const { leader } = await startTimed(t, { deps: { onApplied } });
  const hashedPassword = btoa('chosen');
  await leader.call(UserAdd, { name: 'a', password: 'p', hashedPassword });
  await leader.call(UserAdd, { name: 'b', password: 'p', hashedPassword, options: { noPassword: true } });
  await leader.call(UserChangePassword, { name: 'a', password: 'q', hashedPassword });
  await leader.call(UserChangePassword, { name: 'a', hashedPassword });
  await leader.call(AuthStatus, {});
  assert.equal(await leader.statusOf(UserAdd, { name: 'c', password: 'p'.repeat(73) }), 'PasswordTooLong');
  assert.equal(await leader.statusOf(UserAdd, malformed).then((text) => /unmarshalling/.test(text)), true);
  assert.deepEqual(entries, ['a: |plain p', 'b: |', 'a: |plain q', 'a: |', 'status']);
});

test('beside etcd 3.4 the log gets plain passwords, and a member tells the status from its own state', async (t) => {
  const { entries, onApplied } = passwordsInLog();
  const { leader, follower } = await startTimed(t, { size: 2, release: '3.4.30', deps: { onApplied } });
  const { al } = await leader.enableAuth();
  const { enabled, authRevision, header } = await follower.call(AuthStatus, {}, al);
  assert.deepEqual([enabled, authRevision, header?.revision], [true, leader.member.authRevision(), 1]);
  assert.equal(await follower.statusOf(AuthStatus, {}, { metadata: { token: 'x.1' } }), 'ErrGRPCInvalidAuthToken');
  assert.deepEqual([...new Set(entries)], ['root: p|', 'al: p|']);
});

test('without a cluster version, the versions of the started members decide the form of a password', async (t) => {
  for (const [release, expected] of [
    ['3.4.30', 'a: p|'],
    ['3.5.0', 'a: |plain p'],
  ] as const) {
    const { entries, onApplied } = passwordsInLog();
    const { leader } = await startTimed(t, { size: 2, release, deps: { onApplied } });
    Object.defineProperty(leader.member.cluster, 'version', { value: undefined });
    leader.server.open(UserAdd, { name: 'cancelled', password: 'p' }).cancel();
    await leader.call(UserAdd, { name: 'a', password: 'p' });
    assert.deepEqual([...new Set(entries)], [expected]);
  }
});

test('the responses have the names, roles and permissions that the store has', async (t) => {
  const { leader } = await startTimed(t);
  assert.equal((await leader.call(AuthStatus, {})).enabled, false);
  const { root } = await leader.enableAuth();
  const { enabled, authRevision } = await leader.call(AuthStatus, {}, root);
  assert.deepEqual([enabled, authRevision], [true, 9]);
  assert.deepEqual((await leader.call(UserList, {}, root)).users, ['al', 'root']);
  assert.deepEqual((await leader.call(RoleList, {}, root)).roles, ['al', 'root']);
  assert.deepEqual((await leader.call(UserGet, { name: 'al' }, root)).roles, ['al']);
  const { perm } = await leader.call(RoleGet, { role: 'al' }, root);
  const { READ, READWRITE } = authpb.PermissionType;
  assert.deepEqual(
    perm.map(({ permType, key }) => [permType, key[0]]),
    [
      [READWRITE, 0x61],
      [READ, 0x63],
    ],
  );
});

test('a login fails for each wrong reason with its error and a warning, but without a warning while auth is off', async (t) => {
  const { leader } = await startTimed(t);
  const logIn = async (name: string, password: string) => {
    leader.logger.lines.length = 0;
    const before = leader.member.lastIndex();
    const status = await leader.statusOf(Authenticate, { name, password });
    const isWarned = leader.logger.lines.includes('warn: invalid authentication was requested');
    return [status, isWarned, leader.member.lastIndex() - before];
  };
  assert.deepEqual(await logIn('root', 'p'), ['ErrGRPCAuthNotEnabled', false, 0]);
  await leader.call(UserAdd, { name: 'cert', options: { noPassword: true } });
  await leader.enableAuth();
  assert.deepEqual(await logIn('nobody', 'p'), ['ErrGRPCAuthFailed', true, 0]);
  assert.deepEqual(await logIn('al', 'wrong'), ['ErrGRPCAuthFailed', true, 0]);
  assert.deepEqual(await logIn('cert', ''), ['PasswordForNoPasswordUser', true, 0]);
  assert.deepEqual(await logIn('al', 'p'), ['OK', false, 1]);
});

test('a login whose password is changed during its check fails, and another change only repeats the check', async (t) => {
  const { passwords, hold, state } = slowPasswords();
  const { cluster, clock, leader } = await startTimed(t, { deps: { passwords } });
  const { root } = await leader.enableAuth();
  const logInDuring = async (password: string, change: (call: { cancel(): void }) => unknown) => {
    await leader.call(UserChangePassword, { name: 'al', password }, root);
    const gate = hold();
    const login = leader.server.open(Authenticate, { name: 'al', password });
    await clock.settleAsync();
    state.wait = Promise.resolve();
    await change(login);
    const before = leader.member.lastIndex();
    gate.resolve();
    await cluster.until(() => login.status !== 'open');
    return [login.status, leader.member.lastIndex() - before];
  };
  const changePassword = () => leader.call(UserChangePassword, { name: 'al', password: 'new' }, root);
  assert.deepEqual(await logInDuring('1', changePassword), ['ErrGRPCAuthFailed', 1]);
  assert.deepEqual(await logInDuring('2', () => leader.call(RoleAdd, { name: 'r' }, root)), ['OK', 2]);
  assert.deepEqual(await logInDuring('3', (login) => login.cancel()), ['cancelled', 0]);
  const disable = () => leader.call(services.Auth.methods.AuthDisable, {}, root);
  assert.deepEqual(await logInDuring('4', disable), ['ErrGRPCAuthNotEnabled', 1]);
});

test('a member hashes only for users, proposes nothing for a cancelled call, and names the limit of passwords', async (t) => {
  const { passwords, hold, state } = slowPasswords();
  const { clock, leader } = await startTimed(t, { deps: { passwords } });
  const { root } = await leader.enableAuth();
  const [hashes, entries] = [state.hashes, leader.member.lastIndex()];
  assert.equal(await leader.statusOf(UserAdd, { name: 'bo', password: 'p' }), 'ErrGRPCUserEmpty');
  assert.equal(state.hashes, hashes);
  const gate = hold();
  leader.server.open(UserAdd, { name: 'bo', password: 'p' }, root).cancel();
  gate.resolve();
  await clock.settleAsync();
  const replace = (both: () => Promise<string>) => Object.assign(passwords, { hash: both, verify: both });
  replace(async () => 'ErrGRPCRequestTooManyRequests');
  for (const call of [
    await leader.finish(UserAdd, { name: 'bo', password: 'p' }, root),
    await leader.finish(Authenticate, { name: 'al', password: 'p' }),
  ])
    assert.deepEqual([call.status, call.limits], ['ErrGRPCRequestTooManyRequests', ['passwords']]);
  replace(() => Promise.reject(new Error('the worker has ended')));
  assert.equal(await leader.statusOf(UserAdd, { name: 'bo', password: 'p' }, root), 'the worker has ended');
  assert.equal(await leader.statusOf(Authenticate, { name: 'al', password: 'p' }), 'the worker has ended');
  assert.equal(leader.member.lastIndex(), entries);
});

test('a login fails if the member cannot issue a token', async (t) => {
  const { leader } = await startTimed(t, {
    deps: { tokens: { ...noTokenProvider, issue: () => ({ refused: 'VerifyOnlyKey' }) } },
  });
  await leader.call(UserAdd, { name: 'root', password: 'p' });
  await leader.call(services.Auth.methods.UserGrantRole, { user: 'root', role: 'root' });
  await leader.call(services.Auth.methods.AuthEnable, {});
  assert.equal(await leader.statusOf(Authenticate, { name: 'root', password: 'p' }), 'VerifyOnlyKey');
});

test('a password or a name that is not UTF-8 is refused beside etcd 3.7', async (t) => {
  const { leader } = await startTimed(t, { size: 2, release: '3.7.1' });
  assert.match(await leader.statusOf(UserAdd, { name: 'a', password: invalid }), /not safe for another member/);
  assert.match(await leader.statusOf(Authenticate, { name: invalid }), /not safe for another member/);
});

test('a long request reaches the log only with a user, and a long one about users only from an administrator', async (t) => {
  const { leader } = await startTimed(t);
  const { root, al } = await leader.enableAuth();
  const { Put, Txn } = services.KV.methods;
  const outcome = async (send: () => Promise<{ status: string; limits: string[] }>) => {
    const before = leader.member.lastIndex();
    const { status, limits } = await send();
    return [status, ...limits, leader.member.lastIndex() - before];
  };
  const putOf = (bytes: number) =>
    etcdserverpb.PutRequest.create({ key: utf8ToBytes('a'), value: new Uint8Array(bytes - 6) });
  const txnOf = (bytes: number) => ({ success: [etcdserverpb.RequestOp.create({ requestPut: putOf(bytes - 6) })] });
  const [applied, refused] = [
    ['ErrGRPCUserEmpty', 1],
    ['ErrGRPCUserEmpty', 'request-without-user', 0],
  ];
  assert.deepEqual(await outcome(() => leader.finish(Put, putOf(4096))), applied);
  assert.deepEqual(await outcome(() => leader.finish(Put, putOf(4097))), refused);
  assert.deepEqual(await outcome(() => leader.finish(Txn, txnOf(4096))), applied);
  assert.deepEqual(await outcome(() => leader.finish(Txn, txnOf(4097))), refused);
  assert.deepEqual(await outcome(() => leader.finish(Txn, txnOf(4097), al)), ['OK', 1]);
  const forged = { metadata: { token: 'x.1' } };
  assert.deepEqual(await outcome(() => leader.finish(Txn, txnOf(4097), forged)), ['ErrGRPCInvalidAuthToken', 0]);
  // The caller learns nothing about a long transaction, not even that it is invalid.
  const twice = { success: [...txnOf(4097).success, ...txnOf(4097).success] };
  assert.deepEqual(await outcome(() => leader.finish(Txn, twice)), refused);
  const name = 'n'.repeat(64 * 1024);
  assert.deepEqual(await outcome(() => leader.finish(UserGet, { name }, al)), ['ErrGRPCPermissionDenied', 0]);
  assert.equal(await leader.statusOf(UserGet, { name }, root), 'ErrGRPCUserNotFound');
});

test('a member that lags serves the calls with a new token when it has applied the login, and refuses a foreign token', async (t) => {
  const { cluster, clock, leader, follower } = await startTimed(t, { size: 3 });
  await leader.enableAuth();
  await clock.advanceAsync(200);
  follower.isCutOff = true;
  await leader.statusOf(services.KV.methods.Put, { key: utf8ToBytes('a') });
  const al = { metadata: { token: (await leader.call(Authenticate, { name: 'al', password: 'p' })).token } };
  const { Put, DeleteRange, Txn } = services.KV.methods;
  const key = utf8ToBytes('a');
  const requestPut = etcdserverpb.PutRequest.create({ key: utf8ToBytes('b') });
  const renewals = follower.server.open(services.Lease.methods.LeaseKeepAlive, { id: 1n }, al);
  renewals.send({ id: 2n }).halfClose();
  const calls = [
    follower.server.open(Put, { key, prevKv: true }, al),
    follower.server.open(DeleteRange, { key, prevKv: true }, al),
    follower.server.open(Txn, { success: [etcdserverpb.RequestOp.create({ requestPut })] }, al),
    renewals,
    follower.server.open(Put, { key }, { metadata: { token: 'x.9999' } }),
  ];
  await clock.advanceAsync(300);
  assert.deepEqual(new Set(calls.map(({ status }) => status)), new Set(['open']));
  follower.isCutOff = false;
  await cluster.until(() => calls.every(({ status }) => status !== 'open'));
  assert.deepEqual(
    calls.map(({ status }) => status),
    ['OK', 'OK', 'OK', 'OK', 'ErrGRPCInvalidAuthToken'],
  );
  assert.deepEqual([renewals.responses.length, follower.has('a'), follower.has('b')], [2, false, true]);
});
