import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { emptyBytes, finishSteps, latin1ToBytes } from '@quorate/base';
import { BucketId, descentKey, encodeDescent } from '@quorate/storage';
import { encodeRestoreMarker, openStore, readsInGap, readTxn, runTxn } from '../mvcc/index.ts';
import { createStore, rangeOfAll } from '../mvcc/testing/test-store.ts';
import { createHub } from './testing/test-hub.ts';
import { received } from './testing/watch-response.ts';
import type { WatchHubOptions } from './watch-hub-options.ts';

const { PutRequest, RequestOp, TxnRequest } = etcdserverpb;
const restored = 3e12;

/** Returns a store that was restored from revision 4. The key `k1` has the revisions 2 and 4. */
async function restoreStore(marker = encodeRestoreMarker(4, restored)) {
  const { deps, backend, write } = createStore();
  for (const key of ['k1', 'k2', 'k1']) write({ [key]: 'v' });
  backend.putRevision(restored, 0, false, marker);
  backend.put(BucketId.meta, descentKey, encodeDescent([{ fromRevision: 4, revision: restored }]));
  return openStore(deps);
}

async function restoreHub(options: WatchHubOptions = {}, marker?: Uint8Array) {
  const [fixture, store] = [createHub(options), await restoreStore(marker)];
  store.setObserver(fixture.hub);
  fixture.hub.restore(store);
  const put = (...keys: string[]) => {
    store.begin();
    for (const key of keys) store.putRequest(PutRequest.create({ key: latin1ToBytes(key), value: new Uint8Array(50) }));
    store.end();
  };
  return { ...fixture, store, put };
}

const readAt = (revision: number) => RequestOp.create({ requestRange: rangeOfAll({ revision }) });
const outcomeOf = (result: string | object) => (typeof result === 'string' ? result : 'served');

test('a read fails only in the gap, but a transaction of the log ignores the gap, as on etcd', async () => {
  const store = await restoreStore();
  const put = RequestOp.create({ requestPut: PutRequest.create({ key: latin1ToBytes('other') }) });
  for (const revision of [0, 2, 4, 5, restored - 1, restored]) {
    const isLost = revision > 4 && revision < restored;
    const wanted = isLost ? 'ErrGRPCCompacted' : 'served';
    assert.equal(outcomeOf(store.range(rangeOfAll({ revision }))), wanted);
    assert.equal(outcomeOf(finishSteps(readTxn(store, TxnRequest.create({ success: [readAt(revision)] })))), wanted);
    const writing = TxnRequest.create({ success: [readAt(revision), put] });
    assert.equal(outcomeOf(runTxn(store, writing)), 'served');
    const nested = TxnRequest.create({
      failure: [RequestOp.create({ requestTxn: TxnRequest.create({ failure: [readAt(revision)] }) })],
    });
    assert.deepEqual([readsInGap(writing, store.descent), readsInGap(nested, store.descent)], [isLost, isLost]);
  }
});

test('a watch from the gap is canceled at its end, also if none of its keys has changed', async () => {
  const { clock, watch } = await restoreHub();
  for (const startRevision of [6, restored - 1]) {
    const { output } = watch({ startRevision });
    clock.advance(100);
    assert.deepEqual(received(output), [`0@0 canceled compact=${restored}`]);
  }
});

test('a canceled watch learns a revision at which it can resume, after a compaction in the gap or after it', async () => {
  const { clock, store, watch, put } = await restoreHub();
  put('k1');
  for (const [compaction, resumed] of [
    [5, restored],
    [restored + 1, restored + 1],
  ] as const) {
    await store.compact(compaction).physical;
    for (const startRevision of [2, 7]) {
      const { output } = watch({ startRevision });
      clock.advance(100);
      assert.deepEqual(received(output), [`0@0 canceled compact=${resumed}`]);
    }
  }
});

for (const [name, marker] of [
  ['the marker', undefined],
  ['an empty marker', emptyBytes],
] as const) {
  test(`a watch catches up across the gap and ${name}, with previous values, fragments and progress`, async () => {
    const { clock, watch, put, store } = await restoreHub({ fragmentBytes: 150 }, marker);
    const idle = watch({ key: '', rangeEnd: '\0', startRevision: 5 });
    clock.settle();
    idle.stream.requestProgress();
    assert.deepEqual([received(idle.output), store.keyCount], [[`-1@${restored}`], 2]);
    put('k1', 'k2');
    const next = restored + 1;
    for (const startRevision of [5, restored]) {
      const { output } = watch({ startRevision, prevKv: true, fragment: true });
      clock.settle();
      assert.deepEqual(received(output), [
        `0@${next} fragment k1@${next} (was k1@4)`,
        `0@${next} k2@${next} (was k2@3)`,
      ]);
    }
  });
}

test('no header of a response lies in the gap', async () => {
  const { clock, watch, put } = await restoreHub({ revisionsPerBatchMax: 3 });
  put('k1');
  const { output } = watch({ startRevision: 2 });
  clock.advance(100);
  assert.deepEqual(received(output), ['0@4 k1@2 k2@3 k1@4', `0@${restored + 1} k1@${restored + 1}`]);
});

test("a watch of a future revision is canceled if the leader's snapshot has that revision in a gap", async () => {
  const { clock, hub, watch } = createHub();
  const [next, lost] = [watch({ startRevision: 5 }), watch({ startRevision: 6 })];
  hub.restore(await restoreStore());
  clock.advance(100);
  assert.deepEqual([received(next.output), received(lost.output)], [[], [`0@0 canceled compact=${restored}`]]);
});

test('only a watch from before the gap gets the writes that a recovery has kept in the gap', async () => {
  const { clock, store, watch } = await restoreHub();
  store.descent = [{ fromRevision: 2, revision: restored }];
  const [before, within] = [watch({ startRevision: 3 }), watch({ startRevision: 4 })];
  clock.advance(100);
  assert.deepEqual(received(before.output), [`0@${restored} k2@3 k1@4`]);
  assert.deepEqual(received(within.output), [`0@0 canceled compact=${restored}`]);
  assert.equal(store.range(rangeOfAll({ revision: 4 })), 'ErrGRPCCompacted');
});
