import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { keyWatchesMax } from '../locks/blocker-watches.ts';
import { Mirror } from '../mirror/mirror.ts';
import { statusOf, track } from '../testing/scripted-members.ts';
import { ScriptedStore } from '../testing/scripted-store.ts';
import { Watch } from '../watch/watch.ts';

const { Txn } = services.KV.methods;

/** Another client holds the lock `job`, and so many calls wait that the later ones share a watch. */
async function crowded(limit = 1) {
  const store = new ScriptedStore();
  store.put('job/a', '', 0xan);
  const early = Array.from({ length: keyWatchesMax }, () => track(store.client.lock('job', { limit })));
  await store.advance();
  const late = track(store.client.lock('job', { limit }));
  await store.advance();
  return { store, early, late, lateKey: [...store.keys.keys()].at(-1) ?? '' };
}

for (const limit of [1, 3, 20]) {
  test(`many calls with the limit ${limit} run in order, with a few events and at most few reads for each`, async (t) => {
    const store = new ScriptedStore();
    const responses = t.mock.method(Watch.prototype, 'onEvents').mock;
    store.put('job/a', '', 0xan);
    const count = 120;
    const calls = Array.from({ length: count }, () => track(store.client.lock('job', { limit })));
    await store.advance();
    store.delete('job/a');
    for (const [i, call] of calls.entries()) {
      await store.advance();
      assert.equal(calls.filter(({ state }) => state === 'resolved').length, Math.min(count, i + limit));
      await store.run(call.value?.release() ?? assert.fail());
    }
    const reads = store.of(Txn).length - count;
    assert.ok(reads <= 2 * keyWatchesMax, `${reads} reads`);
    assert.ok(responses.callCount() <= 3 * count, `${responses.callCount()} responses`);
    assert.deepEqual([store.watched, store.warnings, await store.leftovers()], [[], [], 0]);
  });
}

test('a call that shares the watch keeps to the smallest limit before it, and to its own', async () => {
  const { store, early, late } = await crowded(100);
  const strict = track(store.client.elect('job', 'limit=100'));
  await store.advance();
  assert.equal(late.state, 'pending');
  store.delete('job/a');
  await store.advance();
  assert.deepEqual([late.state, strict.state], ['resolved', 'pending']);
  for (const call of [...early, late]) await store.run(call.value?.release() ?? assert.fail());
  assert.equal(strict.state, 'resolved');
});

test('a call that shares the watch queues again if it loses its key, also without an event', async () => {
  for (const isNoticed of [true, false]) {
    const { store, late, lateKey } = await crowded();
    if (isNoticed) store.delete(lateKey);
    else {
      store.keys.delete(lateKey);
      store.compactWatches();
    }
    await store.advance(200);
    assert.deepEqual([late.state, store.keys.has(lateKey), store.keys.size], ['pending', false, keyWatchesMax + 2]);
  }
});

test('a call that shares the watch ends with its time, with a failure of the watch, and with the client', async () => {
  const { store, late } = await crowded();
  const timed = track(store.client.lock('job', { waitMs: 100 }));
  await store.advance(100);
  assert.equal(timed.message, 'the client did not get "job" in the given time: it waited for the key "job/a"');
  store.last(services.Watch.methods.Watch).respond(statusOf('ErrGRPCPermissionDenied'));
  await store.advance();
  assert.equal(late.state, 'PermissionDeniedError');
  const other = await crowded();
  assert.deepEqual([await other.store.leftovers(), other.late.state === 'pending'], [0, false]);
});

test('an observer finds the next leader without going through all candidates', async (t) => {
  const store = new ScriptedStore();
  const leases = Array.from({ length: 50 }, (_, i) => BigInt(200 - i));
  for (const lease of leases) store.put(`job/${lease.toString(16)}`, String(lease), lease);
  // Node.js does not restore a mocked method whose name is a symbol.
  const original = Mirror.prototype[Symbol.iterator];
  const iterate = t.mock.fn(original);
  Mirror.prototype[Symbol.iterator] = iterate;
  t.after(() => {
    Mirror.prototype[Symbol.iterator] = original;
  });
  const leaders = store.client.election('job').observe();
  for (const lease of leases) {
    assert.equal((await store.run(leaders.next())).value?.value, String(lease));
    store.expire(lease);
  }
  assert.deepEqual([(await store.run(leaders.next())).value, iterate.mock.callCount()], [undefined, 0]);
});
