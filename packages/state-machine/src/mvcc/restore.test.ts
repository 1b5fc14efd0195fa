import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyBytes, latin1ToBytes } from '@quorate/base';
import { BucketId, encodeRevisionKey, MetaKey, type RevisionSpanVisitor } from '@quorate/storage';
import { Lessor } from '../lease/index.ts';
import { loadStore, openStore } from './restore.ts';
import { createStore, keyAt, numberedKeys } from './testing/test-store.ts';

test('a store that needs several batches has the same keys, sizes and leases after a restart', async () => {
  const lessors = [0, 1].map(() => new Lessor({ backend: createStore().backend }, { ttlSecondsMin: 1 }));
  const [before, after] = lessors as [Lessor, Lessor];
  for (const lessor of lessors) lessor.grant(1n, 5);
  const { deps, store, write } = createStore({}, { leases: before });
  write(numberedKeys(1100));
  write(numberedKeys(4), 1n);
  write({ [keyAt(0)]: null, [keyAt(1)]: 'no lease', [keyAt(1099)]: 'v'.repeat(50) });
  write({ [keyAt(2)]: 'a lease that has ended' }, 2n);
  const restored = await openStore({ ...deps, leases: after });
  restored.index.verify();
  const [expected, actual] = [store, restored].map(({ currentRevision, compactRevision, keyCount, superseded }) => [
    [currentRevision, compactRevision, keyCount, superseded.totalBytes, superseded.allLiveBytes],
  ]);
  assert.deepEqual(actual, expected);
  assert.deepEqual(after.keysOf(1n), [keyAt(3)]);
  const leaseAt = (i: number) => restored.leaseOf(restored.index.find(latin1ToBytes(keyAt(i))));
  assert.deepEqual([0, 1, 2, 3].map(leaseAt), [0n, 0n, 0n, 1n]);
});

test('a load reads at most 1024 records or about 1 MiB in a step, and reports its progress', async () => {
  for (const [count, valueLength, expected] of [
    [2100, 1, [1024, 2048, 2100]],
    [5, 600_000, [2, 4, 5]],
  ] as const) {
    const { backend, deps, write } = createStore();
    write(numberedKeys(count, () => 'v'.repeat(valueLength)));
    const scanCommitted = (fromMain: number, fromSub: number, visit: RevisionSpanVisitor) => {
      let end: number = count;
      backend.scanRevisions(fromMain, fromSub, 9, (main, sub, tombstone, record) => {
        const source = Buffer.concat([new Uint8Array(valueLength), record, Uint8Array.of(0xff)]);
        if (visit(main, sub, tombstone, source, valueLength, source.length - 1)) return true;
        end = sub;
        return false;
      });
      return end / count;
    };
    Object.assign(backend, { scanCommitted });
    const shares = { read: [] as number[], sort: [] as number[] };
    const store = (await loadStore(deps, {}, (step, share) => shares[step].push(share)))();
    assert.deepEqual(
      shares.read,
      expected.map((end) => end / count),
    );
    assert.deepEqual([shares.sort[0], store.keyCount], [0, count]);
    assert.equal(store.superseded.liveBytes(1), 33 + store.record(2, 0).length);
  }
});

test('the stored compactions decide the revisions after a restart, and only an unfinished one continues', async () => {
  const rows = [
    ['no compaction', undefined, undefined, [4, -1, false]],
    ['a compaction scheduled at revision 0', 0, undefined, [4, -1, false]],
    ['a finished compaction', 3, 3, [4, 3, false]],
    ['an unfinished first compaction', 3, undefined, [4, 3, true]],
    ['an unfinished second compaction', 4, 3, [4, 4, true]],
    ['a finished compaction after the last record', undefined, 9, [9, 9, false]],
    ['an unfinished compaction after the last record', 9, 3, [9, 9, true]],
  ] as const;
  for (const [name, scheduled, finished, expected] of rows) {
    const { backend, deps, write } = createStore();
    for (let i = 0; i < 3; i++) write({ a: 'v' });
    const save = (key: string, revision: number | undefined) =>
      revision === undefined || backend.put(BucketId.meta, latin1ToBytes(key), encodeRevisionKey(revision, 0, false));
    save(MetaKey.scheduledCompactRevision, scheduled);
    save(MetaKey.finishedCompactRevision, finished);
    const store = await openStore(deps);
    assert.equal(store.superseded.bytes === 0, store.compactRevision >= 4, name);
    await store.whenCompacted();
    const hasContinued = backend.getRevision(2, 0) === undefined;
    assert.deepEqual([store.currentRevision, store.compactRevision, hasContinued], expected, name);
  }
});

test('a stored compaction that is no revision prevents the start', async () => {
  for (const bytes of [new Uint8Array(7), new Uint8Array(17).fill(0x7f), new Uint8Array(8)]) {
    const { backend, deps } = createStore();
    backend.put(BucketId.meta, latin1ToBytes(MetaKey.finishedCompactRevision), bytes);
    if (bytes.length === 8) await openStore(deps);
    else await assert.rejects(openStore(deps), /is not a revision/);
  }
});

test('the empty record of a raised revision counts for the revision, but not as a key', async () => {
  const { backend, deps, write } = createStore();
  write({ a: 'v' });
  backend.putRevision(1000, 0, false, emptyBytes);
  const store = await openStore(deps);
  assert.deepEqual([store.currentRevision, store.keyCount, store.index.liveCount], [1000, 1, 2]);
});
