import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { LeaseLookups } from './lease-lookups.ts';

test('at most 32 lookups run at once, and the end of the last one is reported', async () => {
  let [reads, idleCalls] = [0, 0];
  const lookups = new LeaseLookups(
    async () => ++reads,
    () => idleCalls++,
  );
  for (let id = 1n; id <= 40n; id++) lookups.onPut(id, 2);
  assert.deepEqual([reads, idleCalls, lookups.isIdle, lookups.hasResults], [32, 0, false, false]);
  await setImmediate();
  lookups.resume();
  assert.deepEqual([reads, idleCalls, lookups.isIdle, lookups.hasResults], [40, 1, true, true]);
  assert.deepEqual([lookups.take().length, lookups.take().length], [40, 0]);
});

test('a lease is looked up again only after a failure or a delete, and an ended lease has no record', async () => {
  let isAway = true;
  const lookups = new LeaseLookups(
    async (id) => (isAway ? assert.fail('away') : id === 9n ? 0 : 1),
    () => {},
  );
  const recordsAfterPuts = async (revision: number) => {
    for (const id of [0n, 5n, 9n]) lookups.onPut(id, revision);
    await setImmediate();
    return lookups.take().map(({ id, revision, ttlSeconds }) => `${id} at ${revision}: ${ttlSeconds} s`);
  };
  assert.deepEqual(await recordsAfterPuts(2), []);
  isAway = false;
  lookups.resume();
  assert.deepEqual([await recordsAfterPuts(3), await recordsAfterPuts(4)], [['5 at 2: 1 s'], []]);
  lookups.onDelete();
  lookups.take();
  assert.deepEqual([await recordsAfterPuts(5), await recordsAfterPuts(6)], [['5 at 5: 1 s'], []]);
});
