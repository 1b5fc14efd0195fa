import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { deleteKey, json, keepKey, type ValueCodec } from '../index.ts';
import { startClients } from '../testing/start-clients.ts';

const invalid = { name: 'InvalidRequestError' };
const append = (value = '') => `${value}+`;

test('`tx.update` keeps unknown fields and the lease, and builds on the earlier writes', async (t) => {
  const { client } = await startClients(t);
  const lease = await client.grantLease(60);
  await client.put('user', '{"age":1,"owner":"ann"}', { lease });
  await client.put('deleted', 'old', { lease });
  await client.put('freed', '', { lease });
  const result = await client.atomically(async (tx) => {
    tx.put('ttl', '', { ttlSeconds: 600 });
    tx.delete('deleted');
    for (const key of ['ttl', 'deleted']) await tx.update(key, append);
    await tx.update('freed', append, { keepLease: false });
    const users = tx.withValues(json(z.object({ age: z.number() })));
    await users.updateStored('user', (stored) => ({ ...stored, age: 2 }));
    return await users.update('user', (user) => ({ age: (user?.age ?? 0) + 1 }));
  });
  const [deleted, freed, ttl, user] = await client.range({ prefix: '' }).toArray();
  assert.deepEqual([result, user?.value, user?.lease], [{ age: 3 }, '{"age":3,"owner":"ann"}', lease.id]);
  assert.deepEqual([deleted?.value, deleted?.lease, freed?.lease], ['+', 0n, 0n]);
  assert.equal((await client.leases.timeToLive(ttl?.lease ?? 0n)).grantedSeconds, 600);
});

test('concurrent calls of `tx.update` lose no change of a key, or throw', async (t) => {
  const { client } = await startClients(t);
  await client.atomically((tx) => Promise.all([1, 2, 3].map(() => tx.update('k', async (value) => append(value)))));
  const nested = client.atomically((tx) => tx.update('k', () => tx.update('k', append)));
  await assert.rejects(nested, { ...invalid, message: /another tx.update/ });
  const overwritten = client.atomically((tx) =>
    tx.update('k', (value) => {
      tx.put('k', 'lost');
      return append(value);
    }),
  );
  await assert.rejects(overwritten, { ...invalid, message: /has written a key/ });
  await assert.rejects(
    client.atomically((tx) => void tx.update('k', append)),
    { ...invalid, message: /await each/ },
  );
  assert.equal((await client.get('k'))?.value, '+++');
});

test('`deleteKey` deletes only the value that the function has seen', async (t) => {
  const { client, other } = await startClients(t);
  await client.put('k', 'old');
  const changeOnce = async (value?: string) => {
    if (value !== 'old') return keepKey;
    await other.put('k', 'new');
    return deleteKey;
  };
  assert.equal((await client.update('k', changeOnce)).value, 'new');
  const { value, previous, revision } = await client.update('k', () => deleteKey, { previous: true });
  assert.deepEqual([value, previous?.value, await client.get('k')], [undefined, 'new', undefined]);
  assert.equal((await client.update('k', () => deleteKey)).revision, revision);
  await client.put('k', '');
  assert.equal(await client.atomically((tx) => tx.update('k', () => deleteKey)), undefined);
  assert.equal(await client.get('k'), undefined);
});

test('`keepKey` writes nothing, grants no lease, and returns the stored value', async (t) => {
  const { client } = await startClients(t);
  const lists = client.withValues(json<number[]>());
  const { revision } = await lists.put('k', [1]);
  const result = await lists.update(
    'k',
    (list) => {
      list?.push(2);
      return keepKey;
    },
    { ttlSeconds: 60 },
  );
  assert.deepEqual(result, { revision, previous: undefined, value: [1] });
  assert.deepEqual([(await client.get('k'))?.modRevision, await client.leases.list()], [revision, []]);
});

test('a function that forgets its `return` changes nothing, even if the codec can store undefined', async (t) => {
  const { client } = await startClients(t);
  await client.put('k', 'old');
  const lenient: ValueCodec<unknown> = { encode: (value) => Buffer.from(String(value)), decode: String };
  const space = client.withValues(lenient);
  const forgotten = { name: 'InvalidValueError', message: /returned undefined/ };
  await assert.rejects(
    space.update('k', () => {}),
    forgotten,
  );
  await assert.rejects(
    space.atomically((tx) => tx.update('k', () => {})),
    forgotten,
  );
  assert.equal((await client.get('k'))?.value, 'old');
});
