import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { services } from '@quorate/api';
import { delay } from '@quorate/base';
import { lost, track } from '../testing/scripted-members.ts';
import { onlyOnce, ScriptedStore } from '../testing/scripted-store.ts';
import { json } from './codecs.ts';
import { op } from './transaction.ts';

const { Range, Txn } = services.KV.methods;
const append = (value = '') => `${value}+`;

test('an update repeats after a conflict until its timeout, but never after a lost response', async () => {
  const store = new ScriptedStore();
  store.beforeWrite = onlyOnce(() => void store.put('k', 'other'));
  assert.equal((await store.run(store.client.update('k', append))).value, 'other+');
  store.beforeWrite = onlyOnce(() => lost);
  const unknown = track(store.client.update('k', append));
  await store.advance(100);
  assert.deepEqual([unknown.state, store.values], ['UnknownOutcomeError', ['other++']]);
  store.beforeWrite = () => void store.put('k', 'other');
  store.delaysMs.set('a', 10);
  const conflicting = track(store.client.update('k', append, { timeoutMs: 100 }));
  await store.advance(99);
  assert.equal(conflicting.state, 'pending');
  await store.advance(1);
  assert.equal(conflicting.state, 'ConflictError');
});

test('an update keeps the lease of its key, unless the options say otherwise', async () => {
  for (const [options, ttl] of [
    [{}, 5],
    [{ keepLease: false }, undefined],
    [{ lease: 6n }, 6],
    [{ ttlSeconds: 7 }, 7],
  ] as const) {
    const store = new ScriptedStore();
    store.leases.set(5n, 5).set(6n, 6);
    store.put('k', '1', 5n);
    const result = await store.run(store.client.withValues(json()).updateStored('k', () => 2, options));
    assert.deepEqual([result, store.values], [{ revision: 3, previous: undefined }, ['2']], inspect(options));
    assert.equal(store.leases.get(store.keys.get('k')?.lease ?? 0n), ttl, inspect(options));
  }
});

test('the updates of a key take turns as long as the queue moves, and each needs one attempt', async () => {
  const store = new ScriptedStore({ timeoutMs: 500 });
  const { signal } = new AbortController();
  const slowly = (digit: number) => (value?: string) => delay(store.clock, 400).then(() => `${value ?? ''}${digit}`);
  for (const digit of [1, 2, 3, 4]) track(store.client.update('k', slowly(digit), { signal }));
  await store.advance(1_600);
  assert.deepEqual([store.values, store.sent(Range)], [['1234'], ['a@0', 'a@400', 'a@800', 'a@1200']]);
  await store.run(store.client.update('k', append));
  assert.deepEqual([getEventListeners(signal, 'abort'), await store.leftovers()], [[], 0]);
});

test('an update waits for its turn until its timeout or its signal, and a second for a stuck function', async () => {
  const [store, controller] = [new ScriptedStore(), new AbortController()];
  track(store.client.update('k', () => new Promise(() => {})));
  const [aborted, late] = [{ signal: controller.signal }, { timeoutMs: 300 }, {}].map((options) =>
    track(store.client.update('k', append, options)),
  );
  controller.abort();
  await store.advance();
  assert.equal(aborted?.state, 'AbortError');
  await store.advance(300);
  assert.equal(late?.state, 'UnavailableError');
  await store.advance(700);
  assert.deepEqual([store.values, store.sent(Txn)], [['+'], ['a@1000']]);
});

test('each write stores an object as it was at the call, and only the commit rejects an invalid one', async () => {
  const store = new ScriptedStore();
  const values = store.client.withValues(json());
  const value = { n: 1 };
  const transaction = values.transaction().do(op.put('transaction', value));
  const put = values.put('ttl', value, { ttlSeconds: 600 });
  value.n = 2;
  await store.run(Promise.all([put, transaction.commit()]));
  assert.deepEqual(store.values, ['{"n":1}', '{"n":1}']);
  const invalid = values.transaction().do(op.put('k', { toJSON: () => undefined }));
  await assert.rejects(store.run(invalid.commit()), /no form in JSON/);
});

test('the puts of a transaction share a lease for each time to live', async () => {
  const store = new ScriptedStore();
  store.leases.set(9n, 9);
  const settings = [{ ttlSeconds: 5 }, {}, { ttlSeconds: 6 }, { ttlSeconds: 5 }, { lease: 9n }];
  const puts = settings.map((one, i) => op.put(`k${i}`, '', one));
  await store.run(
    store.client
      .transaction()
      .do(...puts)
      .commit(),
  );
  const ttls = [...store.keys.values()].map(({ lease }) => store.leases.get(lease));
  assert.deepEqual([ttls, store.leases.size], [[5, undefined, 6, 5, 9], 3]);
});
