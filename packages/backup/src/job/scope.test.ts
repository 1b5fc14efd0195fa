import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import { Scope } from './scope.ts';

test('a scope ends its waits and its children, also later ones, with its first reason', async () => {
  const clock = new ManualClock();
  const parent = new Scope(clock);
  const [early, child] = [parent.child(), parent.child()];
  early.end('early');
  assert.equal(parent.signal.aborted, false);
  const wait = child.for(100);
  parent.end(new Error('first'));
  parent.end(new Error('second'));
  assert.deepEqual([early.signal.reason, clock.timerCount], ['early', 0]);
  await assert.rejects(wait, /first/);
  await assert.rejects(
    parent.child().until(() => true),
    /first/,
  );
});

test('a wait needs a timer only for a timeout, and checks its condition only until it holds', async () => {
  const clock = new ManualClock();
  const scope = new Scope(clock);
  let checks = 0;
  const waits = [scope.for(0), scope.until(() => true, 100), scope.until(() => ++checks === 3)];
  assert.equal(clock.timerCount, 0);
  for (let i = 0; i < 5; i++) scope.wake();
  assert.equal(checks, 3);
  await Promise.all(waits);
});
