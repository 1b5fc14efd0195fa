import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1ToBytes, type MemoryDisk } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { checkPages } from './check.ts';
import { Database } from './database.ts';
import type { DatabaseOptions } from './database-options.ts';
import { Slice } from './slice.ts';
import {
  branch,
  bucketAt,
  diskWith,
  emptySlot,
  freelist,
  inlineBucket,
  keysIn,
  leaf,
  pageSize,
  patched,
  samplePages,
} from './testing/raw-pages.ts';

const clock = new ManualClock({ turns: 'automatic' });
const corrupt = { code: 'bbolt/corrupt' };
const open = (disk: MemoryDisk, options: DatabaseOptions = {}) => Database.open({ disk, clock }, '/db', options);
const root = leaf(2, ['b', bucketAt(3)]);
const rootWith = (value: Uint8Array) => [leaf(2, ['b', value])];
const twoLeaves = (first: Uint8Array, second = leaf(5, 'm', 'n')) => [root, branch(3, { a: 4, m: 5 }), first, second];

async function reportOf(disk: MemoryDisk) {
  const database = await open(disk, { readOnly: true });
  return database.check().finally(() => database.close());
}

test('check() counts the pages, buckets and pairs of a valid file', async () => {
  const expected = { errors: [], warnings: [], buckets: 2, pairs: 9, reachablePages: 7 };
  assert.deepEqual(await reportOf(await diskWith(samplePages())), expected);
});

const unreadable: [string, Uint8Array[], string][] = [
  ['the id of another page', [root, patched(branch(3, { a: 4 }), 0, 9)], 'page 3: it says to be page 9'],
  ['unknown flags', [root, patched(leaf(3, 'a'), 8, 4)], 'page 3: unexpected flags 0x4'],
  ['too many elements', [root, patched(leaf(3), 10, 64)], 'page 3: 64 elements do not fit'],
  ['a branch without children', [root, branch(3, {})], 'page 3: a branch without children'],
  ['a meta page as a child', [root, branch(3, { a: 1 })], 'page 3: element 0 points to page 1'],
  ['a child after the last page', [root, branch(3, { a: 4 })], 'page 3: element 0 points to page 4'],
  [
    'a key that ends after its page',
    [root, patched(branch(3, { a: 4 }), 20, 0xe1, 3), leaf(4, 'a')],
    'page 3: element 0 ends behind the page',
  ],
  ['an overflow after the last page', [root, patched(leaf(3, 'a'), 12, 1)], 'page 3: out of bounds: 4 (overflow 1)'],
  ['a short bucket header', rootWith(new Uint8Array(15)), 'the header of a bucket is too short'],
  ['a meta page as the root of a bucket', rootWith(bucketAt(1)), 'a bucket has root page 1'],
  ['a root after the last page', rootWith(bucketAt(3)), 'a bucket has root page 3'],
  ['a sequence beyond 2^53', rootWith(patched(inlineBucket(), 15, 0xff)), 'a bucket has root page 0'],
  ['an inline bucket without a page', rootWith(inlineBucket().subarray(0, 31)), 'an inline bucket is not a leaf'],
  ['an inline branch', rootWith(patched(inlineBucket(), 24, 1)), 'an inline bucket is not a leaf'],
  ['a short inline page', rootWith(inlineBucket('a').subarray(0, -1)), 'page 0: element 0 ends behind the page'],
  ['a loop', [root, branch(3, { a: 3, b: 3 })], 'page 3: multiple references'],
];

for (const [name, pages, error] of unreadable) {
  test(`the check, the opening and a read reject a file with ${name}`, async () => {
    const disk = await diskWith(pages);
    assert.equal((await reportOf(disk)).errors[0], error);
    await assert.rejects(open(disk), corrupt);
    const database = await open(disk, { readOnly: true, lockTimeoutMs: 0 });
    assert.throws(() => keysIn(database), corrupt);
    const [read, name] = [database.beginRead(), latin1ToBytes('b')];
    assert.throws(() => read.bucket(name)?.get(name), corrupt);
    assert.throws(() => read.locate(read.bucket(name) ?? assert.fail(), name), corrupt);
    assert.throws(() => read.checkLeaf(read.bucket(name) ?? assert.fail(), name), corrupt);
  });
}

test('the check and the opening reject a page that is used twice', async () => {
  const cases: [string, Uint8Array[], number][] = [
    ['two children of a branch', [root, branch(3, { a: 4, m: 4 }), leaf(4, 'a')], 4],
    ['the roots of two buckets', [leaf(2, ['b', bucketAt(3)], ['c', bucketAt(3)]), leaf(3, 'a')], 3],
    ['an overflow page that is also a leaf', twoLeaves(patched(leaf(4, 'a'), 12, 1)), 5],
    [
      'a root that an inline bucket also uses',
      [leaf(2, ['b', bucketAt(3)], ['c', inlineBucket(['d', bucketAt(3)])]), leaf(3, 'a')],
      3,
    ],
  ];
  for (const [name, pages, id] of cases) {
    const disk = await diskWith(pages);
    assert.deepEqual((await reportOf(disk)).errors, [`page ${id}: multiple references`], name);
    await assert.rejects(open(disk), { message: `page ${id}: it is used twice` }, name);
  }
});

