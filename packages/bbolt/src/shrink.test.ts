import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasCode, MemoryDisk, nextBelow, SeededRandom } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { Database } from './database.ts';
import type { DatabaseOptions } from './database-options.ts';
import { isWorthShrinking } from './shrink.ts';

const clock = new NodeClock();
const name = Buffer.from('b');
const slackBytes = 64 * 1024;
const keyOf = (i: number) => Buffer.from(String(i).padStart(8, '0'));
const valueFor = (i: number, bytes: number) => new Uint8Array(bytes).fill(i);

interface Layout {
  readonly count: number;
  readonly bytes: (i: number) => number;
  readonly isKept: (i: number) => boolean;
}

/** A database and the length of the value that each key must have. */
class Sample {
  readonly disk = new MemoryDisk();
  readonly lengths = new Map<number, number>();
  private options: DatabaseOptions = {};
  database!: Database;

  async fill({ count, bytes, isKept }: Layout, options: DatabaseOptions = {}): Promise<this> {
    this.options = { pageSize: 1024, ...options };
    await this.open();
    const all = Array.from({ length: count }, (_, i) => i);
    await this.change(all, bytes);
    await this.change(all.filter((i) => !isKept(i)));
    return this;
  }

  async open(): Promise<void> {
    this.database = await Database.open({ disk: this.disk, clock }, '/db', this.options);
  }

  /** Puts the keys, or deletes them without `bytes`. */
  async change(keys: readonly number[], bytes?: (i: number) => number): Promise<void> {
    const transaction = this.database.beginWrite();
    const bucket = transaction.createBucketIfMissing(name);
    bucket.fillPercent = 0.9;
    for (const i of keys) {
      if (bytes === undefined) {
        bucket.delete(keyOf(i));
        this.lengths.delete(i);
      } else {
        bucket.put(keyOf(i), valueFor(i, bytes(i)));
        this.lengths.set(i, bytes(i));
      }
    }
    await transaction.commit();
  }

  async shrink(between?: () => Promise<void>): Promise<void> {
    for await (const _ of this.database.shrink(slackBytes)) await between?.();
  }

  async fileBytes(): Promise<number> {
    return (await this.disk.readFile('/db')).length;
  }

  async assertWhole(database = this.database, lengths = this.lengths): Promise<void> {
    const report = await database.check();
    assert.deepEqual([...report.errors, ...report.warnings], []);
    assert.equal(report.pairs, lengths.size);
    const read = database.beginRead();
    const bucket = read.bucket(name);
    for (const [i, bytes] of lengths) assert.ok(Buffer.from(bucket?.get(keyOf(i)) ?? []).equals(valueFor(i, bytes)));
    read.close();
  }
}

const newestKept: Layout = { count: 400, bytes: (i) => 300 + (i % 7) * 700, isKept: (i) => i >= 320 };
const layouts: Record<string, Layout> = {
  'only the newest keys are left': newestKept,
  'nothing is left': { ...newestKept, isKept: () => false },
  'every leaf is a third full': { count: 4500, bytes: () => 70, isKept: (i) => i % 3 === 0 },
  'every free run is shorter than every value': {
    count: 200,
    bytes: (i) => (i % 2 === 0 ? 11_000 : 10_000),
    isKept: (i) => i % 2 === 0,
  },
  'short values lie scattered before long ones': {
    count: 240,
    bytes: (i) => (i >= 200 ? 20_000 : i % 2 === 0 ? 800 : 15_000),
    isKept: (i) => i >= 200 || i % 2 === 0,
  },
};

