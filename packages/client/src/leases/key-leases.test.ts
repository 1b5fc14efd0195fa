import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { op } from '../keys/transaction.ts';
import { lost } from '../testing/scripted-members.ts';
import { onlyOnce, ScriptedStore } from '../testing/scripted-store.ts';

const ttl = { ttlSeconds: 60 };

function setUp() {
  const store = new ScriptedStore();
  store.handle(services.Lease.methods.LeaseTimeToLive, ({ id }) => ({
    ttl: store.leases.get(id) ?? -1,
    keys: [...store.keys.values()].filter(({ lease }) => lease === id).map(({ key }) => key),
  }));
  return { store, client: store.client };
}

test('many writes of one key with a time to live leave one lease', async () => {
  const { store, client } = setUp();
  for (let i = 0; i < 20; i++) {
    await store.run(client.put('k', '', ttl));
    await store.run(client.update('k', () => '', ttl));
    await store.run(client.atomically((tx) => tx.put('k', '', ttl)));
    await assert.rejects(store.run(client.put('k', '', { ...ttl, ifRevision: 0 })), { name: 'ConflictError' });
    await store.run(Promise.all([1, 2, 3].map(() => client.put('k', '', ttl))));
  }
  assert.deepEqual([...store.leases.keys()], [store.keys.get('k')?.lease]);
});

test('a lease stays while any key needs it', async () => {
  const { store, client } = setUp();
  await store.run(
    client
      .transaction()
      .do(op.put('a', '', ttl), op.put('b', '', ttl))
      .commit(),
  );
  await store.run(client.put('c', '', ttl));
  store.put('borrower', '', store.keys.get('c')?.lease);
  for (const key of ['a', 'c']) await store.run(client.put(key, '', ttl));
  assert.deepEqual([store.keys.size, store.leases.size], [4, 4]);
  await store.run(client.put('b', '', ttl));
  assert.deepEqual([store.keys.size, store.leases.size], [4, 4]);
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
