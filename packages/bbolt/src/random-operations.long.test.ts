import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type Disk, MemoryDisk, nextBelow, type Random, SeededRandom } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { bboltProgram, scratchDir, skipWithout } from '@quorate/harness';
import { Database } from './database.ts';
import type { DatabaseOptions } from './database-options.ts';
import type { ReadTransaction } from './read-transaction.ts';
import { assertSame, changeBoth, ModelBucket, type Workload } from './testing/model-bucket.ts';
import type { WriteBucket } from './write-bucket.ts';

const clock = new NodeClock();
const rounds = Number(process.env.QUORATE_ROUNDS ?? 1);
const checker = bboltProgram();
const noChecker = skipWithout(checker);
const path = '/db';

const workloads: Record<string, Workload> = {
  small: { keysMax: 300, keyBytesMax: 20, valueBytesMax: 200, deletePercent: 30, sequential: false, depthMax: 2 },
  overflow: { keysMax: 200, keyBytesMax: 300, valueBytesMax: 30000, deletePercent: 40, sequential: false, depthMax: 1 },
  sequential: { keysMax: 5000, keyBytesMax: 10, valueBytesMax: 300, deletePercent: 10, sequential: true, depthMax: 1 },
  shrinking: { keysMax: 3000, keyBytesMax: 40, valueBytesMax: 500, deletePercent: 60, sequential: true, depthMax: 0 },
};

interface Configuration {
  readonly options: DatabaseOptions;
  readonly fillPercent: number;
}

const configurations: Configuration[] = [
  { options: { pageSize: 4096 }, fillPercent: 0.5 },
  { options: { pageSize: 1024, cacheBytesMax: 32 * 1024 }, fillPercent: 0.9 },
  { options: { pageSize: 4096, storeFreelist: true, cacheBytesMax: 64 * 1024 }, fillPercent: 0.9 },
  { options: { pageSize: 16384, cacheBytesMax: 256 * 1024 }, fillPercent: 0.5 },
  { options: { pageSize: 1024, storeFreelist: true }, fillPercent: 0.5 },
];

/** Holds a database, the reference model of its content, and read transactions that stay open during later commits. */
class DatabaseAndModel {
  readonly random: Random;
  readonly disk = new MemoryDisk();
  private readonly configuration: Configuration;
  private readonly workload: Workload;
  private readonly reads: { transaction: ReadTransaction; model: ModelBucket }[] = [];
  private database: Database | undefined;
  model = new ModelBucket();

  constructor(seed: number, configuration: Configuration, workload: Workload) {
    this.random = new SeededRandom(seed);
    this.configuration = configuration;
    this.workload = workload;
  }

  async open(): Promise<Database> {
    this.database ??= await Database.open({ disk: this.disk, clock }, path, this.configuration.options);
    return this.database;
  }

  async step(): Promise<void> {
    const { random } = this;
    const database = await this.open();
    const transaction = database.beginWrite();
    const changed = this.model.clone();
    const operations = nextBelow(random, nextBelow(random, 4) === 0 ? 600 : 60);
    for (let i = 0; i < operations; i++) {
      const name = Buffer.from(`top-${nextBelow(random, 3)}`);
      const inner = changed.items.get(name.toString('latin1'));
      const bucket = transaction.createBucketIfMissing(name);
      bucket.fillPercent = this.configuration.fillPercent;
      const model = inner instanceof ModelBucket ? inner : new ModelBucket();
      changed.items.set(name.toString('latin1'), model);
      this.changeBucket(bucket, model);
    }
    if (nextBelow(random, 10) === 0) {
      assertSame(transaction.root(), changed);
      transaction.rollback();
    } else {
      if (nextBelow(random, 4) === 0) assertSame(transaction.root(), changed);
      await transaction.commit();
      this.model = changed;
    }
    await this.verify(database);
  }

  private changeBucket(bucket: WriteBucket, model: ModelBucket): void {
    changeBoth(this.random, this.workload, bucket, model);
  }

  private async verify(database: Database): Promise<void> {
    const { random, reads } = this;
    if (nextBelow(random, 3) === 0) reads.push({ transaction: database.beginRead(), model: this.model.clone() });
    for (const { transaction, model } of reads) assertSame(transaction.root(), model);
    while (reads.length > nextBelow(random, 4))
      reads.splice(nextBelow(random, reads.length), 1)[0]?.transaction.close();
    const report = await database.check();
    assert.deepEqual([...report.errors, ...report.warnings], []);
    assert.equal(report.pairs, this.model.pairs);
    if (nextBelow(random, 5) === 0) await this.reopen();
  }

  async reopen(): Promise<void> {
    for (const { transaction } of this.reads) transaction.close();
    this.reads.length = 0;
    await this.database?.close();
    this.database = undefined;
    const transaction = (await this.open()).beginRead();
    assertSame(transaction.root(), this.model);
    transaction.close();
  }
}

/** Checks that a compact copy and an image have the same content as the model. */
async function checkCopies(pair: DatabaseAndModel): Promise<void> {
  const { disk } = pair;
  const database = await pair.open();
  await database.compactTo('/compact');
  const image = database.image();
  const file = await disk.open('/image', { write: true, create: true });
  let position = 0;
  for await (const chunk of image.chunks(10000)) {
    await file.write([chunk], position);
    position += chunk.length;
  }
  assert.equal(position, image.sizeBytes);
  image.close();
  await file.close();
  for (const copy of ['/compact', '/image']) {
    const opened = await Database.open({ disk, clock }, copy);
    const report = await opened.check();
    assert.deepEqual([...report.errors, ...report.warnings], []);
    const transaction = opened.beginRead();
    assertSame(transaction.root(), pair.model);
    transaction.close();
    if (copy === '/compact') assert.equal(opened.stats().freePages, 0);
    await opened.close();
    await checkWithGo(disk, copy);
    await disk.remove(copy);
  }
}

async function checkWithGo(disk: Disk, path: string): Promise<void> {
  if (!checker.found) return;
  const directory = scratchDir('bbolt');
  const file = join(directory, 'db');
  writeFileSync(file, await disk.readFile(path));
  assert.match(execFileSync(checker.command, ['check', file], { encoding: 'utf8' }), /OK/);
}

for (const [name, workload] of Object.entries(workloads)) {
  for (const [index, configuration] of configurations.entries()) {
    test(`random operations have the same effect on the database and on a plain map: ${name}, configuration ${index}${noChecker ? ` (${noChecker})` : ''}`, async () => {
      for (let round = 0; round < rounds; round++) {
        const seed = 1000 * round + index;
        const pair = new DatabaseAndModel(seed, configuration, workload);
        try {
          for (let step = 0; step < 25; step++) {
            await pair.step();
            if (step % 8 === 7) await checkWithGo(pair.disk, path);
          }
          await checkCopies(pair);
          await pair.reopen();
        } catch (error) {
          throw new Error(`seed ${seed}: ${error instanceof Error ? error.stack : error}`, { cause: error });
        }
      }
    });
  }
}
