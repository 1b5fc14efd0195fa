import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import type { MvccStore } from '@quorate/state-machine';
import { ClientCompactions } from './client-compactions.ts';
import { retentionMs } from './decide-compaction.ts';

function makeStore(compactRevision = -1, keyRevision = 0) {
  const store = {
    compactRevision,
    keyRevision,
    clientCompactions: 0,
    liveId: () => Number(store.keyRevision > 0),
    index: { main: (): number => store.keyRevision },
  };
  return store;
}

/** Returns a function that observes a store after some hours, and tells whether a client compacts. */
function observer() {
  const clients = new ClientCompactions();
  return (store: ReturnType<typeof makeStore>, hours: number) => {
    clients.observe(double<MvccStore>(store), hours * retentionMs);
    return clients.isActive(hours * retentionMs);
  };
}

test('a request of a client counts for an hour, and a compaction of an autopilot does not count', () => {
  const [observe, store] = [observer(), makeStore()];
  assert.equal(observe(store, 0), false);
  store.compactRevision = 5;
  assert.equal(observe(store, 1), false);
  store.clientCompactions += 1;
  assert.deepEqual([observe(store, 2), observe(store, 2.9), observe(store, 3)], [true, true, false]);
});

test('the key of Kubernetes counts at the start and whenever it changes', () => {
  const [observe, store] = [observer(), makeStore(-1, 7)];
  assert.deepEqual([observe(store, 0), observe(store, 1)], [true, false]);
  store.keyRevision = 8;
  assert.equal(observe(store, 2), true);
});

test('a compaction from before a start or within a snapshot counts as that of a client', () => {
  const [observe, store] = [observer(), makeStore(5)];
  assert.deepEqual([observe(store, 0), observe(store, 1)], [true, false]);
  assert.equal(observe(makeStore(5), 2), false);
  assert.equal(observe(makeStore(9), 3), true);
});
