import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deliveryOf, shortfalls } from './delivery.ts';

const written = [2, 3, 4];
const complete = deliveryOf(written, written);

test('a delivery falls short if it loses, repeats, reorders or invents an event', () => {
  const problemsOf = (...received: number[]): string[] => shortfalls(deliveryOf(written, received), complete);
  assert.deepEqual(problemsOf(2, 3, 4), []);
  assert.deepEqual(problemsOf(2, 4), ['1 events are lost, and 0 with the reference']);
  assert.deepEqual(problemsOf(2, 3, 2, 3, 4), ['2 events are duplicated, and 0 with the reference']);
  assert.deepEqual(problemsOf(3, 2, 4), ['1 events are misplaced, and 0 with the reference']);
  assert.deepEqual(problemsOf(1, 2, 3, 4), ['1 events are misplaced, and 0 with the reference']);
});

test('a delivery may have the faults of the reference, unless the watch does not continue', () => {
  const [lossy, ended] = [deliveryOf(written, [2, 4]), deliveryOf(written, [2, 3], 'timeout')];
  assert.deepEqual(shortfalls(lossy, lossy), []);
  assert.deepEqual(shortfalls(ended, lossy), ['the watch does not continue: timeout']);
  assert.deepEqual(shortfalls(ended, ended), ['the watch does not continue with the reference: timeout']);
});
