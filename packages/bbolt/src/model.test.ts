import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1ToBytes, MemoryDisk, SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { Database } from './database.ts';
import type { DatabaseOptions } from './database-options.ts';
import type { ReadTransaction } from './read-transaction.ts';
import { assertSame, changeBoth, ModelBucket, type Workload } from './testing/model-bucket.ts';

const clock = new ManualClock({ turns: 'automatic' });
const name = latin1ToBytes('b');
const base = { keysMax: 300, keyBytesMax: 200, valueBytesMax: 3000, deletePercent: 8, sequential: false, depthMax: 2 };

async function assertValid(database: Database, model: ModelBucket, hasSpilled = false): Promise<void> {
  const { errors, warnings, pairs, reachablePages } = await database.check();
  assert.deepEqual([errors, warnings, pairs], [[], [], model.pairs]);
  const { pages, freePages, pendingPages, heldPages } = database.stats();
  if (!hasSpilled) assert.equal(pages, 2 + reachablePages + freePages + pendingPages + heldPages);
  const read = database.beginRead();
  assertSame(read.bucket(name) ?? assert.fail(), model);
  read.close();
}

const runs: [DatabaseOptions, Workload][] = [
  [{ storeFreelist: true }, base],
  [
    { checksums: true, cacheBytesMax: 16_384 },
    { ...base, valueBytesMax: 20_000, depthMax: 1 },
  ],
  [
    { checksums: true, storeFreelist: true, cacheBytesMax: 0 },
    { ...base, sequential: true, depthMax: 0 },
  ],
];

for (const [seed, [options, workload]] of runs.entries()) {
  test(`commits, spills, rollbacks and power failures agree with a plain map, seed ${seed}`, async () => {
    const [random, disk] = [new SeededRandom(seed + 1), new MemoryDisk()];
    const open = async () => {
      const opened = await Database.open({ disk, clock }, '/db', { pageSize: 1024, ...options });
      opened.saveChecksums('/db', { ageMs: 0, bytesMax: 50_000 });
      return opened;
    };
    let [database, model] = [await open(), new ModelBucket()];
    let reads: [ReadTransaction, ModelBucket][] = [];
    for (let step = 0; step < 18; step++) {
      const [transaction, changed] = [database.beginWrite(), model.clone()];
      const mix = step < 12 ? workload : { ...workload, deletePercent: 40 };
      for (let i = 0; i < 80; i++) {
        if (step % 3 === 1 && i % 30 === 29) await transaction.spill();
        changeBoth(random, mix, transaction.createBucketIfMissing(name), changed);
      }
      if (step % 6 === 4) {
        assertSame(transaction.bucket(name) ?? assert.fail(), changed);
        await assertValid(database, model, true);
        transaction.rollback();
      } else {
        await transaction.commit();
        model = changed;
      }
      if (step % 3 === 0) reads.push([database.beginRead(), model]);
      if (step % 6 !== 5) continue;
      for (const [read, old] of reads) assertSame(read.bucket(name) ?? assert.fail(), old);
      await assertValid(database, model);
      await database.compactTo(`/copy-${step}`, reads[1]?.[0]);
      disk.crash(random, 'synced');
      await assertValid(await Database.open({ disk, clock }, `/copy-${step}`), reads[1]?.[1] ?? assert.fail());
      [database, reads] = [await open(), []];
      await assertValid(database, model);
    }
  });
}
