import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import { LeaderConfirmation } from './leader-confirmation.ts';

test('a leader is confirmed for the time at which it has sent a request, and only within its term', async () => {
  const clock = new ManualClock();
  const confirmation = new LeaderConfirmation(clock);
  const results: string[] = [];
  const waitFor = (...timesMs: number[]) => {
    for (const ms of timesMs)
      confirmation.whenConfirmed(ms).then((isConfirmed) => results.push(`${ms} ${isConfirmed}`));
  };
  const settled = () => clock.settleAsync().then(() => results.splice(0));
  waitFor(0);
  confirmation.roleChanged(true);
  waitFor(0, 10, 20, 21);
  for (const context of [1, 2, 3]) {
    clock.advance(10);
    confirmation.requested(context);
  }
  assert.deepEqual(await settled(), ['0 false', '0 true']);
  confirmation.responded(2);
  confirmation.confirm(15);
  assert.deepEqual([await settled(), confirmation.confirmedMs], [['10 true', '20 true'], 20]);
  confirmation.roleChanged(false);
  confirmation.responded(3);
  assert.deepEqual([await settled(), confirmation.confirmedMs], [['21 false'], -Infinity]);
});
