import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps, latin1ToBytes, nextBelow, SeededRandom } from '@quorate/base';
import { batchKeys } from './key-batch.ts';
import { KeyHash } from './key-hash.ts';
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
