import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { startTestCluster } from '@quorate/testing';
import { type Client, compare, json, op } from '../index.ts';
import { recordRequests } from '../testing/record-requests.ts';
import { startClients } from '../testing/start-clients.ts';

async function fill(client: Client, prefix: string, count: number, batch = 100): Promise<void> {
  for (let start = 0; start < count; start += batch) {
    const puts = Array.from({ length: Math.min(batch, count - start) }, (_, i) => op.put(prefix + (start + i), ''));
    await client
      .transaction()
      .do(...puts)
      .commit();
  }
}

for (const [size, txnOpsMax] of [
  [3, 128],
  [127, 128],
  [128, 128],
  [600, 128],
  [40, 24],
] as const) {
  test(`each change in a range of ${size} keys is a conflict, with at most ${txnOpsMax} operations`, async (t) => {
    const cluster = await startTestCluster({ flags: { 'max-txn-ops': txnOpsMax } });
    t.after(() => cluster.stop());
    const [client, other] = [cluster.connect(), cluster.connect()];
    await fill(other, 'r/', size, txnOpsMax);
    const changes = [
      () => other.delete('r/2'),
      () => other.put('r/2', 'added'),
      () => other.put('r/0', 'changed'),
      () => other.delete('r/1').then(() => other.put('r/1', '')),
      () => other.delete(`r/${size - 1}`).then(() => other.put('r/new', '')),
      () => other.delete({ prefix: 'r/' }),
      () => other.put('r/0', ''),
      () => other.put('r0', 'outside'),
    ];
    const counts: number[] = [];
    await client.atomically(async (tx) => {
      counts.push(await tx.count({ prefix: 'r/' }));
      await changes.shift()?.();
      tx.put(`done/${counts.length}`, '');
    });
    const done = await other.range({ prefix: 'done/' }).toArray();
    assert.deepEqual(
      [counts, done.map(({ key }) => key)],
      [[size, size - 1, size, size, size, size, 0, 1], ['done/8']],
    );
  });
}

test('a function updates and deletes the keys of a range that exceeds the limit of operations', async (t) => {
  const { client, other } = await startClients(t);
  await fill(other, 'r/', 200);
  await client.atomically(async (tx) => {
    for (const { key } of (await tx.range({ prefix: 'r/' })).slice(0, 50)) await tx.update(key, () => 'new');
  });
  assert.equal((await other.get('r/0'))?.value, 'new');
  let attempts = 0;
  await client.atomically(async (tx) => {
    await tx.count({ prefix: 'r/' });
    if (++attempts === 1) await other.delete('r/199');
    tx.delete({ prefix: 'r/' });
  });
  assert.deepEqual([attempts, await other.count({ prefix: 'r/' })], [2, 0]);
});

test('20 concurrent bookings take exactly the 2 seats', async (t) => {
  const { client, other } = await startClients(t);
  const book = (i: number) =>
    (i % 2 === 0 ? client : other).atomically(async (tx) => {
      const isFree = (await tx.count({ prefix: 'seats/' })) < 2;
      if (isFree) tx.put(`seats/${i}`, '');
      return isFree;
    });
  const booked = await Promise.all(Array.from({ length: 20 }, (_, i) => book(i)));
  assert.deepEqual([booked.filter(Boolean).length, await client.count({ prefix: 'seats/' })], [2, 2]);
});

test('a range sees the revision of a concurrent first read, and a compaction starts the function again', async (t) => {
  const { client, other } = await startClients(t);
  const requests = recordRequests(t, client);
  const seen = await client.atomically(async (tx) => {
    const held = requests.holdNext('request');
    const counting = tx.count({ prefix: 'r/' });
    await tx.get('a');
    await other.put('r/1', '');
    held.resume();
    return await counting;
  });
  let attempts = 0;
  const entries = await client.atomically(async (tx) => {
    await tx.get('a');
    if (++attempts === 1) await other.compact((await other.put('r/2', '')).revision);
    return await tx.range({ prefix: 'r/' }, { keysOnly: true }).catch(() => []);
  });
  assert.deepEqual([seen, entries.map(({ value }) => value)], [0, [undefined, undefined]]);
  assert.equal(requests.count(services.KV.methods.Txn), 0);
});

test('`tx.if` lets only the holder of a lock commit, in any namespace and also without writes', async (t) => {
  const { client, other } = await startClients(t);
  const lock = await client.lock('job');
  const task = t.mock.fn();
  const write = (value?: string) =>
    client.namespace('data/').atomically((tx) => {
      task();
      tx.if(lock.condition);
      if (value !== undefined) tx.put('k', value);
    });
  await write('1');
  await write();
  await other.delete(lock.key);
  for (const value of ['2', undefined]) await assert.rejects(write(value), { name: 'ConditionError' });
  assert.deepEqual([(await other.get('data/k'))?.value, task.mock.callCount()], ['1', 4]);
});

test('`tx.if` uses the prefix and the codec of `tx`, and a conflict has priority', async (t) => {
  const { client, other } = await startClients(t);
  await other.put('n/k', '1');
  await client.atomically(async (tx) => {
    const numbers = tx.namespace('n/', json<number>());
    const value = (await numbers.get('k'))?.value ?? 0;
    if (value === 1) await other.put('n/k', '2');
    numbers.if(compare.value('k', '=', value));
    numbers.put('k', value * 10);
  });
  assert.equal((await other.get('n/k'))?.value, '20');
});

test('`withRevision` returns the revision of the commit, or else of the reads', async (t) => {
  const { client } = await startClients(t);
  const written = await client.atomically((tx) => tx.put('k', '1'), { withRevision: true });
  const read = await client.atomically((tx) => tx.count('k'), { withRevision: true });
  const revision = (await client.get('k'))?.modRevision;
  assert.deepEqual(
    [written, read],
    [
      { result: undefined, revision },
      { result: 1, revision },
    ],
  );
});
