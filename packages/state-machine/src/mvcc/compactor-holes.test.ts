import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { CodedError, emptyBytes, latin1ToBytes, SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { createMemoryBackend, type RevisionHole } from '@quorate/storage';
import { PutCall } from './put-call.ts';
import { openStore } from './restore.ts';

/** The writes of the revisions 2 to 9. A compaction at 8 needs only those from 6 on. */
const writes = ['a', 'b', 'c', '-a', 'b', 'c', 'd', 'd'];
const [tombstone, compacted] = [5, 8];

/** A damaged page with the record of one revision. */
interface Page {
  readonly main: number;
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
    ({ main, lastMain = main, isStuck = false }): RevisionHole => ({
      pageId: main,
      firstMain: main,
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
    await store.compact(9).physical;
    assert.deepEqual(heal(), [6, 7, 9]);
  });
}

test('a compaction deletes nothing after another error than a damaged page', async (t) => {
  const { store, heal } = await openDamaged(t, [{ main: 2 }], new CodedError('io/EIO', 'input/output error'));
  await assert.rejects(store.compact(compacted).physical, { code: 'io/EIO' });
  assert.equal(heal().length, writes.length);
});
