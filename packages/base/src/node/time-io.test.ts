import assert from 'node:assert/strict';
import { pbkdf2 } from 'node:crypto';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Deferred } from '../deferred.ts';
import { timeThreadPool } from './time-io.ts';

/** Blocks the event loop without using a processor. */
const block = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

test('the time in which a result waits for a blocked event loop does not count', async () => {
  const startMs = performance.now();
  const measured = timeThreadPool(promisify(pbkdf2)('', '', 1, 32, 'sha256'));
  block(100);
  const tookMs = await measured;
  assert.ok(performance.now() - startMs - tookMs >= 99, `${tookMs} ms`);
});

test('a block between the wait of the event loop and the result does not count', async () => {
  const startMs = performance.now();
  const tookMs = await timeThreadPool(promisify(pbkdf2)('', '', 20_000, 32, 'sha256').then(() => block(100)));
  assert.ok(performance.now() - startMs - tookMs >= 95, `${tookMs} ms`);
});

test('a slow operation shows although the event loop is never idle', async () => {
  const operation = new Deferred();
  const measured = timeThreadPool(operation.promise);
  for (let turn = 0; turn < 20; turn++) {
    await nextTurn();
    block(1);
  }
  operation.resolve();
  const tookMs = await measured;
  assert.ok(tookMs >= 17, `${tookMs} ms`);
});

test('the time in which the event loop waits for the operation counts', async () => {
  const measured = timeThreadPool(promisify(pbkdf2)('', '', 200_000, 32, 'sha256'));
  const idleMs = performance.nodeTiming.idleTime;
  const tookMs = await measured;
  const waitedMs = performance.nodeTiming.idleTime - idleMs;
  assert.ok(tookMs >= waitedMs - 1, `${tookMs} of ${waitedMs} ms`);
});

test('a failed operation rejects', () => assert.rejects(timeThreadPool(Promise.reject(new RangeError())), RangeError));
