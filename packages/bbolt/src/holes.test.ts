import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { Database } from './database.ts';
import type { DatabaseOptions } from './database-options.ts';
import {
  addChecksums,
  branch,
  bucketAt,
  diskWith,
  emptySlot,
  inlineBucket,
  keysIn,
  leaf,
  pageSize,
} from './testing/raw-pages.ts';

const clock = new ManualClock({ turns: 'automatic' });
const name = latin1ToBytes('b');
const corrupt = { code: 'bbolt/corrupt' };
const pages = [
  leaf(2, ['b', bucketAt(3)], ['c', bucketAt(12)], ['i', inlineBucket('x')]),
  branch(3, { a: 4, m: 5 }),
  branch(4, { a: 6, e: 7 }),
  branch(5, { m: 10, t: 11 }),
  leaf(6, 'a', 'b'),
  leaf(7, ['e', 'e'.repeat(2100)]),
  leaf(10, 'm', 'n'),
  leaf(11, 't', 'u'),
  leaf(12, 'z'),
  emptySlot(),
];

/** Opens the file after these slots have lost their content. */
async function damaged(ids: readonly number[], options: DatabaseOptions = {}) {
  const disk = await diskWith(pages);
  await addChecksums({ disk, clock });
  for (const id of ids) disk.damage('/db', id * pageSize, emptySlot());
  return { disk, database: await Database.open({ disk, clock }, '/db', options) };
}

test('a hole has the bounds of its keys, and a length only if all other pages are known', async () => {
  const cases: [string, number[], string[]][] = [
    ['no damage', [], []],
    ['the first leaf', [6], ['6 a-e 1']],
    ['an overflow slot and the last leaf', [8, 11], ['7 e-m 3', '11 t-undefined 1']],
    ['a branch and a leaf', [4, 10], ['4 a-m undefined', '10 m-t undefined']],
    ['a leaf and the root of another bucket', [6, 12], ['6 a-e undefined']],
  ];
  for (const [caseName, ids, expected] of cases) {
    const { database } = await damaged(ids);
    const holes = (await database.findHoles(name)).map(
      ({ pageId, firstKey, nextKey, slots }) =>
        `${pageId} ${latin1FromBytes(firstKey)}-${nextKey && latin1FromBytes(nextKey)} ${slots}`,
    );
    assert.deepEqual([holes, database.damagedPages, database.stats().openReads], [expected, ids, 0], caseName);
  }
  await assert.rejects((await damaged([3])).database.findHoles(name), corrupt);
});

test('a transaction drops a hole only while it is the damaged leaf, and only with its length', async () => {
  const { database } = await damaged([8, 11]);
  const holes = await database.findHoles(name);
  const transaction = database.beginWrite();
  const bucket = transaction.bucket(name) ?? assert.fail();
  for (const hole of holes) {
    const wrong = [
      ['an unknown length', { slots: undefined }],
      ['the key of another leaf', { firstKey: latin1ToBytes('a') }],
      ['an intact leaf', { pageId: 6, firstKey: latin1ToBytes('a') }],
    ] as const;
    for (const [caseName, change] of wrong) assert.equal(bucket.dropHole({ ...hole, ...change }), false, caseName);
    assert.deepEqual([bucket.dropHole(hole), bucket.dropHole(hole)], [true, false]);
  }
  await transaction.commit();
  assert.deepEqual([keysIn(database), database.damagedPages, (await database.check()).errors], ['a b m n', [], []]);
});

test('a new last leaf lets puts pass a damaged one, but not a damaged branch', async () => {
  const key = latin1ToBytes('w');
  for (const ids of [[], [11]]) {
    const { database } = await damaged(ids);
    const transaction = database.beginWrite();
    transaction.bucket(name)?.appendLeaf(key);
    transaction.bucket(name)?.put(key, key);
    await transaction.commit();
    assert.equal(database.beginRead().bucket(name)?.get(key)?.join(), key.join());
    const holes = (await database.findHoles(name)).map(({ pageId, nextKey }) => [pageId, nextKey?.join()]);
    assert.deepEqual(
      holes,
      ids.map((id) => [id, key.join()]),
    );
  }
  const { database } = await damaged([5]);
  assert.throws(() => database.beginWrite().bucket(name)?.appendLeaf(key), corrupt);
});

test('a damaged neighbour does not fail the commit of a deletion', async () => {
  const { database } = await damaged([10]);
  const transaction = database.beginWrite();
  transaction.bucket(name)?.delete(latin1ToBytes('t'));
  await transaction.commit();
  assert.equal(database.beginRead().bucket(name)?.get(latin1ToBytes('u'))?.length, 1);
});

test('a page stays listed as damaged while commits reuse the slots beside it', async () => {
  for (const id of [6, 7, 10, 11]) {
    const { database } = await damaged([id]);
    // Kept commits would prevent the reuse.
    database.saveChecksums('/db', { ageMs: 1000, bytesMax: 0 });
    await database.findHoles(name);
    const key = latin1ToBytes(id === 6 || id === 11 ? 'm' : 'a');
    for (let round = 0; round < 4; round++) {
      const transaction = database.beginWrite();
      transaction.bucket(name)?.put(key, Uint8Array.of(round));
      await transaction.commit();
      assert.deepEqual(database.damagedPages, [id]);
    }
  }
});

