import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CollectionTiming } from './old-buffers.ts';

const mebibyte = 2 ** 20;

/** Returns functions that report a collection with its time and the MiB of buffers. The heap has 20 MiB. */
function start(limitBytes = Number.POSITIVE_INFINITY) {
  const timing = new CollectionTiming(limitBytes);
  const report =
    (isFull: boolean) =>
    (startMs: number, mebibytes = 50) =>
      timing.after([{ isFull, startMs }], mebibytes * mebibyte, 20 * mebibyte);
  return { full: report(true), minor: report(false) };
}

test('frequent full collections become late, until a long pause', () => {
  const { full } = start();
  const timings = [1000, 2000, 2300, 3300, 6000, 7000].map((ms) => full(ms));
  assert.deepEqual(timings, ['normal', 'normal', 'late', 'late', 'normal', 'normal']);
});

test('a late collection waits neither for more than 128 MiB nor after the load has ended', () => {
  const { full, minor } = start();
  for (const ms of [1000, 1300]) full(ms);
  assert.deepEqual(
    [minor(1500, 170), minor(1600, 180), minor(1700, 100), minor(4000, 100)],
    ['late', 'normal', 'late', 'early'],
  );
});

test('no collection is late under a low memory limit', () => {
  const { full } = start(512 * mebibyte);
  assert.deepEqual([full(1000), full(1300)], ['normal', 'normal']);
});
