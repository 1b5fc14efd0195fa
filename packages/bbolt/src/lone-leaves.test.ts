import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { Database } from './database.ts';
import type { WriteBucket } from './write-bucket.ts';

const name = utf8ToBytes('bucket');
const keys = Array.from({ length: 200 }, (_, i) => `key-${1000 + i}`);

const open = (disk: MemoryDisk) =>
  Database.open({ disk, clock: new NodeClock() }, '/db', { pageSize: 1024, checksums: true });

async function change(database: Database, changed: string[], action: (bucket: WriteBucket, key: Uint8Array) => void) {
  const transaction = database.beginWrite();
  const bucket = transaction.createBucketIfMissing(name);
  for (const key of changed) action(bucket, utf8ToBytes(key));
  await transaction.commit();
}

const put = (database: Database, changed: string[], length: number) =>
  change(database, changed, (bucket, key) => bucket.put(key, utf8ToBytes('-value'.padEnd(length))));

const remove = (database: Database, changed: string[]) =>
  change(database, changed, (bucket, key) => {
    assert.equal(bucket.delete(key), true);
    assert.equal(bucket.delete(key), false);
  });

async function assertKeys(database: Database, expected: string[]): Promise<void> {
  assert.deepEqual((await database.check()).errors, []);
  const transaction = database.beginRead();
  const found: string[] = [];
  transaction.bucket(name)?.forEach((key) => void found.push(utf8FromBytes(key)));
  transaction.close();
  assert.deepEqual(found, expected);
}

test('the deletion of a long value does not read its leaf', async () => {
  const disk = new MemoryDisk();
  const database = await open(disk);
  await put(database, keys, 2000);
  const [file, deleted] = [Buffer.from(await disk.readFile('/db')), keys.slice(10, 150)];
  for (const key of deleted) disk.rot('/db', file.indexOf(`${key}-value`) + 100, 0xff);
  const read = database.beginRead();
  const bucket = read.bucket(name);
  assert.ok(bucket !== undefined);
  assert.throws(() => bucket.get(utf8ToBytes('key-1020')), { code: 'bbolt/corrupt' });
  for (const key of deleted) read.checkLeaf(bucket, utf8ToBytes(key));
  read.close();
  await remove(database, deleted);
  await assertKeys(database, [...keys.slice(0, 10), ...keys.slice(150)]);
});

test('the deletion of a missing key keeps the long value before it', async () => {
  const database = await open(new MemoryDisk());
  await put(database, keys, 2000);
  await change(database, ['a', 'key-1020a', 'z'], (bucket, key) => assert.equal(bucket.delete(key), false));
  await assertKeys(database, keys);
});

test('a page that is used again for several values loses only the deleted one', async () => {
  const database = await open(new MemoryDisk());
  await put(database, keys, 2000);
  await remove(database, keys);
  for (let round = 0; round < 3; round++) await put(database, keys, 100);
  await remove(
    database,
    keys.filter((_, i) => i % 2 === 0),
  );
  await assertKeys(
    database,
    keys.filter((_, i) => i % 2 === 1),
  );
});

test('values of any length free all their pages, also after a restart', async () => {
  for (const length of [900, 20_000, 300_000]) {
    const disk = new MemoryDisk();
    let database = await open(disk);
    await put(database, keys.slice(0, 6), length);
    await remove(database, keys.slice(0, 2));
    await assertKeys(database, keys.slice(2, 6));
    await database.close();
    database = await open(disk);
    await remove(database, keys.slice(2, 4));
    await assertKeys(database, keys.slice(4, 6));
  }
});

test('a nested bucket that is alone in its leaf is not deleted as a value', async () => {
  const database = await open(new MemoryDisk());
  const names = ['a', 'b', 'c'].map((letter) => letter.repeat(900));
  await change(database, names, (bucket, key) => bucket.createBucket(key));
  await change(database, names, (bucket, key) =>
    assert.throws(() => bucket.delete(key), { code: 'bbolt/incompatible' }),
  );
});
