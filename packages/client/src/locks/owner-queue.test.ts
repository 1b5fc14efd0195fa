import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { lost, statusOf, track } from '../testing/scripted-members.ts';
import { onlyOnce, ScriptedStore } from '../testing/scripted-store.ts';

const { Txn } = services.KV.methods;
const { LeaseGrant } = services.Lease.methods;

/** Another client holds the lock `job` with the lease 0xa. */
function withHolder() {
  const store = new ScriptedStore();
  store.put('job/a', '', 0xan);
  return store;
}

test('a waiter watches only its predecessor, and a holder only its own key until it releases the lock', async () => {
  const store = withHolder();
  store.put('job/11', '', 11n);
  const { signal } = new AbortController();
  const waiter = track(store.client.lock('job', { signal, waitMs: 60_000 }));
  for (const key of ['job/11', 'job/a']) {
    await store.advance();
    assert.deepEqual([waiter.state, store.watched], ['pending', [key]]);
    store.delete(key);
  }
  await store.advance();
  const lock = waiter.value ?? assert.fail();
  const [[id, ttl] = []] = store.leases;
  assert.deepEqual([lock.toJSON(), ttl], [{ key: `job/${id?.toString(16)}`, token: 4, isHeld: true }, 10]);
  assert.deepEqual([store.watched, getEventListeners(signal, 'abort'), store.warnings], [[lock.key], [], []]);
  await store.run(lock.release());
  assert.deepEqual([lock.isHeld, store.values, store.watched, await store.leftovers()], [false, [], [], 0]);
});

test('a client that stops waiting leaves the queue, and the time of its grant counts as waiting', async () => {
  const store = withHolder();
  assert.equal(await store.run(store.client.tryLock('job')), undefined);
  const controller = new AbortController();
  const aborted = track(store.client.lock('job', { signal: controller.signal }));
  await store.advance(1);
  controller.abort();
  await store.advance();
  assert.deepEqual([aborted.state, store.keys.size, store.leases.size, store.watched], ['AbortError', 1, 0, []]);
  store.delaysMs.set('a', 10);
  const timed = track(store.client.lock('job', { waitMs: 100 }));
  // The removal of the key takes another 10 ms.
  await store.advance(109);
  assert.equal(timed.state, 'pending');
  await store.advance(1);
  assert.equal(timed.message, 'the client did not get "job" in the given time: it waited for the key "job/a"');
  store.delaysMs.clear();
  const closed = track(store.client.lock('job'));
  await store.advance(10);
  assert.deepEqual([await store.leftovers(), closed.state === 'pending', store.keys.size], [0, false, 1]);
});

test('a waiter that has lost its key or its lease queues again, and never takes the lock without them', async () => {
  for (const loses of ['key', 'lease']) {
    const store = withHolder();
    const waiter = track(store.client.lock('job', { ttlSeconds: 3 }));
    await store.advance();
    const [[, key = ''], [id = 0n]] = [store.keys.keys(), store.leases.keys()];
    if (loses === 'key') store.delete(key);
    else store.expire(id);
    if (loses === 'lease') await store.advance(1_000);
    store.delete('job/a');
    await store.advance(99);
    assert.deepEqual([waiter.state, store.keys.size], ['pending', 0]);
    await store.advance(1);
    assert.deepEqual([[...store.keys.keys()], [...store.leases.values()]], [[waiter.value?.key], [3]]);
    assert.notEqual(waiter.value?.key, key);
  }
});

test('a lock outlasts a lost response and an outage, but no other error, and `tryLock` makes one attempt', async () => {
  const store = new ScriptedStore({ timeoutMs: 200 });
  store.beforeWrite = onlyOnce(() => lost);
  const first = track(store.client.lock('first'));
  await store.advance(100);
  assert.deepEqual([first.value?.token, store.revision, store.of(LeaseGrant).length], [2, 2, 1]);
  store.beforeWrite = () => statusOf('ErrGRPCPermissionDenied');
  await assert.rejects(store.run(store.client.lock('job')), { name: 'PermissionDeniedError' });
  store.beforeWrite = () => statusOf('ErrGRPCLeaseNotFound');
  await assert.rejects(store.run(store.client.tryLock('job')), { name: 'LeaseLostError' });
  store.beforeWrite = () => statusOf('ErrGRPCNoLeader');
  const [timed, patient] = [track(store.client.lock('a', { waitMs: 900 })), track(store.client.lock('job'))];
  await store.advance(900);
  assert.match(timed.message, /in the given time: .*no leader$/);
  store.beforeWrite = () => undefined;
  await store.advance(2_000);
  assert.deepEqual([patient.state, store.leases.size], ['resolved', 2]);
});

test('a holder loses its lock when its key is deleted, gets another lease, or cannot be watched', async () => {
  const denied = statusOf('ErrGRPCPermissionDenied');
  const cases: [name: string, (store: ScriptedStore, key: string) => void, RegExp][] = [
    ['a deleted key', (store, key) => store.delete(key), /was deleted$/],
    ['another lease', (store, key) => store.put(key, '', 0xan), /has another lease$/],
    [
      'a denied watch',
      (store) => store.last(services.Watch.methods.Watch).respond(denied),
      /cannot be watched: .*denied$/,
    ],
    ['a put without a lease keeps the lock', (store, key) => store.put(key, 'without a lease'), /^undefined$/],
  ];
  for (const [name, change, reason] of cases) {
    const store = new ScriptedStore();
    const lock = await store.run(store.client.lock('job'));
    change(store, lock.key);
    await store.advance();
    assert.match(String(lock.signal.reason), reason, name);
    assert.equal(store.leases.size, Number(lock.isHeld), name);
  }
});

test('a lock that excludes etcd3 waits for the key with its name, and depends on both keys', async () => {
  const store = new ScriptedStore();
  store.put('job', '', 0xan);
  assert.equal(await store.run(store.client.tryLock('job', { etcd3: true })), undefined);
  const waiter = track(store.client.lock('job', { etcd3: true }));
  await store.advance();
  assert.deepEqual([waiter.state, store.watched, store.warnings], ['pending', ['job'], []]);
  store.delete('job');
  await store.advance();
  const lock = waiter.value ?? assert.fail();
  const holds = async () => (await store.run(store.client.transaction().if(lock.condition).commit())).succeeded;
  assert.deepEqual([await holds(), store.last(Txn).requests[0]?.compare.length], [true, 2]);
  store.delete('job');
  assert.deepEqual([await holds(), lock.isHeld], [false, false]);
});

test('a waiter notices a delete that it has missed, and takes a key with another value for a sole holder', async () => {
  for (const value of ['limit=0', 'limit=2 ', `limit=${'9'.repeat(17)}`]) {
    const store = new ScriptedStore();
    store.put('job/a', value, 0xan);
    const waiter = track(store.client.lock('job', { limit: 2 }));
    await store.advance();
    store.compactWatches();
    await store.advance();
    assert.equal(waiter.state, 'pending');
    store.keys.delete('job/a');
    store.compactWatches();
    await store.advance();
    assert.equal(waiter.state, 'resolved');
  }
});
