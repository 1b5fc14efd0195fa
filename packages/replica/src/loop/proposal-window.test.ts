import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProposalWindow } from './proposal-window.ts';

/** The least size is 8,000 bytes, so a group has 1,000 bytes. The first measurement has begun at the time 0. */
function setUp(wideBytesMax = 0) {
  const window = new ProposalWindow(8_000, () => wideBytesMax);
  let sequence = 0;
  const add = (count: number, bytes: number, nowMs: number) => {
    for (let i = 0; i < count; i++) window.add(++sequence, bytes, nowMs);
  };
  const sizeAfter = (count: number, bytes: number, fromMs: number, untilMs: number) => {
    add(count, bytes, fromMs);
    window.applied(sequence, untilMs);
    return window.sizeBytes;
  };
  sizeAfter(1, 1, 0, 0);
  return { window, add, sizeAfter };
}

test('the window is twice the rate times the shortest latency, and holds three of the largest proposals', () => {
  const { sizeAfter } = setUp();
  assert.equal(sizeAfter(1, 1_000, 0, 10), 8_000);
  assert.equal(sizeAfter(20, 500, 10, 20), 2 * 10_000 + 2_000);
  assert.equal(sizeAfter(10, 1_000, 20, 40), 2 * 5_000 + 2_000, 'a queue does not enlarge the window');
  assert.equal(sizeAfter(1, 9_000, 40, 50), 27_000);
  assert.equal(sizeAfter(1, 1_000, 50, 60), 27_000);
});

test('the latency is measured again every ten seconds, with a quarter of the least size', () => {
  const { sizeAfter } = setUp();
  assert.equal(sizeAfter(1, 9_000, 9_998, 9_999), 27_000);
  assert.equal(sizeAfter(1, 9_000, 9_999, 10_000), 2_000);
  assert.equal(sizeAfter(10, 1_000, 10_000, 10_100), 22_000);
});

test('a wide window holds 100 ms within its limit, but not for a minute after a call has waited behind it', () => {
  const { window, add, sizeAfter } = setUp(150_000);
  window.narrow();
  assert.deepEqual([sizeAfter(1, 1_000, 0, 1), sizeAfter(2, 1_000, 1, 2)], [100_000, 150_000]);
  add(1, 1_000, 5);
  window.narrow();
  assert.equal(window.sizeBytes, 8_000);
  sizeAfter(1, 1, 60_000, 60_000);
  assert.deepEqual([sizeAfter(1, 1_000, 60_003, 60_004), sizeAfter(1, 1_000, 60_004, 60_005)], [8_000, 100_000]);
});

test('results open the window group by group, and lost proposals stop counting', () => {
  const { window, add } = setUp();
  window.applied(1, 1);
  add(1, 1_000, 1);
  window.applied(2, 2);
  add(2, 1, 2);
  add(1, 7_997, 3);
  assert.equal(window.isFull, false);
  window.add(6, 0, 4, 2);
  window.applied(3, 4);
  window.forgetUntil(1);
  assert.equal(window.isFull, true);
  window.forgetUntil(2);
  assert.equal(window.isFull, false);
});

test('a proposal that only seemed lost still enlarges the window', () => {
  const { window, add } = setUp();
  add(1, 9_000, 1);
  window.forgetUntil(1);
  window.applied(1, 2_000);
  assert.equal(window.sizeBytes, 2_000);
  window.applied(2, 2_000);
  assert.equal(window.sizeBytes, 27_000);
});
