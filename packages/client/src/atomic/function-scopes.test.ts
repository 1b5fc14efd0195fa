import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { Deferred } from '@quorate/base';
import { type AtomicTransaction, type Client, op } from '../index.ts';
import { startClients } from '../testing/start-clients.ts';

const { Put } = services.KV.methods;
const invalid = { name: 'InvalidRequestError' };
const rejected = { ...invalid, message: /must not write through the client/ };
const ignore = () => {};

const writes: Readonly<Record<string, (client: Client) => Promise<unknown>>> = {
  atomically: (client) => client.atomically(async (tx) => tx.put('k', `${(await tx.get('k'))?.value}+`)),
  update: (client) => client.namespace('').update('k', (value) => `${value}+`),
  put: (client) => client.put('other', ''),
  'put with a time to live': (client) => client.put('other', '', { ttlSeconds: 60 }),
  'put after a read': (client) => client.get('k').then(() => client.put('k', '')),
  delete: (client) => client.delete('k'),
  transaction: (client) => client.transaction().do(op.put('k', '')).commit(),
  call: (client) => client.call(Put, Put.request.create({ key: Uint8Array.of(1) })),
  lock: (client) => client.withLock('job', ignore),
  register: (client) => client.register('service', ''),
};

test('a write through the client fails the whole `atomically` or `update`, and nothing is written', async (t) => {
  const { client } = await startClients(t);
  const { revision } = await client.put('k', '1');
  for (const [name, write] of Object.entries(writes)) {
    const ways = [() => write(client), () => write(client).catch(ignore), async () => void write(client).catch(ignore)];
    for (const slip of ways) {
      const task = (tx: AtomicTransaction) =>
        tx
          .get('k')
          .then(slip)
          .then(() => tx.put('order', ''));
      await assert.rejects(client.atomically(task), rejected, name);
      await assert.rejects(
        client.update('k', () => slip().then(() => '2')),
        rejected,
        name,
      );
    }
  }
  assert.deepEqual([(await client.put('end', '')).revision, await client.leases.list()], [revision + 1, []]);
});

test('a function may read through the client, also with `atomically`', async (t) => {
  const { client } = await startClients(t);
  await client.put('a', '1');
  const read = () => Promise.all([client.count('a'), client.atomically((tx) => tx.count('a'))]);
  assert.equal((await client.update('b', async () => (await read()).join())).value, '1,1');
});

test('other work writes while a function runs, also from the connection that the function has opened', async (t) => {
  for (const open of [(client: Client) => client.get('k'), async (client: Client) => void client.watch('k')]) {
    const { client } = await startClients(t);
    const [opened, written] = [new Deferred(), new Deferred()];
    const running = client.atomically(async (tx) => {
      await open(client);
      opened.resolve();
      await written.promise;
      tx.put('k', '');
    });
    await opened.promise;
    const mirror = await client.mirror('trigger');
    mirror.subscribe(() => void client.put('echo', '').then(written.resolve, written.reject));
    await client.put('trigger', '');
    await running;
    assert.equal(await client.count({ prefix: '' }), 3);
  }
});

test('work that a function has started may write after the call', async (t) => {
  const { client } = await startClients(t);
  const ended = new Deferred();
  const { later } = await client.atomically(() => ({ later: ended.promise.then(() => client.put('k', '1')) }));
  ended.resolve();
  await later;
  assert.equal((await client.get('k'))?.value, '1');
});

test('work that the function does not await prevents the commit', async (t) => {
  const { client } = await startClients(t);
  const waits: Readonly<Record<string, (tx: AtomicTransaction) => Promise<unknown>>> = {
    'a key that is read already': (tx) => tx.get('a'),
    'a range': (tx) => tx.count({ prefix: 'a' }),
    'other promises': async () => {
      for (let i = 0; i < 20; i++) await undefined;
    },
    'reads through the client': () => client.get('a').then(() => client.get('b')),
  };
  for (const [name, wait] of Object.entries(waits)) {
    const running = client.atomically(async (tx) => {
      await tx.get('a');
      tx.put('first half', '');
      wait(tx)
        .then(() => wait(tx))
        .then(() => tx.put('second half', ''))
        .catch(ignore);
    });
    await assert.rejects(running, invalid, name);
  }
  assert.equal(await client.count({ prefix: '' }), 0);
});

test('a function with `forEach(async …)` does not run, whatever its callback awaits', async (t) => {
  const { client } = await startClients(t);
  const lookUp = t.mock.fn(() => new Promise<string>(ignore));
  const running = client.atomically((tx) => {
    tx.put('first half', '');
    ['a', 'b'].forEach(async (key) => {
      tx.put(key, await lookUp());
    });
  });
  await assert.rejects(running, { ...invalid, message: /forEach/ });
  assert.deepEqual([lookUp.mock.callCount(), await client.count({ prefix: '' })], [0, 0]);
});

test('a function that leaves endless reads behind fails', async (t) => {
  const { client } = await startClients(t);
  const poll = (): Promise<unknown> => client.get('k').then(poll);
  await assert.rejects(
    client.atomically(() => void poll().catch(ignore)),
    { ...invalid, message: /await each call/ },
  );
});
