import assert from 'node:assert/strict';
import { pbkdf2 } from 'node:crypto';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { timeThreadPool } from './time-io.ts';

/** Blocks the event loop without using a processor. */
const block = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

/** Measures some work in the thread pool. With `turnMs`, each turn of the event loop takes that time. */
async function measure(iterations: number, turnMs?: number) {
  const turnsMs: number[] = [];
  let immediate: NodeJS.Immediate | undefined;
  const turn = () => {
    block(turnMs ?? 0);
    turnsMs.push(performance.now());
    immediate = setImmediate(turn);
  };
  // The measurement starts between these two times. A busy machine can pause the process there.
  const beforeMs = performance.now();
  const measured = timeThreadPool(promisify(pbkdf2)('', '', iterations, 32, 'sha256'));
  const afterMs = performance.now();
  if (turnMs !== undefined) turn();
  const tookMs = await measured;
  const endMs = performance.now();
  clearImmediate(immediate);
  return {
    tookMs,
    longestMs: endMs - beforeMs,
    shortestMs: endMs - afterMs,
    turnEndsMs: turnsMs.map((ms) => ms - afterMs),
  };
}

/** A busy machine can pause the process during a measurement, but a wrong measurement is wrong each time. */
async function holdsOnce(check: () => Promise<void>, attempts = 20): Promise<void> {
  await check().catch((error: unknown) => (attempts > 1 ? holdsOnce(check, attempts - 1) : Promise.reject(error)));
}

test('the time in which a result waits for a blocked event loop does not count', async () => {
  const { tookMs, longestMs } = await measure(1, 100);
  assert.ok(longestMs - tookMs >= 99, `${tookMs} of ${longestMs} ms`);
});

test('a block between the wait of the event loop and the result does not count', async () => {
  const startMs = performance.now();
  const tookMs = await timeThreadPool(promisify(pbkdf2)('', '', 20_000, 32, 'sha256').then(() => block(100)));
  assert.ok(performance.now() - startMs - tookMs >= 95, `${tookMs} ms`);
});

test('a slow operation shows although the event loop is never idle', () =>
  holdsOnce(async () => {
    const { tookMs, turnEndsMs } = await measure(200_000, 1);
    assert.ok(turnEndsMs.length > 5 && tookMs >= (turnEndsMs.at(-4) as number), `${tookMs} ms in ${turnEndsMs}`);
  }));

test('an idle event loop measures the whole operation', () =>
  holdsOnce(async () => {
    const { tookMs, shortestMs } = await measure(200_000);
    assert.ok(tookMs > shortestMs / 2, `${tookMs} of ${shortestMs} ms`);
  }));

test('a failed operation rejects', () => assert.rejects(timeThreadPool(Promise.reject(new RangeError())), RangeError));
