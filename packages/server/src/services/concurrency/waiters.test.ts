import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Call } from '@quorate/transport';
import { Waiters } from './waiters.ts';

test('a connection with many waiters gets no further one at the limit, but another connection does', () => {
  const waiters = new Waiters(1024 * 1024);
  const [greedy, other] = [{ peer: {} }, { peer: {} }] as [Call, Call];
  const entered = Array.from({ length: 100 }, () => waiters.enter(greedy, 0)).filter((leave) => leave !== 'full');
  assert.equal(entered.length, 64);
  for (const leave of entered.slice(0, 2)) leave();
  assert.notEqual(waiters.enter(greedy, 0), 'full');
  assert.equal(waiters.enter(greedy, 10_000), 'full');
  assert.notEqual(waiters.enter(other, 10_000), 'full');
});
