import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { inspect } from 'node:util';
import { services } from '@quorate/api';
import { utf8FromBytes } from '@quorate/base';
import { startTestCluster, type TestCluster } from '@quorate/testing';
import { reservePorts, waitUntil } from '@quorate/testing/network';
import type { Client } from './client.ts';
import { bytes, json } from './keys/codecs.ts';
import { compare } from './keys/compare.ts';
import { op } from './keys/transaction.ts';
import { connectLossy } from './testing/connect-lossy.ts';

const flags = { 'bcrypt-cost': 4 };
let cluster: TestCluster;
let client: Client;

before(async () => {
  cluster = await startTestCluster({ members: 3, flags });
  client = cluster.connect();
});

after(() => cluster.stop());

test('a range is read in pages at one revision, in every order and selection', async () => {
  const space = client.namespace('range/');
  for (let i = 0; i < 25; i++) await space.put(`k${String(i).padStart(2, '0')}`, String(i % 10));
  const range = space.range({ prefix: 'k' }, { pageSize: 4 });
  const found: string[] = [];
  for await (const { key } of range) {
    if (found.length === 0) await space.delete('k20');
    found.push(key);
  }
  assert.equal(found.length, 25, 'the range does not see changes after its beginning');
  assert.ok(range.revision > 0);
  const keysOf = async (...args: Parameters<typeof space.range>) =>
    (await space.range(...args).toArray()).map(({ key }) => key).join(' ');
  assert.equal(await keysOf({ from: 'k03', to: 'k06' }), 'k03 k04 k05');
  assert.equal(await keysOf({ from: 'k22' }), 'k22 k23 k24');
  assert.equal(await keysOf('k07'), 'k07');
  assert.equal(await keysOf({ prefix: 'k' }, { limit: 2, order: 'descending' }), 'k24 k23');
  assert.equal(await keysOf({ prefix: 'k' }, { limit: 3, pageSize: 2 }), 'k00 k01 k02');
  assert.equal(await keysOf({ prefix: 'k' }, { limit: 2, sortBy: 'value', order: 'descending' }), 'k09 k19');
  assert.equal(await keysOf({ prefix: 'no such' }), '');
  assert.equal(await space.count({ prefix: '' }), 24);
  assert.equal(await space.count({ prefix: '' }, { revision: range.revision }), 25);
  const [first] = await space.range({ prefix: 'k' }, { keysOnly: true, limit: 1 }).toArray();
  assert.deepEqual([first?.key, first?.value], ['k00', undefined]);
});

test('a namespace hides its prefix, and ends where it ends', async () => {
  await client.put('space0', 'outside');
  const space = client.namespace('space/');
  await space.put('a', '1');
  await space.namespace('b/').put('c', '2');
  const all = await space.range({ from: 'a' }).toArray();
  assert.deepEqual(
    all.map(({ key }) => key),
    ['a', 'b/c'],
  );
  assert.equal((await client.get('space/b/c'))?.value, '2');
  assert.equal((await space.delete({ prefix: '' }, { previous: true })).previous[1]?.value, '2');
  await assert.rejects(space.get(''), { name: 'InvalidRequestError' });
  assert.equal((await client.get('space0'))?.value, 'outside');
});

test('keys and values that are not text keep their bytes', async () => {
  const key = Uint8Array.of(0xff, 0x00, 0x61);
  const binary = client.withValues(bytes);
  await binary.put(key, Uint8Array.of(0xc3));
  const found = await binary.get(key);
  assert.deepEqual([found?.value, found?.keyBytes], [Uint8Array.of(0xc3), key]);
  const asText = await client.get(key);
  assert.throws(() => asText?.value, { name: 'InvalidValueError' });
  const schema = {
    '~standard': {
      version: 1 as const,
      vendor: 'test',
      validate: (value: unknown) =>
        typeof value === 'number' ? { value } : { issues: [{ message: 'not a number', path: ['x', { key: 'y' }] }] },
    },
  };
  const numbers = client.withValues(json(schema));
  await client.put('number', '"text"');
  const invalid = await numbers.get('number');
  assert.throws(() => invalid?.value, /does not fit the schema: x\.y: not a number/);
  await client.put('number', '{');
  const broken = await numbers.get('number');
  assert.throws(() => broken?.value, /not JSON/);
  await numbers.put('number', 7);
  assert.equal((await numbers.get('number'))?.value, 7);
});

