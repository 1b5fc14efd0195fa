import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BufferPool } from './buffer-pool.ts';

test('a released buffer serves one later request of a similar size', () => {
  const pool = new BufferPool(2 ** 20);
  const first = pool.acquire(100_000);
  pool.release(first);
  const isFirst = [50_000, 200_000, 100_100, 100_100].map((size) => {
    const buffer = pool.acquire(size);
    assert.ok(buffer.length >= size && buffer.length < size * 1.125);
    return buffer === first;
  });
  assert.deepEqual(isFirst, [false, false, true, false]);
});

test('a pool keeps free buffers up to its limit, and drops those of former sizes first', () => {
  const pool = new BufferPool(2 ** 20);
  const reusedOf = (size: number) => {
    const many = Array.from({ length: 40 }, () => pool.acquire(size));
    for (const buffer of many) pool.release(buffer);
    const again = many.map(() => pool.acquire(size));
    for (const buffer of again) pool.release(buffer);
    return again.filter((buffer) => many.includes(buffer)).length;
  };
  assert.deepEqual([2 ** 16, 2 ** 17, 2 ** 21].map(reusedOf), [16, 8, 0]);
});

test('every test overwrites a released buffer, and a loan that has ended', () => {
  const pool = new BufferPool(1000);
  const [owned, lent] = [pool.acquire(10).fill(1), pool.lend(10).fill(1)];
  pool.release(owned);
  pool.lend(500);
  assert.ok(!owned.includes(1) && !lent.includes(1));
});
