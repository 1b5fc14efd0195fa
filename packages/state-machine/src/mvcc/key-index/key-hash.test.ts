import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps, latin1ToBytes, nextBelow, SeededRandom } from '@quorate/base';
import { batchKeys } from './key-batch.ts';
import { hashKey, KeyHash } from './key-hash.ts';
import { KeyRecords } from './key-records.ts';

test('batches of random keys find the same ids as a Map, whatever the hashes and the expected size are', () => {
  for (let round = 0; round < Number(process.env.QUORATE_ROUNDS ?? 6); round++) {
    const seed = Number(process.env.QUORATE_SEED ?? round + 1);
    const message = `repeat with QUORATE_SEED=${seed} QUORATE_ROUNDS=1`;
    const random = new SeededRandom(seed);
    const records = new KeyRecords();
    const table = new KeyHash(records, seed);
    // With an even seed, many different keys have the same hash.
    const hashOf = (key: Uint8Array) => table.hash(key, 0, key.length - (seed % 2 === 0 ? 1 : 0));
    const naive = new Map<string, number>();
    for (let batch = 0; batch < 60; batch++) {
      const space = [50, 1800, 1_000_000][seed % 3] as number;
      const keys = Array.from({ length: 1 + nextBelow(random, batchKeys) }, () => `k${nextBelow(random, space)}`);
      const hashes = Int32Array.from(keys, (key) => hashOf(latin1ToBytes(key)));
      const ids = Int32Array.from(keys, (key, i) =>
        records.allocate(latin1ToBytes(key), 0, key.length, hashes[i] as number),
      );
      const found = new Int32Array(keys.length);
      table.insertBatch(ids, hashes, 0, keys.length, found);
      for (const [i, key] of keys.entries()) {
        if (naive.has(key)) records.release(ids[i] as number);
        else naive.set(key, ids[i] as number);
        assert.equal(found[i], naive.get(key), message);
      }
      if (table.isFull) finishSteps(table.grow(seed % 4 < 2 ? 1_000_000 : 0));
    }
    finishSteps(table.finishBatches());
    assert.equal(table.count, naive.size, message);
    for (const [key, id] of naive) {
      const bytes = latin1ToBytes(key);
      assert.equal(table.find(hashOf(bytes), bytes, 0, bytes.length), id, message);
    }
  }
});

test('the hash depends on the seed and on each byte of the key, but not on the place of the key', () => {
  for (let length = 1; length <= 9; length++) {
    const key = new Uint8Array(length).fill(1);
    const hash = hashKey(7, key, 0, length);
    assert.equal(hashKey(7, Uint8Array.of(9, 9, 9, 9, 9, ...key, 9, 9, 9, 9), 5, 5 + length), hash);
    assert.notEqual(hashKey(8, key, 0, length), hash);
    for (let at = 0; at < length; at++) assert.notEqual(hashKey(7, key.with(at, 2), 0, length), hash);
  }
});

/** Returns a table, and functions for keys whose hash is their number. */
function numberedTable() {
  const records = new KeyRecords();
  const table = new KeyHash(records, 1);
  const keyOf = (i: number) => [Uint8Array.of(i, i >> 8), 0, 2] as const;
  const allocate = (i: number) => records.allocate(...keyOf(i), i);
  return { records, table, allocate, find: (i: number) => table.find(i, ...keyOf(i)) };
}

test('a table that grows by single keys has a bucket for each key, and forgets removed keys', () => {
  const { records, table, allocate, find } = numberedTable();
  const numbers = Array.from({ length: 17_000 }, (_, i) => (i * 7919) % 65_536);
  for (const number of numbers) {
    table.insert(allocate(number), number);
    assert.equal(table.isFull, false);
  }
  for (let id = 1; id < records.idEnd; id += 3) table.remove(id);
  assert.equal(table.count, 11_333);
  for (const [i, number] of numbers.entries()) assert.equal(find(number), i % 3 === 0 ? 0 : i + 1);
});

test('batches fill a table up to its size, which grows fourfold only if many more keys are expected', () => {
  for (const [expectedCount, size] of [
    [2048, 2048],
    [2049, 4096],
  ] as const) {
    const { table, allocate } = numberedTable();
    const fill = () => {
      for (const one = new Int32Array(1); !table.isFull;)
        table.insertBatch(Int32Array.of(allocate(table.count)), Int32Array.of(table.count), 0, 1, one);
      return table.count - 1;
    };
    assert.equal(fill(), 1024);
    finishSteps(table.grow(expectedCount));
    assert.equal(fill(), size);
  }
});

test('a table that has grown too much is halved at the end of the batches, and keeps its keys', () => {
  for (const [count, growths, isHalved] of [
    [100, 0, false],
    [2048, 1, true],
    [2049, 1, false],
    [17_000, 3, true],
  ] as const) {
    const { table, allocate, find } = numberedTable();
    const numbers = Int32Array.from({ length: count }, (_, i) => (i * 7919) % 65_536);
    const [ids, found] = [numbers.map(allocate), new Int32Array(count)];
    for (let from = 0; from < count; from += batchKeys)
      table.insertBatch(ids, numbers, from, Math.min(count, from + batchKeys), found);
    for (let i = 0; i < growths; i++) finishSteps(table.grow(Number.POSITIVE_INFINITY));
    assert.equal([...table.finishBatches()].length > 0, isHalved, `${count} keys`);
    for (const [i, number] of numbers.entries()) assert.equal(find(number), ids[i]);
  }
});
