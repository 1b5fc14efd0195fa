import assert from 'node:assert/strict';
import { test } from 'node:test';
import { growthFactor } from './young-generation.ts';

const factorOf = (mebibytes: number, largest: number, frequentCollections = 2, semiSpaceBytesMax = Infinity) =>
  growthFactor({ bytes: mebibytes * 2 ** 20, largestBytes: largest * 2 ** 20, frequentCollections, semiSpaceBytesMax });

test('a load restores the former size of the young generation in one step, up to 32 MiB', () => {
  assert.deepEqual([factorOf(2, 16), factorOf(2, 64), factorOf(16, 64), factorOf(32, 64)], [8, 16, 2, 1]);
});

test('the former size is not restored by rare collections, or under a memory limit', () => {
  assert.deepEqual([factorOf(2, 32, 1), factorOf(2, 32, 2, 2 ** 24)], [1, 2]);
});
