import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { CodedError, emptyBytes, latin1ToBytes, SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { BucketId, createMemoryBackend, MetaKey, type RevisionHole } from '@quorate/storage';
import { PutCall } from './put-call.ts';
import { openStore } from './restore.ts';

/** The writes of the revisions 2 to 9. A compaction at 8 needs only those from 6 on. */
const writes = ['a', 'b', 'c', '-a', 'b', 'c', 'd', 'd'];
const [tombstone, compacted] = [5, 8];

/** A damaged page with the record of one revision. */
interface Page {
  readonly main: number;
  readonly firstMain?: number;
  readonly lastMain?: number;
  readonly isStuck?: boolean;
}

/** Opens a store whose scans fail until `heal` is called. */
async function openDamaged(
  t: TestContext,
  pages: readonly Page[],
  error: Error = new CodedError('bbolt/corrupt', 'damaged'),
) {
  const clock = new NodeClock();
  const backend = createMemoryBackend({ clock });
  const store = await openStore({ backend, clock, random: new SeededRandom(1), logger: silentLogger });
  for (const write of writes) {
    const key = latin1ToBytes(write.slice(-1));
    store.begin();
    if (write.startsWith('-')) store.deleteRange(key, emptyBytes, false);
    else store.put(new PutCall().set(etcdserverpb.PutRequest.create({ key })));
    store.end();
  }
  const holes = pages.map(
    ({ main, firstMain = main, lastMain = main, isStuck = false }): RevisionHole => ({
      pageId: main,
      firstMain,
      lastMain,
      has: (other) => other === main,
      async drop() {
        if (!isStuck) backend.deleteRevision(main, 0, main === tombstone);
        return !isStuck;
      },
    }),
  );
  Object.assign(backend, { protection: { damagedPages: [1], findHoles: async () => holes } });
  const scan = t.mock.method(backend, 'scanRevisions', () => {
    throw error;
  });
  /** Heals the pages, and returns the revisions in the database. */
  const heal = () => {
    scan.mock.restore();
    const revisions: number[] = [];
    backend.rangeRevisions(0, 0, Number.MAX_SAFE_INTEGER, (main) => revisions.push(main) > 0);
    return revisions;
  };
  return { store, heal };
}

const rows: readonly (readonly [string, readonly Page[], readonly number[]])[] = [
  ['removes pages that have only compacted records', [{ main: 2 }, { main: 4 }], []],
  ['ignores a page after its revision', [{ main: 2 }, { main: 9 }], []],
  ['removes a page that has a tombstone', [{ main: 2 }, { main: tombstone }], []],
  ['deletes the records beside a page that stays', [{ main: 3, firstMain: 2, lastMain: 4, isStuck: true }], [3, 5]],
  [
    'finds the records of pages whose bounds overlap',
    [
      { main: 2, lastMain: 3, isStuck: true },
      { main: 3, firstMain: 2 },
    ],
    [2, 3, 5],
  ],
  ['removes no page while one begins at its revision', [{ main: 2 }, { main: compacted }], [2, 5]],
  ['keeps the tombstones while a page stays', [{ main: 2, isStuck: true }], [2, 5]],
  ['removes no page after one that stays', [{ main: 2, isStuck: true }, { main: 5 }], [2, 5]],
  ['removes no page while one has a current value', [{ main: 3 }, { main: 7 }], [3, 5]],
  ['removes no page while one may reach its revision', [{ main: 2 }, { main: 4, lastMain: compacted }], [2, 4, 5]],
];

for (const [name, pages, left] of rows) {
  test(`a compaction beside damaged pages ${name}`, async (t) => {
    const { store, heal } = await openDamaged(t, pages);
    await store.compact(compacted).physical;
    assert.deepEqual(heal(), [...left, 6, 7, 8, 9]);
    const finished = store.backend.get(BucketId.meta, latin1ToBytes(MetaKey.finishedCompactRevision));
    assert.equal(finished !== undefined, left.length === 0);
    await store.compact(9).physical;
    assert.deepEqual(heal(), [6, 7, 9]);
  });
}

test('a compaction deletes nothing after another error than a damaged page', async (t) => {
  const { store, heal } = await openDamaged(t, [{ main: 2 }], new CodedError('io/EIO', 'input/output error'));
  await assert.rejects(store.compact(compacted).physical, { code: 'io/EIO' });
  assert.equal(heal().length, writes.length);
});

test('a compaction fails at a damaged page if the backend cannot locate damage', async (t) => {
  const { store } = await openDamaged(t, []);
  Object.assign(store.backend, { protection: undefined });
  await assert.rejects(store.compact(compacted).physical, { code: 'bbolt/corrupt' });
});

test('a compaction that computes no hash also avoids damaged pages, and commits its deletions', async (t) => {
  const { store, heal } = await openDamaged(t, [{ main: 2, isStuck: true }]);
  await store.compact(3).physical;
  const deletions = t.mock.method(store.backend, 'deleteRevision').mock;
  let committed = 0;
  t.mock.method(store.backend, 'commit', async () => {
    committed = deletions.callCount();
  });
  await store.compact(compacted).physical;
  assert.deepEqual([heal(), committed], [[2, 5, 6, 7, 8, 9], 2]);
});

test('a compaction that arrives during another one stores no hash if the other one leaves records', async (t) => {
  for (const isStuck of [false, true]) {
    const { store, heal } = await openDamaged(t, [{ main: 2, isStuck }]);
    const remove = store.backend.deleteRevision.bind(store.backend);
    t.mock.method(store.backend, 'deleteRevision').mock.mockImplementationOnce((...args) => {
      heal();
      store.compact(9);
      remove(...args);
    });
    await store.compact(compacted).physical;
    await store.whenCompacted();
    assert.deepEqual(heal(), [6, 7, 9]);
    assert.equal(store.compactionHashes.find(9) === undefined, isStuck);
  }
});

test('a compaction deletes each record once, also if a removed page had it', async (t) => {
  const { store } = await openDamaged(t, [{ main: 2 }, { main: tombstone }]);
  const { mock } = t.mock.method(store.backend, 'deleteRevision');
  await store.compact(compacted).physical;
  assert.deepEqual(
    mock.calls.map((call) => call.arguments[0]),
    [3, 4, 2, 5],
  );
});

test('a compaction removes no page and commits nothing after the store is closed', async (t) => {
  const { store, heal } = await openDamaged(t, [{ main: 2 }]);
  const commits = t.mock.method(store.backend, 'commit').mock;
  t.mock.method(store.backend, 'deleteRevision').mock.mockImplementationOnce(() => {
    store.close();
    commits.resetCalls();
  });
  await store.compact(compacted).physical;
  assert.deepEqual([heal().includes(2), commits.callCount()], [true, 0]);
});