test('keys out of order are an error, and such a file gets no checksums', async () => {
  const cases: [string, Uint8Array[], string][] = [
    ['a repeated key', twoLeaves(leaf(4, 'a', 'a')), 'page 4: key 1 is not behind key 0'],
    ['a descending key', twoLeaves(leaf(4, 'a', 'c', 'b')), 'page 4: key 2 is not behind key 1'],
    [
      'a key before the key in the parent',
      twoLeaves(leaf(4, 'a'), leaf(5, 'l', 'n')),
      "page 5: the first key lies before the parent's",
    ],
  ];
  for (const [name, pages, message] of cases) {
    const disk = await diskWith(pages);
    assert.deepEqual((await reportOf(disk)).errors, [message], name);
    await assert.rejects(open(disk, { checksums: true }), { ...corrupt, message }, name);
  }
});

test('check() finds keys in the wrong page or bucket', async () => {
  const deep = [root, branch(3, { a: 4, m: 5 }), branch(4, { a: 6, c: 7 }), branch(5, { m: 8, o: 9 })];
  const cases: [string, Uint8Array[], string][] = [
    ['a key of the next leaf', twoLeaves(leaf(4, 'a', 'm')), "page 4: the last key lies behind the next page's first"],
    [
      'a key of the next branch',
      [...deep, leaf(6, 'a'), leaf(7, 'c', 'n'), leaf(8, 'm'), leaf(9, 'o')],
      "page 7: the last key lies behind the next page's first",
    ],
    ['an unsorted inline bucket', rootWith(inlineBucket('b', 'a')), 'page 0: key 1 is not behind key 0'],
    ['a value in the root bucket', [leaf(2, 'a')], 'page 2: a value among the buckets'],
  ];
  for (const [name, pages, error] of cases)
    assert.deepEqual((await reportOf(await diskWith(pages))).errors, [error], name);
});

test('an unusual but readable tree causes only a warning, and gets checksums', async () => {
  const cases: [string, Uint8Array[], string][] = [
    ['another first key than in the parent', twoLeaves(leaf(4, 'b')), "page 4: the parent's key is not the first key"],
    ['an empty leaf', twoLeaves(leaf(4)), 'page 4: an empty leaf'],
    ['a branch with one child', [root, branch(3, { a: 4 }), leaf(4, 'a')], 'page 3: a branch with one child'],
    [
      'leaves at different depths',
      [...twoLeaves(branch(4, { a: 6, c: 7 })), leaf(6, 'a'), leaf(7, 'c')],
      'page 6: leaves of one bucket lie at different depths',
    ],
  ];
  for (const [name, pages, warning] of cases) {
    const { errors, warnings } = await (await open(await diskWith(pages), { checksums: true })).check();
    assert.deepEqual([errors, warnings[0]], [[], warning], name);
  }
});

test('check() compares the stored list of free pages with the tree', async () => {
  const errorsWith = async (...ids: number[]) =>
    (await reportOf(await diskWith([...samplePages(), freelist(10, ...ids)], { freelistId: 10 }))).errors;
  assert.deepEqual(await errorsWith(9), []);
  assert.deepEqual(await errorsWith(), ['page 9: unreachable unfreed']);
  assert.deepEqual(await errorsWith(2, 7, 9), ['page 2: reachable freed', 'page 7: reachable freed']);
  await assert.rejects(errorsWith(9, 9), { message: 'page 10: lists page 9 as free twice' });
  for (const id of [1, 11]) await assert.rejects(errorsWith(id), { message: `page 10: lists page ${id} as free` });
});

test('the opening rejects a damaged list of free pages', async () => {
  const cases: [string, Uint8Array, RegExp][] = [
    ['a wrong page id', patched(freelist(3), 0, 4), /not a list/],
    ['a leaf in place of the list', leaf(3), /not a list/],
    ['an overflow past the end of the file', patched(freelist(3), 12, 1), /ends behind the last page/],
    ['a count that is too high for the page', patched(freelist(3), 10, 127), /127 free pages does not fit/],
  ];
  for (const [name, list, message] of cases)
    await assert.rejects(open(await diskWith([leaf(2), list], { freelistId: 3 })), { ...corrupt, message }, name);
});

test('checksums find the pages that a stored list has lost, and damage to the list', async () => {
  const disk = await diskWith([leaf(2), freelist(3), emptySlot(), emptySlot()], { freelistId: 3 });
  const database = await open(disk, { checksums: true, storeFreelist: true });
  assert.equal(database.stats().freePages, 2);
  database.saveChecksums('/db', { ageMs: 0, bytesMax: 0 });
  await database.beginWrite().commit();
  assert.deepEqual((await database.check()).errors, []);
  await database.close();
  disk.rot('/db', 4 * pageSize + 500, 3);
  await assert.rejects(open(disk), { message: 'page 4: it does not match its checksum' });
});

test('a check reports a file that ends too early, a page that is free twice, and at most 1000 errors', async () => {
  const disk = await diskWith(samplePages());
  const source = { file: await disk.open('/db'), pageSize, rootId: 2, highWaterMark: 10, freelist: undefined };
  const errorsOf = async (changes: object) =>
    (await checkPages({ ...source, freeIds: [9], ...changes }, new Slice(clock))).errors;
  assert.deepEqual(await errorsOf({ freeIds: [9, 9] }), ['page 9: already freed']);
  assert.equal((await errorsOf({ highWaterMark: 2000 })).length, 1000);
  disk.cut('/db', 7 * pageSize);
  assert.deepEqual(await errorsOf({}), ['page 5: the file ends before it', 'page 8: the file ends before it']);
});
