import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keepNewest } from './newest.ts';

const mebibyte = 1024 * 1024;
const numbers = (length: number) => Array.from({ length }, (_, index) => index);

for (const [count, bytes, kept] of [
  [1_000, 1, 1_000],
  [1_001, 1, 1_000],
  [1_000, mebibyte, 64],
  [2, 100 * mebibyte, 1],
] as const) {
  test(`of ${count} entries with ${bytes} bytes each, the first ${kept} are kept`, () => {
    assert.deepEqual(
      keepNewest(numbers(count), () => bytes),
      numbers(kept),
    );
  });
}
