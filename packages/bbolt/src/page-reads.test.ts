import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { Database } from './database.ts';
import type { DatabaseOptions } from './database-options.ts';
import {
  branch,
  bucketAt,
  diskWith,
  emptySlot,
  inlineBucket,
  leaf,
  pageSize,
  patched,
  recordReads,
  samplePages,
} from './testing/raw-pages.ts';

const clock = new ManualClock({ turns: 'automatic' });
const name = latin1ToBytes('b');
const root = leaf(2, ['b', bucketAt(3)]);

/** `readsOf` returns the reads of an action, each as its first slot and its number of slots. */
async function open(pages: readonly Uint8Array[], options: DatabaseOptions = {}) {
  const disk = await diskWith(pages);
  const reads = recordReads(disk);
  const database = await Database.open({ disk, clock }, '/db', { readOnly: true, ...options });
  const opening = reads.splice(0);
  const read = database.beginRead();
  const bucket = read.bucket(name) ?? assert.fail();
  const readsOf = async (action: () => unknown) => {
    reads.length = 0;
    await action();
    return reads.map((one) => one.join('+')).join(' ');
  };
  const locate = (key: string) => read.locate(bucket, latin1ToBytes(key));
  return { database, read, bucket, opening, readsOf, locate };
}

test('a leaf is cached at its first read, and a leaf of a few slots at its second', async () => {
  const { database, bucket, readsOf } = await open(samplePages());
  const reads: string[] = [];
  for (const key of 'aammm') reads.push(await readsOf(() => bucket.get(latin1ToBytes(key))));
  assert.deepEqual(reads, ['4+1', '', '5+1 5+3', '5+3', '']);
  assert.deepEqual([database.stats().cacheBytes, database.stats().cacheMisses], [6 * pageSize, 5]);
});

test('a scan and the check of a leaf cache no leaf, and a search caches the leaf that it needs again', async () => {
  const { database, read, bucket, readsOf, locate } = await open(samplePages());
  const cursor = read.scan(name)?.cursor() ?? assert.fail();
  for (let found = cursor.first(); found;) found = cursor.next();
  assert.equal(await readsOf(() => [...'aba'].map((key) => read.checkLeaf(bucket, latin1ToBytes(key)))), '4+1');
  assert.equal(database.stats().cacheBytes, 2 * pageSize);
  assert.equal(await readsOf(() => [...'tuatatat'].map(locate)), '8+1 4+1 8+1 4+1');
  assert.deepEqual(
    [...'ncz'].map((key) => locate(key)?.length),
    [2100, undefined, undefined],
  );
  assert.equal(read.locate(read.root(), name), undefined);
  assert.equal(read.scan(latin1ToBytes('i'))?.cursor().first(), true);
  assert.equal(read.scan(latin1ToBytes('missing')), undefined);
});

const long = (key: string) => [key, Array.from({ length: 2500 }, (_, i) => `${key}${1e6 + i}`).join('')] as const;
const longLeaf = leaf(5, long('c'), long('e'), ['g', inlineBucket()], long('i'), long('k'));
const withLongLeaf = (page = longLeaf) => [root, branch(3, { a: 4, c: 5 }), leaf(4, 'a'), page];

test('a part of a value in a long leaf costs only its own slots', async () => {
  const { readsOf, locate } = await open(withLongLeaf(), { cacheBytesMax: 64 * 1024, checksums: true });
  for (const key of 'ceik') {
    const reads = await readsOf(() => {
      const value = locate(key) ?? assert.fail();
      assert.equal(value.length, 20_000);
      for (const at of [0, 1000, 19_900])
        assert.equal(latin1FromBytes(value.subarray(at, at + 100)), long(key)[1].slice(at, at + 100));
    });
    assert.match(reads, /^(\d+\+[12] ?){1,7}$/);
  }
  for (const key of 'bdfghjl') assert.equal(locate(key), undefined);
});

test('a long leaf is read whole if the cache has room for it, and is checked if it has not', async () => {
  const { readsOf, locate } = await open(withLongLeaf());
  assert.deepEqual([locate('c')?.length, await readsOf(() => locate('k'))], [20_000, '']);
  for (const page of [patched(longLeaf, 0, 9), patched(longLeaf, 12, 79), patched(longLeaf, 93, 0xff)]) {
    const damaged = await open(withLongLeaf(page), { cacheBytesMax: 0 });
    assert.throws(() => damaged.locate('k'), { code: 'bbolt/corrupt' });
  }
});

function keysOf(bucket: ReturnType<Awaited<ReturnType<typeof open>>['read']['scan']>): string {
  const [cursor, keys]: [ReturnType<NonNullable<typeof bucket>['cursor']> | undefined, string[]] = [
    bucket?.cursor(),
    [],
  ];
  cursor?.first();
  cursor?.visitSpans((bytes, _, keyStart, valueStart) => keys.push(latin1FromBytes(bytes, keyStart, valueStart)) > 0);
  return keys.join('');
}

