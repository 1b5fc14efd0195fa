import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noMetrics } from '@quorate/base';
import { GrowthAllowance } from './growth-allowance.ts';
import { WriteLimit } from './write-limit.ts';

/** Returns a function that sends a request with some puts, and tells whether the request was within the rate. */
function rateLimit(rate: number, mode: 'warn' | 'enforce' = 'enforce') {
  const max = { bytes: Infinity, keys: Infinity, 'writes-per-second': rate };
  const limit = new WriteLimit(noMetrics, { name: 'rate', scope: { user: 'u' }, mode, max });
  return (nowMs: number, puts = 1) => {
    const demand = { puts, keys: 0, bytes: 0, growing: [] };
    const isWithin = limit.check(demand, nowMs) === undefined;
    if (isWithin || mode === 'warn') limit.accept(demand);
    return isWithin;
  };
}

test('a rate allows the puts of one second at once and then a steady flow, in both modes', () => {
  for (const mode of ['warn', 'enforce'] as const) {
    const send = rateLimit(10, mode);
    const within = (times: number[]) => times.filter((nowMs) => send(nowMs)).length;
    assert.equal(within(new Array(30).fill(60_000)), 10);
    assert.equal(within(Array.from({ length: 200 }, (_, i) => 60_025 + 25 * i)), 50);
  }
});

test('a transaction with more puts than the rate passes after a pause, and later writes pay for it', () => {
  const send = rateLimit(10);
  assert.deepEqual([send(0), send(0, 30), send(100, 30), send(2_100), send(2_200)], [true, false, true, false, true]);
});

test('a rate of 0 allows no put', () => {
  assert.equal(rateLimit(0)(60_000), false);
});

test('a full table of allowances accepts another key as soon as one of its keys is deleted', () => {
  const allowance = new GrowthAllowance(2);
  const grows = (id: number) => allowance.admit([{ id, keys: 0, bytes: 1, previousBytes: 100 }]);
  assert.deepEqual([1, 2, 3, 1].map(grows), [true, true, false, true]);
  allowance.keyDeleted(1);
  assert.equal(grows(3), true);
});
