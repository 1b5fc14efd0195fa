import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import { errors, type Init, type Method, services } from '@quorate/api';
import { silentLogger, utf8ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { createGrpcServer } from '@quorate/transport';
import { JwtTokens } from '../auth/jwt-tokens.ts';
import { frequentSnapshots, LocalCluster, putRounds, until } from '../testing/local-cluster.ts';
import type { Member } from './member.ts';

const { UserAdd, UserDelete, UserChangePassword, UserGrantRole, UserList, RoleAdd, AuthEnable, Authenticate } =
  services.Auth.methods;
const clock = new NodeClock();
const old = 'ErrGRPCAuthOldRevision';
const isOld = { details: errors[old].message };
const limited = { timeout: 30_000 };

function makeTokens(): JwtTokens {
  const keys = { algorithm: 'HS256', sign: () => Uint8Array.of(1), verify: () => true };
  return new JwtTokens({ clock, sha256: (bytes) => createHash('sha256').update(bytes).digest() }, keys, 300_000);
}

/** Returns the token as etcd would have issued it. */
function withoutPasswordId(token: string): string {
  const [header, payload = '', signature] = token.split('.');
  const { exp, revision, username } = JSON.parse(Buffer.from(payload, 'base64url').toString());
  return [header, Buffer.from(JSON.stringify({ exp, revision, username })).toString('base64url'), signature].join('.');
}

function clientOf(t: TestContext, member: Member) {
  const server = createGrpcServer({ clock, logger: silentLogger });
  member.serveOn(server);
  t.after(() => server.close());
  return async <Q extends object, A extends object>(method: Method<Q, A>, request: Init<Q>, token?: string) => {
    const bytes = method.request.encode(method.request.create(request));
    const metadata = token === undefined ? [] : ([['token', token]] as const);
    return method.response.decode(await server.local.unary(method.path, bytes, { metadata }));
  };
}

/** Starts a cluster with the administrators root and admin. */
async function start(t: TestContext, names: readonly string[]) {
  const cluster = new LocalCluster(names, [...frequentSnapshots, '--election-timeout=300']);
  cluster.makeTokens = makeTokens;
  t.after(() => cluster.stop());
  await cluster.start();
  await until(() => cluster.members.every((member) => member.cluster.version !== undefined));
  const leader = cluster.leader() as Member;
  const call = clientOf(t, leader);
  const addAdmin = async (name: string, token?: string) => {
    await call(UserAdd, { name, password: 'p' }, token);
    await call(UserGrantRole, { user: name, role: 'root' }, token);
  };
  const logIn = async (name: string, password = 'p') => (await call(Authenticate, { name, password })).token;
  for (const name of ['root', 'admin']) await addAdmin(name);
  await call(AuthEnable, {});
  const [root, admin] = [await logIn('root'), await logIn('admin')];
  await until(() => cluster.members.every((member) => member.appliedIndex() === leader.appliedIndex()));
  return { cluster, leader, call, addAdmin, logIn, root, admin };
}

test('a JWT outlives other changes, but not a new password or the deletion of its user', limited, async (t) => {
  const { leader, call, addAdmin, logIn, root, admin } = await start(t, ['a']);
  const assertRevoked = async (token: string) => {
    const before = leader.lastIndex();
    for (const each of [token, withoutPasswordId(token)]) {
      await assert.rejects(call(RoleAdd, { name: 'no' }, each), isOld);
      await assert.rejects(call(services.KV.methods.Put, { key: utf8ToBytes('k') }, each), isOld);
      await assert.rejects(call(services.Lease.methods.LeaseGrant, { ttl: 60 }, each), isOld);
      await assert.rejects(call(services.Maintenance.methods.HashKV, {}, each), isOld);
      assert.equal(leader.access.refuseAdmin(each), old);
    }
    assert.equal(leader.lastIndex(), before);
  };
  await call(RoleAdd, { name: 'r' }, root);
  await call(UserGrantRole, { user: 'admin', role: 'r' }, root);
  await call(UserChangePassword, { name: 'admin', password: 'new' }, withoutPasswordId(admin));
  await assertRevoked(admin);
  const second = await logIn('admin', 'new');
  await call(RoleAdd, { name: 's' }, second);
  await call(UserDelete, { name: 'admin' }, second);
  await assertRevoked(second);
  await addAdmin('admin', root);
  for (const token of [admin, second]) await assertRevoked(token);
  await call(UserList, {}, await logIn('admin'));
});

test('a member that lags changes no user for a revoked JWT', limited, async (t) => {
  const { cluster, call, root, admin } = await start(t, ['a', 'b', 'c']);
  const { member } = cluster.follower();
  cluster.disconnected.add(member.memberId);
  await call(UserChangePassword, { name: 'admin', password: 'new' }, root);
  cluster.disconnected.clear();
  await assert.rejects(clientOf(t, member)(RoleAdd, { name: 'no' }, admin), isOld);
});

test('a snapshot and a restart revive no revoked JWT, and keep the valid ones', limited, async (t) => {
  const { cluster, leader, call, root, admin } = await start(t, ['a', 'b', 'c']);
  const local = cluster.follower();
  const tokens = [admin, withoutPasswordId(admin), root, withoutPasswordId(root)];
  const refusals = () => tokens.map((token) => local.member.access.refuseAdmin(token));
  cluster.disconnected.add(local.member.memberId);
  await call(UserChangePassword, { name: 'admin', password: 'new' }, root);
  await putRounds(leader, 10);
  cluster.disconnected.clear();
  await until(() => cluster.snapshotsSent > 0 && local.member.appliedIndex() === leader.appliedIndex());
  assert.deepEqual(refusals(), [old, old, undefined, undefined]);
  await local.member.stop();
  await cluster.restart(local);
  // Nothing proves that the password of an old token from etcd is still the same.
  assert.deepEqual(refusals(), [old, old, undefined, old]);
});
