// Tests how the chart's job changes users and roles, on a member in this process.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type TestContext, test } from 'node:test';
import { startQuorate } from 'quorate';
import { connect } from 'quorate/client';
import type { Permission } from '../deploy/helm/quorate/job/cluster.mjs';
import { checkPeerPortIsClosed } from '../deploy/helm/quorate/job/peer-port.mjs';
import { applyRights, replaceUser } from '../deploy/helm/quorate/job/rights.mjs';

const user = (name: string, ...roles: string[]) => ({ name, password: undefined, roles });
const role = (name: string, ...permissions: Permission[]) => ({ name, permissions });
const readAll: Permission = { type: 'read', prefix: '/' };
const app = { users: [user('app', 'app')], roles: [role('app', readAll)] };
const nothing = { users: [], roles: [] };
const isOwn = (name: string) => !name.startsWith('helm:');

async function start(t: TestContext) {
  t.mock.method(console, 'log', () => {});
  const member = await startQuorate({ inMemory: true });
  const client = connect(member.clientUrls);
  t.after(() => client.close().then(() => member.stop()));
  const { auth } = client;
  const apply = (listed: Parameters<typeof applyRights>[2], owner = 'default/quorate') =>
    applyRights(auth, owner, listed);
  const names = async () => [await auth.users(), (await auth.roles()).filter(isOwn)];
  const permissionsOf = async (name: string) =>
    (await auth.permissionsOf(name)).flatMap(({ access, key, rangeEnd }) =>
      isOwn(String(Buffer.from(key))) ? `${access} ${Buffer.from(key)} ${Buffer.from(rangeEnd)}`.trim() : [],
    );
  return { auth, apply, names, permissionsOf };
}

test('the job deletes the users and roles that its release has created and no longer lists, and no others', async (t) => {
  const { auth, apply, names } = await start(t);
  await auth.addUser('own');
  await auth.addRole('own');
  await apply({ users: [user('other')], roles: [role('other')] }, 'test/quorate');
  const listed = { users: [...app.users, user('again')], roles: [...app.roles, role('again')] };
  await apply(listed);
  const status = await auth.status();
  await apply(listed);
  assert.deepEqual(await auth.status(), status);
  await replaceUser(auth, 'default/quorate', user('app', 'app'));
  // An administrator reuses two names.
  await auth.deleteUser('again');
  await auth.addUser('again');
  await auth.deleteRole('again');
  await auth.addRole('again');
  await apply(nothing);
  assert.deepEqual(await names(), Array(2).fill(['again', 'other', 'own']));
});

test('a user and a role from before the release lose their listed rights, but are never deleted', async (t) => {
  const { auth, apply, names } = await start(t);
  await auth.addUser('app');
  await auth.addRole('app');
  await apply(app);
  await replaceUser(auth, 'default/quorate', user('app', 'app'));
  await apply(nothing);
  assert.deepEqual([await auth.rolesOf('app'), await auth.permissionsOf('app')], [[], []]);
  await auth.grantRole('app', 'app');
  await apply(nothing);
  assert.deepEqual([await names(), await auth.rolesOf('app')], [[['app'], ['app']], ['app']]);
});

test('a job that is killed after any write leaves no user and no role that a later job would keep', async (t) => {
  const { auth, apply, names } = await start(t);
  for (let writesMax = 1, isKilled = true; isKilled; writesMax++) {
    let writes = 0;
    const get =
      (target: typeof auth, name: string) =>
      async (...args: unknown[]) => {
        const result = await Reflect.get(target, name).apply(target, args);
        if (/^(add|delete|grant|revoke)/.test(name) && ++writes === writesMax) throw new Error('killed');
        return result;
      };
    await applyRights(new Proxy(auth, { get }), 'default/quorate', app).catch(({ message }) =>
      assert.equal(message, 'killed'),
    );
    isKilled = writes === writesMax;
    await apply(nothing);
    assert.deepEqual(await names(), [[], []], `after ${writes} writes`);
  }
});

test('a permission ends when the values drop or narrow it, also beside another permission for its key', async (t) => {
  const { auth, apply, permissionsOf } = await start(t);
  const set = (...permissions: Permission[]) => apply({ users: [], roles: [role('app', ...permissions)] });
  const single: Permission = { type: 'read', key: '/' };
  await set(single, readAll);
  // The cluster adds this permission beside the listed permission for the same keys.
  await auth.grantPermission('app', 'readWrite', { prefix: '/' });
  await set(single, readAll);
  assert.deepEqual(await permissionsOf('app'), ['read /', 'read / 0']);
  await set(single, { ...readAll, type: 'write' });
  assert.deepEqual(await permissionsOf('app'), ['read /', 'write / 0']);
  await auth.grantPermission('app', 'readWrite', { prefix: '/' });
  await set(single);
  assert.deepEqual(await permissionsOf('app'), ['read /']);
});

test('the job objects while the network lets it reach a peer port', async (t) => {
  const server = createServer((_, response) => response.setHeader('connection', 'close').end()).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${Object(server.address()).port}`;
  assert.match(String(await checkPeerPortIsClosed(url)), /can bypass all users/);
  server.on('connection', (socket) => socket.destroy());
  assert.equal(await checkPeerPortIsClosed(url), undefined);
});
