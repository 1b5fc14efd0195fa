import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { services } from '@quorate/api';
import { waitUntil } from '@quorate/testing/network';
import { LeaseLostError, type Lock, LockTimeoutError } from '../index.ts';
import { recordRequests } from '../testing/record-requests.ts';
import { startClients } from '../testing/start-clients.ts';
import { keyWatchesMax } from './blocker-watches.ts';

const waitMs = 20_000;
const { Txn } = services.KV.methods;

async function start(t: TestContext) {
  const { client, other, warnings } = await startClients(t);
  const requests = recordRequests(t, client);
  const admitted: number[] = [];
  const locks: Promise<Lock>[] = [];
  /** Adds clients to the queue, one after the other. */
  const join = async (...limits: number[]) => {
    for (const limit of limits) {
      const [number, before] = [locks.length, requests.count(Txn)];
      const lock = client.lock('pool', { limit });
      lock.then(
        () => admitted.push(number),
        () => {},
      );
      locks.push(lock);
      await waitUntil('the key and a read of the queue', waitMs, () => requests.count(Txn) >= before + 2, 1);
    }
  };
  const release = async (number: number) => (await locks[number])?.release();
  return { client, other, warnings, requests, admitted, locks, join, release };
}

for (const limit of [3, keyWatchesMax + 1]) {
  test(`a lock with the limit ${limit} admits the next client when any holder leaves, and wakes no other`, async (t) => {
    const { warnings, requests, admitted, locks, join, release } = await start(t);
    await join(...Array.from({ length: limit + 6 }, () => limit));
    await Promise.all(locks.slice(0, limit));
    assert.equal(admitted.length, limit);
    const before = requests.count(Txn);
    await release(0);
    await locks[limit];
    assert.ok(requests.count(Txn) <= before + 1);
    // The nearest holder leaves twice, and then the first.
    for (const [i, number] of [limit, limit + 1, 1].entries()) {
      await release(number);
      await locks[limit + 1 + i];
    }
    assert.deepEqual(admitted.slice(limit), [limit, limit + 1, limit + 2, limit + 3]);
    assert.deepEqual(warnings, []);
  });
}

test('30 tasks with the limit 3 need two revisions each, and run in the order of their arrival', async (t) => {
  const { client, other, requests } = await start(t);
  const { revision } = await other.put('begin', '');
  const arrivals = other.watch({ prefix: 'pool/' }, { fromRevision: revision });
  const tokens: number[] = [];
  let [running, runningMax] = [0, 0];
  const isQueueFull = async () => (await other.count({ prefix: 'pool/' })) === 30;
  const ready = waitUntil('three holders', waitMs, async () => running >= 3 && (await isQueueFull()));
  const task = async ({ token }: Lock) => {
    tokens.push(token);
    runningMax = Math.max(runningMax, ++running);
    await ready;
    await other.get('work');
    running--;
  };
  await Promise.all(Array.from({ length: 30 }, () => client.withLock('pool', task, { limit: 3 })));
  assert.deepEqual([runningMax, (await other.put('end', '')).revision - revision - 1], [3, 60]);
  const created: number[] = [];
  for await (const event of arrivals) if (event.type === 'put' && created.push(event.revision) === 30) break;
  // Clients that get the lock at the same time may begin in any order.
  for (const [i, token] of tokens.entries()) assert.ok(created.indexOf(token) < i + 3);
  assert.ok(requests.count(Txn) <= 30 * 5, `${requests.count(Txn)} transactions`);
});

test('the holders never exceed the limit of any holder, and no client overtakes one with a smaller limit', async (t) => {
  const { other, admitted, locks, join, release } = await start(t);
  await join(3, 1, 3, 2, 3);
  await locks[0];
  await release(0);
  await locks[1];
  assert.deepEqual(admitted, [0, 1]);
  await release(1);
  await Promise.all([locks[2], locks[3]]);
  assert.equal(await other.tryLock('pool', { limit: 100 }), undefined);
  assert.equal(admitted.length, 4);
  await release(3);
  await locks[4];
  assert.equal((await other.tryLock('pool', { limit: 3 }))?.isHeld, true);
});

test('a client that stops waiting admits nobody, and the next client takes over its wait', async (t) => {
  const { client, other, admitted, locks, join, release } = await start(t);
  await join(2, 2);
  const stop = new AbortController();
  const leaving = other.lock('pool', { limit: 2, signal: stop.signal });
  await waitUntil('the waiter', waitMs, async () => (await other.count({ prefix: 'pool/' })) === 3);
  await join(2);
  stop.abort();
  await assert.rejects(leaving, { name: 'AbortError' });
  await assert.rejects(client.lock('pool', { limit: 2, waitMs: 50 }), LockTimeoutError);
  assert.equal(admitted.length, 2);
  await release(0);
  await locks[2];
});

test('a holder whose key is deleted loses its place and its condition, and the other holder keeps both', async (t) => {
  const { client, other } = await start(t);
  const kept = await client.lock('pool', { limit: 2 });
  const holds = async ({ condition }: Lock) => (await other.transaction().if(condition).commit()).succeeded;
  const task = async (lock: Lock) => {
    assert.deepEqual([lock.token > kept.token, await holds(lock)], [true, true]);
    await Promise.all([other.lock('pool', { limit: 2 }), other.delete(lock.key)]);
    await waitUntil('the signal', waitMs, () => lock.signal.aborted);
    assert.deepEqual([await holds(lock), await holds(kept), kept.isHeld], [false, true, true]);
  };
  await assert.rejects(client.withLock('pool', task, { limit: 2 }), LeaseLostError);
});

test('a lock rejects an invalid limit before it sends a request', async (t) => {
  const { client, requests } = await start(t);
  for (const limit of [0, -1, 1.5, Number.NaN, Number.POSITIVE_INFINITY, '3', null] as number[]) {
    const invalid = { name: 'InvalidRequestError', message: /limit of tryLock must be an integer of at least 1/ };
    await assert.rejects(client.tryLock('pool', { limit }), invalid);
  }
  await assert.rejects(client.lock('pool', { limit: 2, etcd3: true }), { name: 'InvalidRequestError' });
  assert.equal(requests.count(), 0);
  await client.lock('pool', { limit: 1, etcd3: true });
});
