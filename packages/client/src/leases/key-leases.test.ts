import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { lost, statusOf } from '../testing/scripted-members.ts';
import { onlyOnce, ScriptedStore } from '../testing/scripted-store.ts';

const { LeaseKeepAlive, LeaseTimeToLive } = services.Lease.methods;
const ttl = { ttlSeconds: 60 };

function setUp() {
  const store = new ScriptedStore();
  const renewed: bigint[] = [];
  store.handle(LeaseKeepAlive, ({ id }) => {
    renewed.push(id);
    return { id, ttl: store.leases.get(id) ?? 0 };
  });
  return { store, client: store.client, renewed };
}

test('many writes of one key with a time to live leave one lease', async () => {
  const { store, client } = setUp();
  for (let i = 0; i < 20; i++) {
    await store.run(Promise.all([1, 2, 3].map(() => client.put('k', '', ttl))));
    await store.run(client.put('k', '', ttl));
    await store.run(client.update('k', () => '', ttl));
    await store.run(client.atomically((tx) => tx.put('k', '', ttl)));
    await assert.rejects(store.run(client.put('k', '', { ...ttl, ifRevision: 0 })), { name: 'ConflictError' });
  }
  assert.deepEqual([...store.leases.keys()], [store.keys.get('k')?.lease]);
});

test('each write renews the lease, unless its condition fails', async () => {
  const { store, client, renewed } = setUp();
  await store.run(client.put('k', '', ttl));
  await assert.rejects(store.run(client.put('k', '', { ...ttl, ifRevision: 0 })), { name: 'ConflictError' });
  assert.deepEqual(renewed, []);
  await store.run(client.put('k', '', ttl));
  await store.run(client.update('k', () => '', ttl));
  assert.deepEqual(renewed, Array(2).fill(store.keys.get('k')?.lease));
});

test('a key that has borrowed the lease is neither deleted nor renewed', async () => {
  const { store, client, renewed } = setUp();
  await store.run(client.put('k', '', ttl));
  store.put('borrower', '', store.keys.get('k')?.lease);
  await store.run(client.put('k', '', ttl));
  assert.deepEqual([store.keys.size, store.leases.size, renewed], [2, 2, []]);
});

test('a write gets a new lease if the old one has expired, has another time to live, or cannot be checked', async () => {
  const { store, client } = setUp();
  const putsOnNewLease = async (options = ttl, waitMs = 0) => {
    const former = store.keys.get('k')?.lease;
    const put = client.put('k', '', options);
    await store.advance(waitMs);
    await store.run(put);
    const lease = store.keys.get('k')?.lease ?? 0n;
    return lease !== former && store.leases.get(lease) === options.ttlSeconds;
  };
  await putsOnNewLease();
  store.expire(store.keys.get('k')?.lease ?? 0n);
  assert.ok(await putsOnNewLease());
  assert.ok(await putsOnNewLease({ ttlSeconds: 5 }));
  store.handle(LeaseKeepAlive, () => undefined);
  assert.ok(await putsOnNewLease({ ttlSeconds: 5 }, 200));
  assert.ok(await putsOnNewLease({ ttlSeconds: 5 }), 'only one write waits for a late renewal');
  await store.advance(30_000);
  store.handle(LeaseTimeToLive, () => statusOf('ErrGRPCPermissionDenied'));
  assert.ok(await putsOnNewLease({ ttlSeconds: 5 }));
});

test('a conditional put whose first response was lost keeps its lease', async () => {
  const { store, client } = setUp();
  store.put('k');
  store.beforeWrite = onlyOnce(() => lost);
  const put = assert.rejects(client.put('k', 'new', { ...ttl, ifRevision: 2 }), { name: 'UnknownOutcomeError' });
  await store.advance(100);
  await put;
  assert.deepEqual([store.values, store.leases.size], [['new'], 1]);
});
