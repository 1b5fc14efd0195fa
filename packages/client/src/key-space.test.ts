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

test('each call names itself in the warning of an unknown option', async () => {
  const store = new ScriptedStore();
  const { client } = store;
  const odd = { odd: true } as never;
  const mirror = await store.run(client.mirror('k', odd));
  const calls = {
    get: () => client.get('k', odd),
    range: () => client.range('k', odd).toArray(),
    count: () => client.count('k', odd),
    put: () => client.put('k', '', odd),
    update: () => client.update('k', () => '', odd),
    delete: () => client.delete('k', odd),
    atomically: () => client.atomically(() => {}, odd),
    watch: () => client.watch('k', odd).close(),
    register: () => client.register('k', '', odd),
    lock: () => client.lock('k', odd),
    lead: () => client.lead('k', () => {}, odd).close(),
    campaign: () => client.elect('k', '', odd),
    observe: () => client.election('k').observe(odd).next(),
    runCoordinator: async () => client.runCoordinator('k', odd),
    commit: () => client.transaction().commit(odd),
    'op.range': () => client.transaction().do(op.range('k', odd)).commit(),
    'op.put': () =>
      client
        .transaction()
        .do(op.put('k', '', odd))
        .commit(),
    'op.delete': () => client.transaction().do(op.delete('k', odd)).commit(),
    waitFor: () => mirror.waitFor(0, odd),
    waitUntilReady: () => client.waitUntilReady(odd),
  };
  for (const call of Object.values(calls)) track<unknown>(call());
  const names = store.warnings.map((warning) => warning.replace(/ ignores the option odd; .*/, ''));
  assert.deepEqual(names, ['mirror', ...Object.keys(calls)]);
});

test('each call with a selector warns of an unknown field, and a delete of an undefined end', () => {
  const calls: ((store: ScriptedStore, selector: never) => unknown)[] = [
    ({ client }, selector) => track(client.delete(selector)),
    ({ client }, selector) => track(client.transaction().do(op.delete(selector)).commit()),
    ({ client }, selector) => track(client.transaction().do(op.range(selector)).commit()),
    ({ client }, selector) => track(client.count(selector)),
    ({ client }, selector) => track(client.mirror(selector)),
    ({ client }, selector) => client.range(selector),
    ({ client }, selector) => client.watch(selector),
  ];
  for (const [i, call] of calls.entries()) {
    const store = new ScriptedStore();
    call(store, { from: 'a', to: undefined, odd: true } as never);
    const expected = i < 2 ? /^the selector ignores .*\n.*delete covers all keys .*$/ : /^the selector ignores .*$/;
    assert.match(store.warnings.join('\n'), expected, String(call));
  }
});
