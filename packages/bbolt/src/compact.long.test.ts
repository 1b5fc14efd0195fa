import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { Database } from './database.ts';

const clock = new NodeClock();
const name = Buffer.from('b');

test('a compact copy of a tree of any size is valid and can be written to', async () => {
  for (const count of [0, 1, 8, 9, 10, 60, 61, 62, 63, 64, 500, 3001]) {
    const disk = new MemoryDisk();
    const database = await Database.open({ disk, clock }, '/db', { pageSize: 1024 });
    const transaction = database.beginWrite();
    const bucket = transaction.createBucket(name);
    for (let i = 0; i < count; i++)
      bucket.put(Buffer.from(`key ${String(i).padStart(90, '0')}`), Buffer.alloc(i % 200));
    await transaction.commit();
    await database.compactTo('/copy');
    const copy = await Database.open({ disk, clock }, '/copy');
    const report = await copy.check();
    assert.deepEqual([...report.errors, ...report.warnings], [], `${count} pairs`);
    assert.equal(report.pairs, count);
    const change = copy.beginWrite();
    for (let i = 0; i < count; i += 3) change.bucket(name)?.delete(Buffer.from(`key ${String(i).padStart(90, '0')}`));
    await change.commit();
    const after = await copy.check();
    assert.deepEqual([...after.errors, ...after.warnings], []);
    assert.equal(after.pairs, count - Math.ceil(count / 3));
  }
});

/** etcd fills a leaf of its keys to 90%, with at least two elements. */
function slotsOfEtcd(count: number, valueBytes: number, pageSize: number): number {
  const elementBytes = 16 + 1 + valueBytes;
  const perLeaf = Math.max(2, Math.floor((0.9 * pageSize - 16) / elementBytes));
  return Math.ceil(count / perLeaf) * Math.ceil((16 + perLeaf * elementBytes) / pageSize);
}

test('values take at most a tenth more space than in etcd, after a commit and in a compact copy', async () => {
  const count = 40;
  for (const pageSize of [4096, 16_384, 65_536]) {
    for (const share of [0.28, 0.31, 0.44, 0.46, 0.49, 0.51, 0.95, 1.001, 1.49, 1.7, 2, 4.47, 7.13, 8.01]) {
      const size = Math.floor(share * pageSize);
      const disk = new MemoryDisk();
      const database = await Database.open({ disk, clock }, '/db', { pageSize });
      const transaction = database.beginWrite();
      const bucket = transaction.createBucket(name);
      bucket.fillPercent = 0.9;
      for (let i = 0; i < count; i++) bucket.put(Buffer.of(i), Buffer.alloc(size, i));
      await transaction.commit();
      await database.compactTo('/copy');
      for (const one of [database, await Database.open({ disk, clock }, '/copy')]) {
        const read = one.beginRead();
        assert.ok(read.highWaterMark <= 1.1 * slotsOfEtcd(count, size, pageSize) + 6, `${size} of ${pageSize} bytes`);
        for (let i = 0; i < count; i++)
          assert.ok(Buffer.alloc(size, i).equals(read.bucket(name)?.get(Buffer.of(i)) ?? name));
      }
    }
  }
});
