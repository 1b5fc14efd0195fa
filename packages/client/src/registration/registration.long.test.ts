import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitUntil } from '@quorate/testing/network';
import { type Client, json, type RegisterOptions } from '../index.ts';
import { startClients } from '../testing/start-clients.ts';

const waitMs = 20_000;
const limit = { timeout: 3 * waitMs };

/** Registers the key `k`. `reported` waits for the next changes of the state. */
async function register(client: Client, value: string, options: RegisterOptions = {}) {
  const states: string[] = [];
  const registration = await client.register('k', value, { ...options, onChange: (state) => states.push(state) });
  const reported = async (...expected: string[]) => {
    await waitUntil(`the states ${expected}`, waitMs, () => states.length >= expected.length);
    assert.deepEqual(states.splice(0), expected);
  };
  return { registration, reported };
}

test('a registration writes its key again after a delete and a revoked lease, until it is closed', limit, async (t) => {
  const { client, other } = await startClients(t);
  const { registration, reported } = await register(client, 'v');
  await other.delete('k');
  await reported('deleted', 'registered');
  await other.leases.revoke((await other.get('k'))?.lease ?? 0n);
  await reported('deleted', 'registered');
  assert.deepEqual([(await other.get('k'))?.value, registration.state], ['v', 'registered']);
  await registration.close();
  assert.deepEqual([await other.get('k'), await other.leases.list(), registration.state], [undefined, [], 'closed']);
  await reported();
});

test('a registration yields to its successor, and neither overwrites nor deletes that key', limit, async (t) => {
  const { client, other } = await startClients(t);
  const first = await register(client, 'first');
  const second = await register(other, 'second');
  await first.reported('replaced');
  await second.registration.close();
  await first.reported('deleted', 'registered');
  const third = await register(other, 'third');
  const written = await other.get('k');
  await first.reported('replaced');
  await first.registration.close();
  assert.deepEqual([written?.value, await other.get('k')], ['third', written]);
  await third.reported();
});

test('a registration reports an outage while it lasts, and keeps its key without a delete', limit, async (t) => {
  const { client, other, member } = await startClients(t);
  const { registration, reported } = await register(client, 'v', { ttlSeconds: 3 });
  const before = await other.get('k');
  await member.kill();
  await reported('lease-lost');
  assert.equal(registration.state, 'lease-lost');
  await member.start();
  await reported('registered');
  const after = await other.get('k');
  assert.deepEqual([after?.createRevision, after?.version], [before?.createRevision, 2]);
  await waitUntil('the end of the old lease', waitMs, async () => (await other.leases.list()).length === 1);
  await client.close();
  assert.deepEqual([await other.get('k'), registration.state], [undefined, 'closed']);
});

test('a registration writes its key to a replaced cluster, and warns without a callback', limit, async (t) => {
  const [{ client, warnings }, next] = [await startClients(t), await startClients(t)];
  const value = { port: 25 };
  await client.namespace('s/', json()).register('k', value);
  value.port = 0;
  client.setEndpoints(next.cluster.endpoints);
  await waitUntil('the key', waitMs, async () => (await next.other.get('s/k'))?.value === '{"port":25}');
  assert.match(warnings.join('\n'), /^the registration of "s\/k" is interrupted: (?:deleted|lease-lost)$/m);
});

test('a registration warns of a missing permission, and continues when it is granted again', limit, async (t) => {
  const { cluster, other } = await startClients(t);
  const { auth } = other;
  for (const name of ['root', 'ann']) {
    await auth.addUser(name, 'password');
    await auth.addRole(name);
    await auth.grantRole(name, name);
  }
  await auth.grantPermission('ann', 'readWrite', 'k');
  await auth.enable();
  const warnings: string[] = [];
  const as = (user: string) =>
    cluster.connect({ credentials: { user, password: 'password' }, onWarning: (message) => warnings.push(message) });
  const [root, ann] = [as('root'), as('ann')];
  await assert.rejects(ann.register('other', 'v'), { name: 'PermissionDeniedError' });
  const { reported } = await register(ann, 'v');
  await root.auth.grantPermission('ann', 'read', 'k');
  await root.delete('k');
  await waitUntil('the warning', waitMs, () => /"k" fails, .*permission denied/.test(warnings.join()));
  await root.auth.grantPermission('ann', 'readWrite', 'k');
  await reported('deleted', 'registered');
});

test('an aborted signal closes a registration, also before it has begun', limit, async (t) => {
  const { client, other } = await startClients(t);
  await assert.rejects(client.register('k', 'v', { signal: AbortSignal.abort() }), { name: 'AbortError' });
  const controller = new AbortController();
  await client.register('k', 'v', { signal: controller.signal, ttlSeconds: 600 });
  controller.abort();
  await waitUntil('the delete', waitMs, async () => (await other.get('k')) === undefined);
  await client.close();
  await assert.rejects(client.register('k', 'v'), { name: 'ClosedError' });
});
