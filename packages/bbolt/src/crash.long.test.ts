import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CrashMode, hasCode, MemoryDisk, nextBelow, SeededRandom } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { Database } from './database.ts';
import type { DatabaseOptions } from './database-options.ts';
import { assertSame, changeBoth, ModelBucket, type Workload } from './testing/model-bucket.ts';

const clock = new NodeClock();
const rounds = Number(process.env.QUORATE_ROUNDS ?? 1);
const path = '/db';
const workload: Workload = {
  keysMax: 400,
  keyBytesMax: 20,
  valueBytesMax: 6000,
  deletePercent: 35,
  sequential: false,
  depthMax: 2,
};
const modes: readonly CrashMode[] = ['synced', 'torn', 'process'];

/** Makes the machine stop at the n-th of the following writes and syncs. */
function stopAt(disk: MemoryDisk, countdown: number): void {
  const counted = ['write', 'datasync', 'sync', 'sync-directory'];
  let count = 0;
  disk.onOperation = (operation) => (counted.includes(operation) && ++count === countdown ? 'crash' : undefined);
}

/** Makes a random change in one of three top-level buckets. */
function changeBucket(random: SeededRandom, transaction: ReturnType<Database['beginWrite']>, model: ModelBucket): void {
  const name = `top-${nextBelow(random, 3)}`;
  const inner = model.items.get(name) ?? new ModelBucket();
  model.items.set(name, inner);
  changeBoth(random, workload, transaction.createBucketIfMissing(Buffer.from(name)), inner as ModelBucket);
}

function hasContentOf(database: Database, model: ModelBucket): boolean {
  const transaction = database.beginRead();
  try {
    assertSame(transaction.root(), model);
    return true;
  } catch {
    return false;
  } finally {
    transaction.close();
  }
}

/** Commits until the machine stops, starts it again and checks the content, many times on the same disk. */
async function crashRepeatedly(seed: number, options: DatabaseOptions, mode: CrashMode): Promise<number> {
  const random = new SeededRandom(seed);
  const disk = new MemoryDisk();
  let model = new ModelBucket();
  let next = model;
  let crashes = 0;
  for (let run = 0; run < 40; run++) {
    stopAt(disk, 1 + nextBelow(random, run === 0 ? 6 : 30));
    try {
      const database = await Database.open({ disk, clock }, path, options);
      for (let commits = 0; commits < 12; commits++) {
        const transaction = database.beginWrite();
        next = model.clone();
        for (let i = nextBelow(random, 120); i >= 0; i--) {
          changeBucket(random, transaction, next);
          if (nextBelow(random, 60) === 0) await transaction.spill();
        }
        await transaction.commit();
        model = next;
      }
      await database.close();
    } catch (error) {
      const stopped = hasCode(error, 'io/stopped') || hasCode((error as Error).cause, 'io/stopped');
      if (!stopped) throw error;
      crashes += 1;
    }
    disk.onOperation = undefined;
    disk.stop();
    disk.crash(random, mode);
    const database = await Database.open({ disk, clock }, path, options);
    if (!hasContentOf(database, model)) {
      assert.ok(hasContentOf(database, next), `run ${run}: neither the old nor the new content`);
      model = next;
    }
    const report = await database.check();
    assert.deepEqual([...report.errors, ...report.warnings], []);
    await database.close();
  }
  return crashes;
}

for (const mode of modes) {
  for (const storeFreelist of [false, true]) {
    test(`after a crash the database has the old or the new content: ${mode}, ${storeFreelist ? 'stored' : 'no'} list of free pages`, async () => {
      for (let round = 0; round < rounds; round++) {
        const seed = round * 10 + 1;
        try {
          const crashes = await crashRepeatedly(seed, { pageSize: 1024, cacheBytesMax: 65536, storeFreelist }, mode);
          assert.ok(crashes > 10, `only ${crashes} crashes`);
        } catch (error) {
          throw new Error(`seed ${seed}: ${error instanceof Error ? error.stack : error}`, { cause: error });
        }
      }
    });
  }
}

