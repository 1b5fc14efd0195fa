import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1FromBytes, latin1ToBytes, MemoryDisk, nextBelow, SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { Database } from './database.ts';

const clock = new ManualClock({ turns: 'automatic' });
const name = latin1ToBytes('b');

test('a cursor keeps its element, and continues from its key, while the bucket changes', async () => {
  const random = new SeededRandom(1);
  const database = await Database.open({ disk: new MemoryDisk(), clock }, '/db', { pageSize: 1024 });
  const keyOf = (i: number) =>
    String(i)
      .padStart(3, '0')
      .padEnd(100 + (i % 2), '.');
  const keys = new Set<string>();
  for (let round = 0; round < 8; round++) {
    const transaction = database.beginWrite();
    const bucket = transaction.createBucketIfMissing(name);
    const put = (key: string) => {
      bucket.put(latin1ToBytes(key), latin1ToBytes(key.slice(0, 3)));
      keys.add(key);
    };
    for (let i = 0; round === 0 && i < 100; i++) put(keyOf(i));
    const cursor = bucket.cursor();
    let current: string | undefined;
    for (let step = 0; step < 100; step++) {
      const [dice, other, at] = [nextBelow(random, 12), keyOf(nextBelow(random, 105)), current];
      if (dice === 0) put(other);
      if (dice === 1) assert.equal(bucket.delete(latin1ToBytes(other)), keys.delete(other));
      if (dice === 2 && at !== undefined) assert.equal(bucket.delete(latin1ToBytes(at)), keys.delete(at));
      if (dice === 3 && at !== undefined) put(at.slice(0, 3));
      if (at !== undefined) {
        const span = cursor.keySource.subarray(cursor.keyStart, cursor.keyStart + cursor.keyLength);
        const texts = [cursor.key, span, cursor.value ?? name].map((bytes) => latin1FromBytes(bytes));
        assert.deepEqual([...texts, cursor.isBucket], [at, at, at.slice(0, 3), false], `step ${round}.${step}`);
      }
      const sorted = [...keys].sort();
      const moves: (() => [boolean, string | undefined])[] = [
        () => [cursor.first(), sorted[0]],
        () => [cursor.last(), sorted.at(-1)],
        () => [cursor.seek(latin1ToBytes(other)), sorted.find((key) => key >= other)],
        () => [cursor.next(), sorted.find((key) => at !== undefined && key > at)],
        () => [cursor.prev(), sorted.findLast((key) => at !== undefined && key < at)],
      ];
      const [found, expected] =
        moves[nextBelow(random, 3) === 0 ? nextBelow(random, 3) : 3 + nextBelow(random, 2)]?.() ?? [];
      current = found ? latin1FromBytes(cursor.key) : undefined;
      assert.deepEqual([current, cursor.isValid], [expected, expected !== undefined], `step ${round}.${step}`);
      if (!found) assert.throws(() => cursor.key, RangeError);
    }
    await transaction.commit();
  }
});

test('a loop that deletes each key at its cursor empties the bucket', async () => {
  const database = await Database.open({ disk: new MemoryDisk(), clock }, '/db');
  const bucket = database.beginWrite().createBucket(name);
  for (const key of 'abcde') bucket.put(latin1ToBytes(key), name);
  bucket.forEach((key) => void bucket.delete(key));
  assert.equal(bucket.cursor().first(), false);
});