test('the results of a transaction belong to the operations that were executed', async () => {
  const space = client.namespace('txn/');
  const transaction = space
    .transaction()
    .if(compare.missing('a'))
    .do(op.put('a', '1', { previous: true }), op.get('a'), op.range({ prefix: '' }))
    .else(op.delete({ prefix: '' }, { previous: true }));
  const first = await transaction.commit();
  assert.ok(first.succeeded);
  assert.deepEqual([first.results[0].previous, first.results[1]?.value, first.results[2].count], [undefined, '1', 1]);
  const second = await transaction.commit();
  assert.ok(!second.succeeded);
  assert.deepEqual([second.results[0].deleted, second.results[0].previous[0]?.value], [1, '1']);
  await space.put('a', '5');
  const { modRevision = 0 } = (await space.get('a')) ?? {};
  for (const [condition, holds] of [
    [compare.value('a', '=', '5'), true],
    [compare.value('a', '>', '6'), false],
    [compare.version('a', '!=', 1), false],
    [compare.modRevision('a', '=', modRevision), true],
    [compare.createRevision('a', '<', modRevision), false],
    [compare.lease('a', '=', 0n), true],
    [compare.exists('b'), false],
  ] as const) {
    assert.equal((await space.transaction().if(condition).commit()).succeeded, holds, JSON.stringify(condition.field));
  }
});

test('a conditional put and a put with a time to live', async () => {
  const { revision } = await client.put('once', '1', { ifRevision: 0 });
  await assert.rejects(client.put('once', '2', { ifRevision: 0 }), { name: 'ConflictError', actualRevision: revision });
  await client.put('once', '3', { ifRevision: revision });
  await client.put('short', 'x', { ttlSeconds: 60 });
  const { lease = 0n } = (await client.get('short')) ?? {};
  const info = await client.leases.timeToLive(lease, { keys: true });
  assert.ok(info.remainingSeconds > 50 && info.keys.length === 1);
  assert.ok((await client.leases.list()).includes(lease));
  await client.put('short', 'y', { keepLease: true });
  assert.equal((await client.get('short'))?.lease, lease);
  await client.leases.revoke(lease);
  await client.leases.revoke(lease);
  assert.equal(await client.get('short'), undefined);
});

test('a watch begins with a snapshot, a revision or a filter, and shows previous values', async () => {
  const space = client.namespace('watch/');
  await space.put('a', '1');
  const { revision } = await space.put('b', '2');
  const seen: string[] = [];
  const watch = space.watch({ prefix: '' }, { snapshot: true });
  const done = watch.forEach(
    (event) => void seen.push(event.type === 'reset' ? 'reset' : `${event.type} ${event.key}`),
  );
  await waitUntil('the snapshot', 10_000, () => seen.length === 3);
  const deletes = space.watch({ prefix: '' }, { fromRevision: revision, only: 'delete', previous: true });
  await space.delete('a');
  const { value: deleted } = await deletes[Symbol.asyncIterator]().next();
  assert.deepEqual([deleted?.key, deleted?.previous?.value], ['a', '1']);
  await client.compact(deleted?.revision ?? 0);
  await assert.rejects(space.watch('a', { fromRevision: 1 })[Symbol.asyncIterator]().next(), {
    name: 'CompactedError',
  });
  await assert.rejects(space.get('a', { revision: 1 }), { name: 'CompactedError' });
  await waitUntil('the change', 10_000, () => seen.length === 4);
  assert.deepEqual(seen, ['reset', 'put a', 'put b', 'delete a']);
  await Promise.all([watch.close(), done, deletes.close()]);
});

test('calls for the operation of a cluster', async (t) => {
  const members = await client.cluster.members();
  assert.deepEqual(members.map(({ name }) => name).sort(), ['member-1', 'member-2', 'member-3']);
  const statuses = await Promise.all(client.endpoints.map((endpoint) => client.maintenance.status({ endpoint })));
  assert.equal(new Set(statuses.map(({ memberId }) => memberId)).size, 3);
  const [{ leaderId, revision }] = statuses as [(typeof statuses)[number]];
  const next = members.find(({ id }) => id !== leaderId)?.id ?? 0n;
  await client.maintenance.moveLeader(next);
  assert.equal((await cluster.leader()).id, next);
  const hashes = await Promise.all(
    client.endpoints.map((endpoint) => client.maintenance.hashKeys({ endpoint, revision })),
  );
  assert.equal(new Set(hashes.map(({ hash }) => hash)).size, 1);
  await client.maintenance.defragment({ endpoint: client.endpoints[0] });
  assert.deepEqual(await client.maintenance.alarms(), []);
  await client.maintenance.disarm({ memberId: next, alarm: 'NOSPACE' });
  const { ports, release } = await reservePorts(2);
  t.after(release);
  const learner = await client.cluster.add([`http://127.0.0.1:${ports[0]}`], { isLearner: true });
  assert.equal(learner.isLearner, true);
  await client.cluster.update(learner.id, [`http://127.0.0.1:${ports[1]}`]);
  await assert.rejects(client.cluster.promote(learner.id), { symbol: 'ErrGRPCLearnerNotReady' });
  await client.cluster.remove(learner.id);
  assert.equal((await client.cluster.members({ serializable: true })).length, 3);
  await assert.rejects(client.maintenance.downgrade('validate', '2.0.0'), {
    symbol: 'ErrGRPCInvalidDowngradeTargetVersion',
  });
  const { Status } = services.Maintenance.methods;
  assert.match((await client.call(Status, Status.request.create())).version, /^3\./);
});

