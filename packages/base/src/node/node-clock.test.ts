import assert from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import { type TestContext, test } from 'node:test';
import nodeTimers from 'node:timers';
import { NodeClock } from './node-clock.ts';

const dayMs = 86_400_000;

/** Replaces Node's timers. They run only on `runNext()`, and reject a delay that Node.js would shorten to 1 ms. */
function replaceTimers(t: TestContext): { readonly passedMs: () => number; readonly runNext: () => boolean } {
  let next: (() => void) | undefined;
  let passedMs = 0;
  let delay = 0;
  t.mock.method(nodeTimers, 'setTimeout', (callback: () => void, delayMs: number) => {
    assert.ok(delayMs < 2 ** 31, `Node.js takes no delay of ${delayMs} ms`);
    next = callback;
    delay = delayMs;
    return {};
  });
  t.mock.method(nodeTimers, 'clearTimeout', () => {
    next = undefined;
  });
  syncBuiltinESMExports();
  const runNext = () => {
    const callback = next;
    next = undefined;
    if (callback === undefined) return false;
    passedMs += delay;
    callback();
    return true;
  };
  return { passedMs: () => passedMs, runNext };
}

test('a timer of 60 days runs once, after 60 days', (t) => {
  const timers = replaceTimers(t);
  const ranAfterMs: number[] = [];
  new NodeClock().setTimer(60 * dayMs, () => ranAfterMs.push(timers.passedMs()));
  while (timers.runNext());
  assert.deepEqual(ranAfterMs, [60 * dayMs]);
});

test('a long timer can be cancelled after a part of its delay', (t) => {
  const timers = replaceTimers(t);
  const timer = new NodeClock().setTimer(60 * dayMs, () => assert.fail('the timer ran'));
  assert.equal(timers.runNext(), true);
  timer.cancel();
  assert.equal(timers.runNext(), false);
});

test('an exact timer runs the approximate timers that are nearly due', (t) => {
  const timers = replaceTimers(t);
  t.mock.method(performance, 'now', timers.passedMs);
  const clock = new NodeClock();
  const ran: string[] = [];
  clock.setTimer(130, () => ran.push('check'), 'approximate');
  clock.setTimer(100, () => ran.push('tick'));
  timers.runNext();
  assert.deepEqual(ran, ['tick', 'check']);
});
