import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, nextBelow, SeededRandom } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { copyChanges } from './copy-changes.ts';
import { Database } from './database.ts';
import { Slice } from './slice.ts';
import { assertSame, changeBoth, ModelBucket } from './testing/model-bucket.ts';

const clock = new NodeClock();
const rounds = Number(process.env.QUORATE_ROUNDS ?? 1);
const name = Buffer.from('b');

async function openPair(cacheBytesMax = 65536): Promise<[Database, Database]> {
  const deps = { disk: new MemoryDisk(), clock };
  const open = (path: string) => Database.open(deps, path, { pageSize: 1024, cacheBytesMax });
  return [await open('/source'), await open('/target')];
}

/** Runs `change` on the source, and copies its commits to the target. */
async function follow(source: Database, target: Database, change: () => Promise<void>): Promise<void> {
  const from = source.beginRead();
  await change();
  const to = source.beginRead();
  await copyChanges(from, to, target, new Slice(clock));
  from.close();
  to.close();
}

for (let seed = 0; seed < 3 * rounds; seed++) {
  test(`a copy of the changes gives the target the content of the source, seed ${seed}`, async () => {
    const random = new SeededRandom(seed);
    const [source, target] = await openPair();
    const model = new ModelBucket();
    const shape = { keysMax: 600, keyBytesMax: 60, valueBytesMax: 1500, sequential: false, depthMax: seed % 3 };
    for (let round = 0; round < 16; round++) {
      const workload = { ...shape, deletePercent: round % 8 < 5 ? 15 : 85 };
      await follow(source, target, async () => {
        for (let commits = nextBelow(random, 4); commits > 0; commits--) {
          const transaction = source.beginWrite();
          const bucket = transaction.createBucketIfMissing(name);
          for (let i = nextBelow(random, 2 ** nextBelow(random, 10)); i >= 0; i--) {
            changeBoth(random, workload, bucket, model);
          }
          await transaction.commit();
        }
      });
      const read = target.beginRead();
      assertSame(read.bucket(name) ?? read.root(), model);
      read.close();
    }
    assert.deepEqual((await target.check()).errors, []);
  });
}

test('a copy of the changes commits in parts, and reads only the changed pages', async () => {
  const [source, target] = await openPair(0);
  const put = (count: number, byte: number) => async () => {
    const transaction = source.beginWrite();
    const bucket = transaction.createBucketIfMissing(name);
    for (let i = 0; i < count; i++) bucket.put(Buffer.from(`key ${i}`), new Uint8Array(9000).fill(byte));
    await transaction.commit();
  };
  await follow(source, target, put(1000, 1));
  assert.equal(target.stats().txid, 1 + 3);
  const before = source.stats().cacheMisses;
  await follow(source, target, put(1, 2));
  assert.ok(source.stats().cacheMisses - before < 20);
  assert.equal(target.beginRead().bucket(name)?.get(Buffer.from('key 0'))?.[0], 2);
});
