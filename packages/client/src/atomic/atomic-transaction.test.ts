import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { track } from '../testing/scripted-members.ts';
import { ScriptedStore } from '../testing/scripted-store.ts';

const { Range, Txn } = services.KV.methods;

test('`atomically` repeats its function after conflicts until its timeout, and revokes the unused leases', async () => {
  for (const [timeoutMs, endMs, commits] of [
    [100, 100, 3],
    [110, 110, 3],
    [undefined, 240, 8],
  ] as const) {
    const store = new ScriptedStore({ timeoutMs: 200 });
    store.beforeWrite = () => void store.put('k');
    store.delaysMs.set('a', 10);
    const running = track(
      store.client.atomically(
        async (tx) => {
          const value = `${await tx.get('k')}`;
          for (const key of ['k', 'copy']) tx.put(key, value, { ttlSeconds: 5 });
        },
        { timeoutMs },
      ),
    );
    await store.advance(endMs - 1);
    assert.equal(running.state, 'pending', `timeoutMs: ${timeoutMs}`);
    await store.advance(1);
    assert.deepEqual([running.state, store.of(Txn).length], ['ConflictError', commits], `timeoutMs: ${timeoutMs}`);
    await store.advance(10);
    assert.equal(store.leases.size, 0, `timeoutMs: ${timeoutMs}`);
  }
});

test('an aborted `atomically` neither starts its function nor returns its result', async () => {
  const [store, controller] = [new ScriptedStore(), new AbortController()];
  let calls = 0;
  const run = () => store.client.atomically(() => ++calls && controller.abort(), { signal: controller.signal });
  for (let i = 0; i < 2; i++) await assert.rejects(store.run(run()), { name: 'AbortError' });
  assert.equal(calls, 1);
});

test('a put rejects two leases, a missing key has the revision 0, and a read has its own timeout', async () => {
  const store = new ScriptedStore();
  await store.run(
    store.client.atomically(
      async (tx) => {
        for (const other of [{ lease: 1n }, { ttlSeconds: 1 }])
          assert.throws(() => tx.put('k', '', { keepLease: true, ...other }), /cannot have both keepLease/);
        await tx.get('other', { timeoutMs: 7 });
        tx.put('k', 'new', { ifRevision: 0 });
      },
      { timeoutMs: 9 },
    ),
  );
  assert.deepEqual([store.values, store.of(Range).map(({ timeoutMs }) => timeoutMs)], [['new'], [7, 9]]);
});