/** Returns a bucket with a leaf at each of these ids, whose keys are A, B, C and so on. */
function leavesAt(ids: readonly number[], valueBytes = 1): Uint8Array[] {
  const keyOf = (i: number) => String.fromCharCode(65 + i);
  const pages = [root, branch(3, Object.fromEntries(ids.map((id, i) => [keyOf(i), id])))];
  for (let id = 4; id <= Math.max(...ids); id += (pages.at(-1)?.length ?? 0) / pageSize)
    pages.push(ids.includes(id) ? leaf(id, [keyOf(ids.indexOf(id)), 'v'.repeat(valueBytes)]) : emptySlot());
  return pages;
}

test('a scan doubles its reads while the leaves follow each other', async () => {
  const cases: [string, number[], number, string][] = [
    ['adjacent leaves', [4, 5, 6, 7, 8, 9, 10, 11, 12, 13], 1, '4+1 5+2 7+4 11+3'],
    ['leaves with gaps and out of order', [4, 6, 7, 10, 30, 31, 20], 1, '4+1 6+2 10+4 30+1 31+1 20+1'],
    ['leaves of three slots', [4, 7, 10, 13], 2100, '4+1 4+3 7+6 13+3'],
  ];
  for (const [caseName, ids, valueBytes, expected] of cases) {
    const { read, readsOf } = await open(leavesAt(ids, valueBytes));
    const walk = () => assert.equal(keysOf(read.scan(name, true)), 'ABCDEFGHIJ'.slice(0, ids.length), caseName);
    assert.equal(await readsOf(walk), expected, caseName);
  }
  const { read } = await open(leavesAt([4, 141], 140_000));
  assert.equal(keysOf(read.scan(name, true)), 'AB');
});

test('the opening reads near pages together, and skips a large gap', async () => {
  const { opening } = await open(leavesAt([4, 10, 138, 267, 268]), { readOnly: false });
  assert.deepEqual(
    opening.filter(([slot]) => slot >= 2),
    [
      [2, 1],
      [3, 1],
      [4, 135],
      [267, 2],
    ],
  );
});

test('a cursor estimates the share of the bucket before it, and stops where its visitor does', async () => {
  const { bucket } = await open(samplePages());
  const cursor = bucket.cursor();
  const shares = [...'abnu'].map((key) => cursor.seek(latin1ToBytes(key)) && Math.round(18 * cursor.shareBefore));
  assert.deepEqual(shares, [0, 3, 8, 15]);
  cursor.first();
  cursor.visitSpans((_, __, ___, valueStart, valueEnd) => valueEnd - valueStart !== 2100);
  assert.equal(latin1FromBytes(cursor.key), 'n');
  const seen: string[] = [];
  // biome-ignore lint/suspicious/useIterableCallbackReturn: the result ends the iteration of a bucket
  bucket.forEach((key) => seen.push(latin1FromBytes(key)) < 3);
  assert.deepEqual(seen, ['a', 'b', 'm']);
});

test('a prefetch loads the leaves of its keys, or the rest of their branch, unless they are cached', async () => {
  const leaves = leavesAt([100, 200, 300, 400, 500]).slice(4);
  const pages = [root, branch(3, { A: 4, D: 5 }), branch(4, { A: 100, B: 200, C: 300 }), branch(5, { D: 400, E: 500 })];
  const { read, bucket, readsOf } = await open([...pages, ...leaves]);
  const prefetch = async (keys: string, isScan?: boolean) => {
    let next: Uint8Array | undefined;
    const reads = await readsOf(async () => {
      next = await read.prefetch(bucket, [...keys].map(latin1ToBytes), isScan);
    });
    return [
      reads
        .split(' ')
        .filter((one) => /^\d{3}/.test(one))
        .join(' '),
      next && latin1FromBytes(next),
    ];
  };
  // The first leaf is read at once, which shows its size.
  assert.deepEqual(await prefetch('BD'), ['200+1 200+1 400+32', undefined]);
  assert.deepEqual(await prefetch('C', true), ['300+1 300+1', 'D']);
  bucket.get(latin1ToBytes('D'));
  assert.deepEqual(await prefetch('D', true), ['500+32', undefined]);
  assert.deepEqual(await prefetch(''), ['', undefined]);
  assert.equal(await readsOf(() => read.prefetch(read.root(), [name], true)), '');
});

test('a closed transaction and a closed database allow no further read', async () => {
  const key = latin1ToBytes('t');
  for (const code of ['bbolt/transaction-over', 'bbolt/closed']) {
    const { database, read, bucket } = await open(samplePages());
    const scans = [false, true].map((readsAhead) => read.scan(name, readsAhead)?.cursor());
    bucket.get(key);
    if (code === 'bbolt/closed') await database.close();
    else {
      read.close();
      read.close();
      assert.throws(() => read.prefetch(bucket, [key]), { code });
    }
    for (const cursor of [...scans, bucket.cursor()]) assert.throws(() => cursor?.last(), { code });
    assert.throws(() => read.locate(bucket, key), { code });
    assert.throws(() => read.checkLeaf(bucket, key), { code });
  }
});
