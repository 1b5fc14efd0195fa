import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@quorate/base';
import { runSteps } from './node/run-steps.ts';
import { between } from './random-sources.ts';
import { Scheduler } from './scheduler.ts';
import { SimulatedClock } from './simulated-clock.ts';

test('events run by time, and those with equal times in insertion order', async () => {
  const random = new SeededRandom(1);
  const scheduler = new Scheduler(runSteps);
  const found: [number, number][] = [];
  const expected: [number, number][] = [];
  for (let order = 0; order < 2_000; order++) {
    const atMs = Math.floor(between(random, 0, 300));
    expected.push([atMs, order]);
    scheduler.at(atMs, () => found.push([scheduler.nowMs, order]));
  }
  expected.sort(([a, i], [b, j]) => a - b || i - j);
  await scheduler.run(() => false, 300);
  assert.deepEqual(found, expected);
});

test('all promises that an event settles continue before the next event', async () => {
  const scheduler = new Scheduler(runSteps);
  const seen: string[] = [];
  scheduler.at(5, () => {
    void (async () => {
      for (let i = 0; i < 10; i++) await Promise.resolve();
      seen.push(`first at ${scheduler.nowMs}`);
      await scheduler.delay(2);
      seen.push(`later at ${scheduler.nowMs}`);
    })();
  });
  scheduler.at(6, () => seen.push(`second at ${scheduler.nowMs}`));
  scheduler.at(6.5, () => seen.push('never')).cancel();
  assert.equal(await scheduler.run(() => seen.length === 3, 100), true);
  assert.deepEqual(seen, ['first at 5', 'second at 6', 'later at 7']);
});

test('time stops at the limit when the condition never holds', async () => {
  const scheduler = new Scheduler(runSteps);
  scheduler.at(50, () => {});
  assert.equal(await scheduler.run(() => false, 20), false);
  assert.equal(scheduler.nowMs, 20);
});

test("a node's clock runs at its own rate, and its wall clock follows its offset", async () => {
  const scheduler = new Scheduler(runSteps);
  const skew = { rate: 2, wallOffsetMs: 0 };
  const clock = new SimulatedClock({ scheduler, at: (atMs, callback) => scheduler.at(atMs, callback) }, skew);
  const [start, wall] = [clock.nowMs(), clock.wallMs()];
  let firedMs = 0;
  clock.setTimer(100, () => {
    firedMs = scheduler.nowMs;
  });
  await scheduler.run(() => firedMs > 0, 1_000);
  assert.equal(firedMs, 50);
  assert.equal(clock.nowMs() - start, 100);
  skew.wallOffsetMs = -1_000;
  assert.equal(clock.wallMs() - wall, 100 - 1_000);
});
