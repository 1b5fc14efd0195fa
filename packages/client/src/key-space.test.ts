import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { op } from './keys/transaction.ts';
import { lost, statusOf, track } from './testing/scripted-members.ts';
import { onlyOnce, ScriptedStore } from './testing/scripted-store.ts';

const { Range, Txn } = services.KV.methods;

test('a count reads no keys, and only a serializable read needs no leader', async () => {
  const store = new ScriptedStore();
  await store.run(store.client.count({ prefix: 'k' }));
  await store.run(store.client.get('k', { serializable: true, revision: 1 }));
  await store.run(store.client.range('k', { keysOnly: true }).toArray());
  assert.deepEqual(
    store
      .of(Range)
      .map(({ requests: [one], metadata }) => [
        one?.countOnly,
        one?.keysOnly,
        one?.serializable,
        one?.revision,
        metadata.hasleader,
      ]),
    [
      [true, false, false, 0, 'true'],
      [false, false, true, 1, undefined],
      [false, true, false, 0, 'true'],
    ],
  );
});

test('a transaction is sent again after a lost response only if it reads or cannot succeed twice', async () => {
  const cases: [(store: ScriptedStore) => Promise<unknown>, attempts: number, state: string][] = [
    [({ client }) => client.put('new', '', { ifRevision: 0 }), 1, 'UnknownOutcomeError'],
    [({ client }) => client.put('k', '', { ifRevision: 2 }), 2, 'UnknownOutcomeError'],
    [({ client }) => client.transaction().do(op.put('k', '')).else(op.get('k')).commit(), 1, 'UnknownOutcomeError'],
    [({ client }) => client.transaction().do(op.put('k', '')).commit({ idempotent: true }), 2, 'resolved'],
  ];
  for (const [call, ...expected] of cases) {
    const store = new ScriptedStore();
    store.put('k');
    store.beforeWrite = onlyOnce(() => lost);
    const outcome = track(call(store));
    await store.advance(100);
    assert.deepEqual([store.of(Txn).length, outcome.state], expected, String(call));
  }
  const store = new ScriptedStore();
  store.handle(Txn, () => (store.of(Txn).length === 1 ? lost : statusOf('ErrGRPCPermissionDenied')));
  const read = track(store.client.transaction().do(op.get('k'), op.range('k')).commit());
  await store.advance(100);
  assert.equal(read.state, 'PermissionDeniedError');
});
