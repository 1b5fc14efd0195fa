import assert from 'node:assert/strict';
import { test } from 'node:test';
import { authpb, etcdserverpb } from '@quorate/api';
import { utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { createMemoryBackend } from '@quorate/storage';
import { changesAuth, namesIn } from './auth-requests.ts';
import { AuthStore, type AuthStoreDeps } from './auth-store.ts';
import { anonymous } from './identity.ts';
import { parseRequest } from './testing/auth-machine.ts';

const { InternalRaftRequest, AuthUserAddRequest, AuthUserChangePasswordRequest, PutRequest } = etcdserverpb;
const put = InternalRaftRequest.create({ put: PutRequest.create() });
const addUser = (fields: Partial<etcdserverpb.AuthUserAddRequest>) =>
  InternalRaftRequest.create({ authUserAdd: AuthUserAddRequest.create({ name: 'new', ...fields }) });

function storeAfter(lines: readonly string[], deps: Partial<AuthStoreDeps> = {}): AuthStore {
  const backend = createMemoryBackend({ clock: new ManualClock() });
  const store = new AuthStore({ backend, leases: { attachedTo: () => undefined }, ...deps });
  for (const line of lines) assert.deepEqual(store.apply(parseRequest(line), anonymous, 1), { kind: 'auth-done' });
  return store;
}

test('reads, logins and requests for keys do not count as changes of auth', () => {
  const changes = ['enable', 'disable', 'user-add', 'passwd', 'user-grant', 'role-delete', 'grant', 'revoke'];
  const others = ['status', 'authenticate', 'user-get', 'user-list', 'role-get', 'role-list'];
  for (const line of [...changes, ...others])
    assert.equal(changesAuth(parseRequest(line)), changes.includes(line), line);
  assert.equal(changesAuth(put), false);
});

test('the names of a request are those of its user and its role', () => {
  const requests = ['user-grant u r', 'user-revoke u r', 'role-delete r', 'enable'].map(parseRequest);
  assert.deepEqual([...requests, put].map(namesIn), [['u', 'r'], ['u', 'r'], ['r'], [], []]);
});

test('the auth store neither rejects nor applies a request for keys', () => {
  const store = storeAfter(['user-add root', 'user-grant root root', 'enable']);
  const results = [store.check(put, anonymous), store.apply(put, anonymous, 1), store.differenceOf(put)];
  assert.deepEqual(results, [undefined, undefined, undefined]);
});

test('the auth store does not apply the change of an unauthenticated user, even if its caller has checked nothing', () => {
  const store = storeAfter(['user-add root', 'user-grant root root', 'enable']);
  assert.deepEqual([store.apply(parseRequest('disable'), anonymous, 1), store.isEnabled], ['ErrGRPCUserEmpty', true]);
});

test('a request depends on the release of etcd only if some release would execute it', () => {
  const store = storeAfter(['role-add r', 'user-add u', 'user-add certified none']);
  store.records.putUser('old', authpb.User.create({ name: utf8ToBytes('old') }));
  const cases = [
    ['grant r', 'missing-permission'],
    ['grant missing', undefined],
    [`role-add ${'x'.repeat(32_769)}`, 'long-name'],
    [`user-add-plain new ${'x'.repeat(73)}`, 'long-password'],
    [`user-add-plain new ${'x'.repeat(72)}`, 'missing-options'],
    ['user-add u', undefined],
    ['user-add new none', undefined],
    ['passwd u aGFzaA==', 'hashed-password'],
    ['passwd old aGFzaA==', 'user-without-options'],
    ['passwd missing aGFzaA==', undefined],
    ['passwd certified aGFzaA==', undefined],
    ['passwd u', undefined],
  ] as const;
  for (const [line, id] of cases) assert.equal(store.differenceOf(parseRequest(line)), id, line.slice(0, 99));
  assert.equal(store.differenceOf(addUser({ password: 'p', options: { noPassword: false } })), undefined);
});

test('a grant depends on the order if it changes a type, shares its key, and the role has seven permissions', () => {
  const store = storeAfter(['role-add r', ...['a', 'a b', 'c', 'd', 'e', 'f'].map((range) => `grant r read ${range}`)]);
  const differenceOf = (grant: string) => store.differenceOf(parseRequest(`grant r ${grant}`));
  assert.equal(differenceOf('write a b'), undefined);
  store.apply(parseRequest('grant r read g'), anonymous, 1);
  assert.equal(differenceOf('write a b'), 'permission-order');
  for (const grant of ['read a b', 'write a c', 'write c']) assert.equal(differenceOf(grant), undefined, grant);
});

test('only a grant that would succeed counts as ineffective', () => {
  const store = storeAfter(['role-add r', 'grant r read a', 'grant r readwrite a b']);
  const lines = ['grant r read a b', 'grant r read c', 'grant missing read a b', 'grant r', 'role-add s'];
  const ineffective = lines.filter((line) => store.isIneffectiveGrant(parseRequest(line)));
  assert.deepEqual(ineffective, ['grant r read a b']);
});

test('the hash of a password needs the standard alphabet and the padding of base64, and may have line breaks', () => {
  const resultOf = (hashedPassword: string) => storeAfter([]).apply(addUser({ hashedPassword }), anonymous, 1);
  for (const hash of ['aGFzaA', 'aG-_', '%%%%']) assert.equal(resultOf(hash), 'PasswordForNoPasswordUser', hash);
  for (const hash of ['aG+/', 'aGFz\r\naA==']) assert.deepEqual(resultOf(hash), { kind: 'auth-done' }, hash);
});

test('a password is hashed in steps only if the entry has it in plain text and has no hash', () => {
  const store = storeAfter(['user-add u'], {
    *hashInSteps(password) {
      yield;
      return `hashed ${password}`;
    },
  });
  const cases = [
    ['only plain text', { password: 'p' }, 1, 'hashed p'],
    ['plain text and a hash', { password: 'p', hashedPassword: 'aGFzaA==' }, 0, 'hash'],
    ['no password', {}, 0, ''],
  ] as const;
  for (const [name, fields, ...expected] of cases) {
    const authUserChangePassword = AuthUserChangePasswordRequest.create({ name: 'u', ...fields });
    const steps = [...store.applyInSteps(InternalRaftRequest.create({ authUserChangePassword }), anonymous, 1)];
    assert.deepEqual([steps.length, utf8FromBytes(store.records.user('u')?.password as Uint8Array)], expected, name);
  }
});
