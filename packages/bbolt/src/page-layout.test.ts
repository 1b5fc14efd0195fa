import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1ToBytes, MemoryDisk } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { Database } from './database.ts';
import { branch, bucketAt, diskWith, leaf, pageSize, type RawElement } from './testing/raw-pages.ts';
import type { WriteBucket } from './write-bucket.ts';

const clock = new ManualClock({ turns: 'automatic' });
const name = latin1ToBytes('b');
const open = (disk = new MemoryDisk(), path = '/db') => Database.open({ disk, clock }, path, { pageSize });

/** Returns the number of elements of each leaf, with brackets for the branches. */
function shapeOf(database: Database): string {
  const read = database.beginRead();
  const shape = (id: number): string => {
    const page = read.page(id);
    if (page.isLeaf) return `${page.count}`;
    return `(${Array.from({ length: page.count }, (_, i) => shape(page.childId(i))).join(' ')})`;
  };
  const { rootId } = read.bucket(name) ?? assert.fail();
  return rootId === 0 ? 'inline' : shape(rootId);
}

async function change(database: Database, write: (bucket: WriteBucket) => void): Promise<string> {
  const transaction = database.beginWrite();
  write(transaction.createBucketIfMissing(name));
  await transaction.commit();
  const { errors, warnings } = await database.check();
  assert.deepEqual([...errors, ...warnings], []);
  return shapeOf(database);
}

/** Puts elements that take these sizes in their page, which also has a header of 16 bytes. */
function putSizes(bucket: WriteBucket, sizes: readonly number[], keyBytes = 3): void {
  for (const [i, size] of sizes.entries())
    bucket.put(latin1ToBytes(`${100 + i}`.padEnd(keyBytes, '.')), new Uint8Array(size - 16 - keyBytes));
}

const times = (count: number, size: number): number[] => Array(count).fill(size);

test('a commit splits a leaf that exceeds its page into half-full leaves, and pairs values to save slots', async () => {
  const cases: [number[], string][] = [
    [[240], 'inline'],
    [[241], '1'],
    [times(8, 126), '8'],
    [times(9, 124), '(4 4 1)'],
    [times(9, 125), '(3 3 3)'],
    [times(4, 504), '(2 2)'],
    [times(2, 505), '(1 1)'],
    [times(3, 1500), '(2 1)'],
    [[7500, 100], '2'],
    [[8500, 100], '(1 1)'],
    [[100, 8500], '(1 1)'],
  ];
  for (const [sizes, expected] of cases)
    assert.equal(await change(await open(), (bucket) => putSizes(bucket, sizes)), expected, sizes.join());
});

test('each branch has at least two children, also with long keys and in a compact copy', async () => {
  const cases: [number, number, string, string][] = [
    [5, 232, '((1 1) (1 1 1))', '((1 1) (1 1 1))'],
    [4, 232, '(1 1 1 1)', '((1 1) (1 1))'],
    [3, 700, '(1 1 1)', '(1 1 1)'],
    [8, 700, '(((1 1) (1 1)) ((1 1) (1 1)))', '(((1 1) (1 1)) ((1 1) (1 1)))'],
  ];
  for (const [count, keyBytes, committed, compacted] of cases) {
    const disk = new MemoryDisk();
    const database = await open(disk);
    assert.equal(
      await change(database, (bucket) => putSizes(bucket, times(count, 800), keyBytes)),
      committed,
      `${count} keys of ${keyBytes} bytes`,
    );
    await database.compactTo('/copy');
    assert.equal(shapeOf(await open(disk, '/copy')), compacted, `${count} keys of ${keyBytes} bytes`);
  }
});

test('a compact copy fills its leaves to nine tenths, and keeps small buckets inline', async () => {
  const cases: [string, number[], string][] = [
    ['an empty bucket', [], 'inline'],
    ['the largest inline bucket', [240], 'inline'],
    ['the smallest bucket with its own page', [241], '1'],
    ['many small elements', times(20, 100), '(9 9 2)'],
    ['a large element between small ones', [100, 9000, 100, 100], '(1 1 2)'],
    ['a large element at the end', [100, 9000], '(1 1)'],
    ['a large element at the start', [7000, 100, 100], '(2 1)'],
  ];
  for (const [caseName, sizes, expected] of cases) {
    const disk = new MemoryDisk();
    const database = await open(disk);
    await change(database, (bucket) => putSizes(bucket, sizes));
    await database.compactTo('/copy');
    const copy = await open(disk, '/copy');
    const { errors, pairs } = await copy.check();
    assert.deepEqual([shapeOf(copy), errors, pairs, copy.stats().freePages], [expected, [], sizes.length, 0], caseName);
  }
});

