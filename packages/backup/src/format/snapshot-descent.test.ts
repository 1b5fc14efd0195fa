import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Descent } from '@quorate/api';
import { latin1ToBytes, MemoryDisk } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { Database } from '@quorate/bbolt';
import { BucketId, descentKey, encodeDescent, encodeRevisionKey } from '@quorate/storage';
import { bucketOf } from '../restore/write-database.ts';
import { SnapshotDescent } from './snapshot-descent.ts';

const descentOf = (count: number): Descent =>
  Array.from({ length: count }, (_, i) => ({
    clusterId: 'cdf818194e3a8c32',
    fromRevision: 2 * i,
    revision: 2 * i + 1,
  }));

/** Returns a database with some restores, in which a client has stored the text of a longer descent. */
async function databaseWith(count: number): Promise<Uint8Array> {
  const disk = new MemoryDisk();
  const database = await Database.open({ disk, clock: new ManualClock() }, '/db');
  for (const restores of [count >> 1, count]) {
    const transaction = database.beginWrite();
    const meta = bucketOf(transaction, BucketId.meta);
    for (const name of ['confState', 'consistent_index', 'scheduledCompactRev', 'storageVersion', 'term'])
      meta.put(latin1ToBytes(name), new Uint8Array(17));
    if (restores > 0) meta.put(descentKey, encodeDescent(descentOf(restores)));
    const value = Uint8Array.of(...descentKey, ...encodeDescent(descentOf(count + 1)));
    bucketOf(transaction, BucketId.key).put(encodeRevisionKey(restores, 0, false), value);
    await transaction.commit();
  }
  await database.close();
  return disk.readFile('/db');
}

const counts = { 'no restore': 0, 'an inline bucket': 2, 'a page of its own': 20, 'overflow pages': 200 };
for (const [name, count] of Object.entries(counts))
  test(`the job reads the descent from a passing snapshot with ${name}`, async () => {
    const bytes = await databaseWith(count);
    for (const chunkBytes of [100, 4096, 32_768]) {
      const search = new SnapshotDescent();
      for (let at = 0; at < bytes.length; at += chunkBytes) search.add(bytes.subarray(at, at + chunkBytes));
      assert.deepEqual(search.descent, descentOf(count));
    }
  });
