import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { delay } from '@quorate/base';
import type { CallOptions } from '../index.ts';
import { track } from '../testing/scripted-members.ts';
import { ScriptedStore } from '../testing/scripted-store.ts';

const { Txn } = services.KV.methods;

type Write = (store: ScriptedStore, work: () => Promise<void>, options: CallOptions) => Promise<unknown>;

const writes: Readonly<Record<string, Write>> = {
  update: ({ client }, work, options) => client.update('k', () => work().then(() => 'new'), options),
  atomically: ({ client }, work, options) =>
    client.atomically(
      (tx) =>
        tx
          .get('k')
          .then(work)
          .then(() => tx.put('k', 'new')),
      options,
    ),
};

for (const [name, write] of Object.entries(writes)) {
  test(`\`${name}\` commits after a slow function only within \`timeoutMs\``, async () => {
    for (const [caseName, timeoutMs, expected] of [
      ['a timeout that ends with the function', 300, ['UnavailableError', []]],
      ['a timeout that ends after the function', 301, ['resolved', ['new']]],
      ['no timeout', undefined, ['resolved', ['new']]],
    ] as const) {
      const store = new ScriptedStore({ timeoutMs: 200 });
      const outcome = track(write(store, () => delay(store.clock, 300), { timeoutMs }));
      await store.advance(300);
      assert.deepEqual([outcome.state, store.values], expected, caseName);
    }
  });

  test(`\`${name}\` sends no commit after its timeout if it has waited for a connection`, async () => {
    const store = new ScriptedStore();
    const work = async () => {
      await delay(store.clock, 900);
      store.down.add('a');
      store.disconnect('a');
    };
    const outcome = track(write(store, work, { timeoutMs: 1_000 }));
    await store.advance(1_000);
    store.down.clear();
    await store.advance(2_000);
    assert.deepEqual([outcome.state, store.sent(Txn)], ['UnavailableError', []]);
  });

  test(`\`${name}\` learns the outcome of a commit that it has sent just in time`, async () => {
    const store = new ScriptedStore();
    store.delaysMs.set('a', 40);
    const outcome = track(write(store, () => delay(store.clock, 59), { timeoutMs: 100 }));
    await store.advance(139);
    assert.deepEqual([outcome.state, store.sent(Txn)], ['resolved', ['a@99']]);
  });
}