test('a scrub stops at a lost page, or lists it and mends the others', async () => {
  const [mended, reported]: [number[], string[]] = [[], []];
  const { disk, database } = await damaged([6], {
    onMended: (id) => mended.push(id),
    onDamage: ({ message }) => reported.push(message),
  });
  disk.rot('/db', 12 * pageSize + 32, 1);
  disk.rot('/db', 13 * pageSize, 3);
  await assert.rejects(database.scrub(), corrupt);
  assert.deepEqual([mended, reported], [[], ['page 6: it does not match its checksum']]);
  assert.deepEqual(await database.scrub(0, true), { nextId: undefined, readBytes: 11 * pageSize, rewrittenIds: [12] });
  assert.deepEqual([mended, database.mendedCount, database.damagedPages], [[12], 1, [6]]);
  assert.deepEqual(await database.scrub(7), { nextId: undefined, readBytes: 6 * pageSize, rewrittenIds: [] });
  assert.deepEqual(await database.scrub(13), { nextId: undefined, readBytes: 0, rewrittenIds: [] });
  disk.damage('/db', 6 * pageSize, leaf(6, 'a', 'b'));
  assert.deepEqual([(await database.scrub()).rewrittenIds, database.damagedPages], [[6], []]);
  assert.equal(database.stats().openReads, 0);
});

test('a database that restores no bits does so only in a scrub that asks for it', async () => {
  const { disk, database } = await damaged([], { restoresBits: false });
  disk.rot('/db', 12 * pageSize + 32, 1);
  assert.throws(() => keysIn(database, 'c'), corrupt);
  await assert.rejects(database.scrub(), corrupt);
  assert.deepEqual([(await database.scrub(0, false, true)).rewrittenIds, keysIn(database, 'c')], [[12], 'z']);
});

test('a read-only database restores no bit, and repeated reads mend a page once', async () => {
  for (const readOnly of [true, false]) {
    const { disk, database } = await damaged([], { readOnly, cacheBytesMax: 0 });
    for (let round = 1; round <= 2; round++) {
      disk.rot('/db', 12 * pageSize + 32 + round, 1);
      if (readOnly) assert.throws(() => keysIn(database, 'c'), corrupt);
      else assert.deepEqual([keysIn(database, 'c'), keysIn(database, 'c')], ['z', 'z']);
      await clock.turnAsync();
      assert.deepEqual([database.mendedCount, database.stats().openReads], [readOnly ? 0 : round, 0]);
    }
  }
});

test('a scrub takes any slot of a long page from the cache, and fails if the device loses the write', async () => {
  const { disk, database } = await damaged([]);
  for (let i = 0; i < 2; i++) keysIn(database);
  for (const id of [7, 9]) disk.damage('/db', id * pageSize, emptySlot());
  assert.deepEqual([(await database.scrub()).rewrittenIds, (await database.check()).errors], [[7, 9], []]);
  disk.damage('/db', 6 * pageSize, emptySlot());
  disk.onOperation = (operation) => (operation === 'write' ? { byBytes: 7 * pageSize } : undefined);
  await assert.rejects(database.scrub(), corrupt);
  disk.onOperation = (operation) => (operation === 'write' ? 'fail' : undefined);
  await assert.rejects(database.scrub(0, true), { code: 'io/EIO' });
});

test('a page that the device cannot read or that the file lacks is damage, and other errors are not', async () => {
  const { disk, database } = await damaged([]);
  keysIn(database);
  disk.onOperation = (operation) => (operation === 'read' ? 'fail' : undefined);
  assert.throws(() => keysIn(database, 'c'), { ...corrupt, message: 'page 12: the device cannot read it' });
  await assert.rejects(database.scrub(12), corrupt);
  disk.onOperation = undefined;
  disk.cut('/db', 12 * pageSize + 100);
  assert.throws(() => keysIn(database, 'c'), { ...corrupt, message: 'page 12: the file ends before it' });
  disk.onOperation = (operation) => (operation === 'read' ? 'no-space' : undefined);
  assert.throws(() => keysIn(database, 'c'), { code: 'disk/no-space' });
  await assert.rejects(database.scrub(12, true), { code: 'disk/no-space' });
  await assert.rejects(database.findHoles(name), { code: 'disk/no-space' });
});

test('a scrub reads a megabyte in each step', async () => {
  const disk = await diskWith([leaf(2, ['b', bucketAt(3)]), leaf(3, ['k', 'x'.repeat(2045 * pageSize - 33)])]);
  const database = await Database.open({ disk, clock }, '/db', { checksums: true });
  assert.deepEqual(await database.scrub(), { nextId: 1024, readBytes: 1022 * pageSize, rewrittenIds: [] });
  assert.deepEqual(await database.scrub(1024), { nextId: undefined, readBytes: 2 ** 20, rewrittenIds: [] });
});