test('calls for users and roles', async () => {
  const { auth } = client;
  await auth.addUser('eve', 'a');
  await auth.addUser('bot');
  await auth.changePassword('eve', 'b');
  await auth.addRole('reader');
  await auth.grantRole('eve', 'reader');
  await auth.grantPermission('reader', 'read', { prefix: 'x/' });
  await auth.grantPermission('reader', 'readWrite', 'y');
  assert.deepEqual(
    [await auth.users(), await auth.roles(), await auth.rolesOf('eve')],
    [['bot', 'eve'], ['reader'], ['reader']],
  );
  const permissions = await auth.permissionsOf('reader');
  assert.deepEqual(
    permissions.map(({ access, key, rangeEnd }) => [access, utf8FromBytes(key), utf8FromBytes(rangeEnd)]),
    [
      ['read', 'x/', 'x0'],
      ['readWrite', 'y', ''],
    ],
  );
  await auth.revokePermission('reader', { prefix: 'x/' });
  await auth.revokeRole('eve', 'reader');
  await auth.deleteRole('reader');
  await auth.deleteUser('eve');
  await auth.deleteUser('bot');
  assert.equal((await auth.status()).isEnabled, false);
  await assert.rejects(auth.enable(), { symbol: 'ErrGRPCRootUserNotExist' });
  await auth.disable();
});

test('keys and values of a wrong type are rejected, and not converted', async () => {
  for (const wrong of [{ a: 1 }, undefined, 5]) {
    // @ts-expect-error A value is a string.
    await assert.rejects(client.put('wrong', wrong), { name: 'InvalidValueError' }, inspect(wrong));
    // @ts-expect-error A value is a Uint8Array.
    await assert.rejects(client.withValues(bytes).put('wrong', wrong), { name: 'InvalidValueError' }, inspect(wrong));
    // @ts-expect-error A key is a string or bytes.
    await assert.rejects(client.put(wrong, 'a'), { name: 'InvalidRequestError' }, inspect(wrong));
    // @ts-expect-error The argument selects no keys.
    await assert.rejects(client.delete(wrong), { name: 'InvalidRequestError' }, inspect(wrong));
    // @ts-expect-error A prefix is a string or bytes.
    await assert.rejects(client.delete({ prefix: wrong }), { name: 'InvalidRequestError' }, inspect(wrong));
    // @ts-expect-error The argument selects no keys.
    assert.throws(() => client.watch(wrong), { name: 'InvalidRequestError' }, inspect(wrong));
  }
  assert.throws(() => client.watch(''), { name: 'InvalidRequestError' });
  await assert.rejects(client.put('wrong', 'a', { ttlSeconds: Number.NaN }), { name: 'InvalidRequestError' });
  assert.equal(await client.get('wrong'), undefined);
});

test('a conditional put whose response is lost is applied once, also if the key is deleted meanwhile', async (t) => {
  for (const exists of [false, true]) {
    const key = `consumed/${exists}`;
    const ifRevision = exists ? (await client.put(key, 'old')).revision : 0;
    const { lossy, heal } = await connectLossy(t, cluster.endpoints[0] as string, key);
    const put = assert.rejects(lossy.put(key, 'job', { ifRevision }), { name: 'UnknownOutcomeError' });
    await waitUntil('the put', 10_000, async () => (await client.get(key))?.value === 'job');
    await client.delete(key);
    heal();
    await put;
    assert.equal(await client.get(key), undefined);
  }
});

test('a proclamation takes effect after one whose response was lost', async () => {
  await using leadership = await client.elect('proclaimed', 'first');
  await client.put(leadership.key, 'second', { keepLease: true });
  await leadership.proclaim('third');
  assert.equal((await client.election('proclaimed').leader())?.value, 'third');
});

test('a snapshot is read with a new token when the old one has expired', async () => {
  await using secured = await startTestCluster({ flags });
  const root = secured.connect({ credentials: { user: 'root', password: 'a' } });
  await root.auth.addUser('root', 'a');
  await root.auth.grantRole('root', 'root');
  await root.auth.enable();
  // A new password ends the tokens of the user.
  await root.auth.changePassword('root', 'a');
  let size = 0;
  for await (const chunk of root.maintenance.snapshot()) size += chunk.length;
  assert.equal(size % 512, 32);
});