test('a bucket with a nested bucket is never inline', async () => {
  const disk = new MemoryDisk();
  const database = await open(disk);
  assert.equal(await change(database, (bucket) => bucket.createBucket(name)), '1');
  await database.compactTo('/copy');
  assert.equal(shapeOf(await open(disk, '/copy')), '1');
});

const sized = (key: string, size = 300): RawElement => [key, 'v'.repeat(size - 17)];
const root = leaf(2, ['b', bucketAt(3)]);

async function shapeWithout(pages: Uint8Array[], keys: string): Promise<string> {
  return change(await open(await diskWith([root, ...pages])), (bucket) => {
    for (const key of keys) assert.ok(bucket.delete(latin1ToBytes(key)));
  });
}

test('a leaf of at most a fourth of a page joins its neighbour, unless that has overflow slots', async () => {
  const tree = (size: number, lastSize = 300) => [
    branch(3, { a: 4, e: 5, m: 6 }),
    leaf(4, sized('a', size), 'b'),
    leaf(5, sized('e', size), 'f', 'g'),
    leaf(6, sized('m', lastSize), 'n'),
  ];
  const cases: [Uint8Array[], string, string][] = [
    [tree(241), 'b', '(1 3 2)'],
    [tree(240), 'b', '(4 2)'],
    [tree(240), 'fg', '(3 2)'],
    [tree(240), 'm', '(2 4)'],
    [tree(240), 'efg', '(2 2)'],
    [tree(240), 'abefg', '2'],
    [tree(240), 'aem', 'inline'],
    [tree(240), 'abefgmn', 'inline'],
    [[branch(3, { a: 4, m: 5 }), leaf(4, 'a', 'b'), leaf(5, sized('m', 1500))], 'b', '(1 1)'],
    [[branch(3, { a: 4, m: 6 }), leaf(4, sized('a', 1500)), leaf(6, 'm', 'n')], 'n', '(1 1)'],
  ];
  for (const [pages, keys, expected] of cases) assert.equal(await shapeWithout(pages, keys), expected, keys);
});

test('a leaf also joins its neighbour after its value has become shorter', async () => {
  const pages = [root, branch(3, { a: 4, m: 5 }), leaf(4, sized('a')), leaf(5, sized('m'))];
  const database = await open(await diskWith(pages));
  assert.equal(await change(database, (bucket) => bucket.put(latin1ToBytes('m'), name)), '2');
});

test('a branch that loses children joins its neighbour, and the tree becomes lower', async () => {
  const pages = [
    branch(3, { a: 4, m: 5 }),
    branch(4, { a: 6, e: 7 }),
    branch(5, { m: 8, t: 9 }),
    ...[...'aemt'].map((key, i) => leaf(6 + i, sized(key), `${String.fromCharCode(key.charCodeAt(0) + 1)}`)),
  ];
  assert.equal(await shapeWithout(pages, 'b'), '((1 2) (2 2))');
  assert.equal(await shapeWithout(pages, 'tu'), '(2 2 2)');
  assert.equal(await shapeWithout(pages, 'abef'), '(2 2)');
  assert.equal(await shapeWithout(pages, 'abe'), '(3 2)');
});

test('a deleted bucket frees the pages of all buckets in it', async () => {
  const pages = [branch(3, { a: 4, m: 5 }), leaf(4, ['a', bucketAt(6)], 'b'), leaf(5, 'm'), leaf(6, sized('x', 2500))];
  const database = await open(await diskWith([root, ...pages]));
  const transaction = database.beginWrite();
  transaction.bucket(name)?.put(latin1ToBytes('n'), name);
  transaction.deleteBucket(name);
  await transaction.commit();
  assert.deepEqual([(await database.check()).errors, database.inUseBytes], [[], 3 * pageSize]);
});