for (const [index, [title, layout]] of Object.entries(layouts).entries()) {
  test(`a pass shrinks the file to the size of a compact copy, nearly, when ${title}`, async () => {
    const sample = await new Sample().fill(layout, { storeFreelist: index % 2 === 1 });
    const { database, disk } = sample;
    await database.compactTo('/copy');
    const compactBytes = (await disk.readFile('/copy')).length;
    const bytesBefore = database.sizeBytes;
    assert.ok(isWorthShrinking(bytesBefore, compactBytes, slackBytes));
    await sample.shrink(async () => assert.ok(database.sizeBytes <= bytesBefore + slackBytes));
    assert.ok(database.sizeBytes <= 1.3 * compactBytes + slackBytes, `${database.sizeBytes} for ${compactBytes}`);
    assert.equal(await sample.fileBytes(), database.sizeBytes);
    await sample.assertWhole();
    await database.close();
    await sample.open();
    await sample.assertWhole();
  });
}

test('a pass writes nothing and reads little when nothing can be gained', async () => {
  const sample = await new Sample().fill({ count: 1000, bytes: () => 550, isKept: () => true });
  const { disk } = sample;
  const [writes, reads] = [disk.operations('write'), disk.operations('read')];
  await sample.shrink();
  assert.equal(disk.operations('write'), writes);
  assert.ok(disk.operations('read') - reads < 100);
});

test('a pass ends, and keeps its promise, while commits append and delete between its steps', async () => {
  const sample = await new Sample().fill({ ...newestKept, count: 1500, isKept: (i) => i > 1000 && i % 3 > 0 });
  const random = new SeededRandom(1);
  let next = 1500;
  await sample.shrink(async () => {
    assert.ok(next < 5000, 'the pass does not end');
    await sample.change([next++, next++, next++, next++, next++, next++, next++, next++], newestKept.bytes);
    await sample.change([nextBelow(random, next), nextBelow(random, next)]);
  });
  const { sizeBytes, inUseBytes } = sample.database.stats();
  assert.ok(!isWorthShrinking(sizeBytes, inUseBytes, slackBytes), `${sizeBytes} for ${inUseBytes}`);
  await sample.assertWhole();
});

for (const isEndFree of [true, false]) {
  test(`an image stays valid during a pass that ${isEndFree ? 'cuts the file' : 'it blocks'}`, async () => {
    const sample = await new Sample().fill(isEndFree ? { ...newestKept, isKept: (i) => i < 80 } : newestKept);
    // This commit moves the branches away from the end of the file.
    await sample.change([...Array(80).keys()], () => 300);
    const image = sample.database.image();
    const lengths = new Map(sample.lengths);
    await sample.shrink();
    assert.equal((await sample.fileBytes()) < image.sizeBytes / 2, isEndFree);
    await sample.change([1, 2, 3], () => 5000);
    const chunks: Uint8Array[] = [];
    for await (const chunk of image.chunks()) chunks.push(chunk);
    image.close();
    await (await sample.disk.open('/image', { write: true, create: true })).write(chunks, 0);
    await sample.assertWhole(await Database.open({ disk: sample.disk, clock }, '/image'), lengths);
    await sample.shrink();
    assert.ok((await sample.fileBytes()) < image.sizeBytes / 2);
  });
}

for (const mode of ['synced', 'torn', 'process'] as const) {
  test(`a crash at each write, sync and truncation of a pass keeps the content: ${mode}`, async () => {
    const layout: Layout = { count: 330, bytes: (i) => (i < 30 ? 4000 : 70), isKept: (i) => i > 24 && i % 3 === 0 };
    const crashedAt = new Set<string>();
    for (let n = 1; ; n++) {
      const sample = await new Sample().fill(layout, { storeFreelist: mode === 'torn' });
      const { disk } = sample;
      let remaining = n;
      disk.onOperation = (operation) => {
        if (operation === 'read' || --remaining !== 0) return undefined;
        crashedAt.add(operation);
        return 'crash';
      };
      try {
        for await (const _ of sample.database.shrink(8192));
      } catch (error) {
        assert.ok(hasCode(error, 'bbolt/failed'), `operation ${n}: ${error}`);
      }
      disk.onOperation = undefined;
      disk.stop();
      disk.crash(new SeededRandom(n), mode);
      await sample.open();
      await sample.assertWhole();
      if (remaining > 0) break;
    }
    assert.deepEqual([...crashedAt].sort(), ['datasync', 'truncate', 'write']);
  });
}
