import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { track } from '../testing/scripted-members.ts';
import { ScriptedStore } from '../testing/scripted-store.ts';

function putOtherKeys(store: ScriptedStore, group: string): void {
  for (let i = 0; i < 20; i++) store.put(`cron/${group}${i}`, 'other');
  store.put(`cron/${group}`, 'with a lease', 0xcn);
  store.put(`cron/${group}/c`, 'of a longer name', 0xcn);
}

test('other keys below the name neither block a lock nor lead an election', async () => {
  const store = new ScriptedStore();
  putOtherKeys(store, 'last');
  assert.equal(await store.run(store.client.election('cron').leader()), undefined);
  assert.ok((await store.run(store.client.tryLock('cron')))?.isHeld);
});

test('other keys hide no holder, whether they come before or after it', async () => {
  for (const limit of [1, 20]) {
    const store = new ScriptedStore();
    putOtherKeys(store, 'before');
    store.put('cron/a', 'holder', 0xan);
    putOtherKeys(store, 'later');
    assert.equal((await store.run(store.client.election('cron').leader()))?.value, 'holder');
    const waiter = track(store.client.lock('cron', { limit }));
    await store.advance();
    assert.deepEqual([waiter.state, store.watched], ['pending', ['cron/a']]);
    store.delete('cron/a');
    await store.advance();
    assert.equal(waiter.state, 'resolved');
  }
});

test('a waiter that watches the whole queue counts only the keys of the lock', async () => {
  const store = new ScriptedStore();
  putOtherKeys(store, 'last');
  for (let lease = 100n; lease < 120n; lease++) store.put(`cron/${lease.toString(16)}`, 'limit=20', lease);
  const waiter = track(store.client.lock('cron', { limit: 20 }));
  await store.advance();
  assert.equal(waiter.state, 'pending');
  store.delete('cron/64');
  await store.advance();
  assert.equal(waiter.state, 'resolved');
});

test('a lock with the option etcd3 fails if its name is an ordinary key', async () => {
  const store = new ScriptedStore();
  store.put('cron');
  await assert.rejects(store.run(store.client.lock('cron', { etcd3: true })), { name: 'InvalidRequestError' });
});

test('a refused tryLock returns when its key is removed, or after half a second', async () => {
  const store = new ScriptedStore();
  store.put('cron/a', '', 0xan);
  store.delaysMs.set('a', 10);
  const keysAtReturn = store.client.tryLock('cron').then(() => [...store.keys.keys()]);
  const revoked = track(keysAtReturn.then(() => store.last(services.Lease.methods.LeaseRevoke).isOver));
  await store.advance(100);
  assert.deepEqual([await keysAtReturn, revoked.value], [['cron/a'], true]);
  store.handle(services.Lease.methods.LeaseRevoke, () => undefined);
  const refused = track(store.client.tryLock('cron'));
  await store.advance(600);
  assert.equal(refused.state, 'resolved');
});
