import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { lost, statusOf, track } from '../testing/scripted-members.ts';
import { onlyOnce, ScriptedStore } from '../testing/scripted-store.ts';

test('only the first claim of a run succeeds, and it keeps a lease for the longer of both times', async () => {
  const store = new ScriptedStore();
  const [usual, brief] = [{}, { retentionSeconds: 0.5 }].map((options) => store.client.runCoordinator('r/', options));
  const claims = [usual?.shouldRun('a'), brief?.shouldRun('a'), brief?.shouldRun('b', 5_000), brief?.shouldRun('c')];
  assert.deepEqual(await store.run(Promise.all(claims)), [true, false, true, true]);
  assert.deepEqual([...store.keys.keys(), ...store.leases.values()], ['r/a', 'r/b', 'r/c', 3_600, 5, 1]);
});

test('a claim survives a lost response, and a claim that fails has one timeout and leaves no lease', async () => {
  const store = new ScriptedStore();
  const coordinator = store.client.runCoordinator('r/', { timeoutMs: 500 });
  store.beforeWrite = onlyOnce(() => lost);
  const repeated = track(coordinator.shouldRun('a'));
  await store.advance(100);
  store.beforeWrite = () => statusOf('ErrGRPCPermissionDenied');
  store.delaysMs.set('a', 20);
  const failed = track(coordinator.shouldRun('b'));
  await store.advance(100);
  assert.deepEqual([repeated.value, failed.state, store.leases.size], [true, 'PermissionDeniedError', 1]);
  assert.equal(store.last(services.KV.methods.Txn).timeoutMs, 480);
});

test('a coordinator needs a prefix and a positive, finite retention', () => {
  const { client } = new ScriptedStore();
  // @ts-expect-error
  assert.throws(() => client.runCoordinator({}), /needs a prefix/);
  for (const retentionSeconds of [0, -1, Infinity, Number.NaN])
    assert.throws(() => client.runCoordinator('r/', { retentionSeconds }), /positive, finite/);
});