for (const mode of modes) {
  test(`a crash at each write and each sync of one commit leaves the old or the new content: ${mode}`, async () => {
    let stopped = 0;
    for (let n = 1; ; n++) {
      const random = new SeededRandom(n);
      const disk = new MemoryDisk();
      const model = new ModelBucket();
      const database = await Database.open({ disk, clock }, path, { pageSize: 1024 });
      const first = database.beginWrite();
      for (let i = 0; i < 60; i++) changeBucket(random, first, model);
      await first.commit();
      const before = model.clone();
      const second = database.beginWrite();
      for (let i = 0; i < 60; i++) changeBucket(random, second, model);
      stopAt(disk, n);
      const [commit] = await Promise.allSettled([second.commit()]);
      const isWhole = commit.status === 'fulfilled';
      disk.onOperation = undefined;
      disk.stop();
      disk.crash(random, mode);
      const again = await Database.open({ disk, clock }, path, { pageSize: 1024 });
      const isValid = hasContentOf(again, model) || (!isWhole && hasContentOf(again, before));
      assert.ok(isValid, `operation ${n}: neither the old nor the new content`);
      const report = await again.check();
      assert.deepEqual([...report.errors, ...report.warnings], [], `operation ${n}`);
      await again.close();
      if (isWhole) break;
      stopped++;
    }
    // The machine has crashed at every operation of the commit, which are at least: pages, sync, meta page, sync.
    assert.ok(stopped >= 4, `only ${stopped} operations`);
  });
}

test('a power cut between the syncs of a large commit leaves all old or all new values', async () => {
  const [name, keys] = [Buffer.from('b'), [...'abcde'].map((key) => Buffer.from(key))];
  const [oldValue, newValue] = [Buffer.from('old'), Buffer.alloc(2 ** 21, 'new')];
  const putAll = (database: Database, value: Buffer) => {
    const transaction = database.beginWrite();
    for (const key of keys) transaction.createBucketIfMissing(name).put(key, value);
    return transaction.commit();
  };
  let n = 0;
  for (let isWhole = false; !isWhole;) {
    const disk = new MemoryDisk();
    const database = await Database.open({ disk, clock }, path);
    await putAll(database, oldValue);
    stopAt(disk, ++n);
    isWhole = (await Promise.allSettled([putAll(database, newValue)]))[0].status === 'fulfilled';
    disk.onOperation = undefined;
    disk.stop();
    disk.crash(new SeededRandom(n), 'torn');
    const again = await Database.open({ disk, clock }, path);
    const read = again.beginRead();
    const has = (value: Buffer) => keys.every((key) => value.equals(read.bucket(name)?.get(key) ?? Buffer.alloc(0)));
    assert.ok(has(newValue) || (!isWhole && has(oldValue)), `operation ${n}`);
    read.close();
    await again.close();
  }
  assert.ok(n > 7, `only ${n} operations`);
});

test('spilled changes are invisible to readers, and a rollback frees their pages', async () => {
  const random = new SeededRandom(5);
  const database = await Database.open({ disk: new MemoryDisk(), clock }, path, { pageSize: 1024 });
  let model = new ModelBucket();
  for (let round = 0; round < 30; round++) {
    const transaction = database.beginWrite();
    const next = model.clone();
    for (let part = 0; part < 3; part++) {
      for (let i = 0; i < 30; i++) changeBucket(random, transaction, next);
      await transaction.spill();
      assertSame(transaction.root(), next);
      assert.ok(hasContentOf(database, model), `round ${round}`);
    }
    const open = await database.check();
    if (round % 3 === 2) transaction.rollback();
    else {
      await transaction.commit();
      model = next;
    }
    assert.ok(hasContentOf(database, model), `round ${round}`);
    const ended = await database.check();
    assert.deepEqual([...open.errors, ...open.warnings, ...ended.errors, ...ended.warnings], []);
  }
  await database.close();
});

for (const operation of ['write', 'datasync'] as const) {
  test(`after a failed ${operation} the database rejects writes, and still reads the last commit`, async () => {
    const disk = new MemoryDisk();
    const database = await Database.open({ disk, clock }, path);
    const first = database.beginWrite();
    first.createBucket(Buffer.from('b')).put(Buffer.from('k'), Buffer.from('old'));
    await first.commit();
    disk.onOperation = (kind) => (kind === operation ? 'fail' : undefined);
    const second = database.beginWrite();
    second.bucket(Buffer.from('b'))?.put(Buffer.from('k'), Buffer.from('new'));
    const isFailed = (error: unknown) => hasCode(error, 'bbolt/failed');
    await assert.rejects(second.commit(), isFailed);
    disk.onOperation = undefined;
    assert.throws(() => database.beginWrite(), isFailed);
    const read = database.beginRead();
    assert.equal(Buffer.from(read.bucket(Buffer.from('b'))?.get(Buffer.from('k')) ?? []).toString(), 'old');
    read.close();
    await database.close();
  });
}
