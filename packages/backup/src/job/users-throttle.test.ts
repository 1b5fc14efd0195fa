import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UsersThrottle } from './users-throttle.ts';

/** Returns the starts of snapshots in seconds, for users that change all the time. */
function startsOf(throttle: UsersThrottle, firstMs: number, durationMs: number, count: number): number[] {
  let endMs = firstMs;
  return Array.from({ length: count }, () => {
    const startMs = Math.max(endMs, throttle.nextMs);
    throttle.add(startMs, durationMs);
    endMs = startMs + durationMs;
    return (startMs - firstMs) / 1000;
  });
}

test('three slow snapshots follow each other, further ones take a tenth of the time, and a quiet time ends that', () => {
  const throttle = new UsersThrottle(5_000);
  assert.deepEqual(startsOf(throttle, 0, 11_000, 6), [0, 11, 22, 110, 220, 330]);
  assert.deepEqual(startsOf(throttle, 3_600_000, 11_000, 4), [0, 11, 22, 110]);
});

test('quick snapshots keep the spacing', () => {
  assert.deepEqual(startsOf(new UsersThrottle(5_000), 0, 10, 3), [0, 5, 10]);
});
