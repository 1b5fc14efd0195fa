import assert from 'node:assert/strict';
import type { LookupFunction } from 'node:net';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import { lookupWaitMs, namesMax, withPreviousAddresses } from './peer-lookup.ts';

function setUp() {
  const clock = new ManualClock();
  const calls: Parameters<LookupFunction>[2][] = [];
  const lookup = withPreviousAddresses(clock, (_host, _options, callback) => calls.push(callback));
  const ask = (host: string) => new Promise((resolve) => lookup(host, {}, (error, found) => resolve(error ?? found)));
  const answer = (host: string, address: string, error: Error | null = null) => {
    const result = ask(host);
    calls.pop()?.(error, address);
    return result;
  };
  return { clock, calls, ask, answer };
}

test('connections share a hanging lookup, and use the previous address until it ends', async () => {
  const { clock, calls, ask, answer } = setUp();
  await answer('peer', 'old');
  const results = Promise.all([ask('peer'), ask('peer')]);
  clock.advance(lookupWaitMs);
  assert.deepEqual([await results, calls.length], [['old', 'old'], 1]);
  assert.equal(await answer('peer', 'new'), 'new');
});

test('the previous address is forgotten after a failed lookup, and above the limit of names', async () => {
  const { clock, ask, answer } = setUp();
  for (let i = 0; i <= namesMax; i++) await answer(`peer${i}`, 'old');
  const error = new Error('not found');
  assert.equal(await answer('peer9', '', error), error);
  for (const host of ['peer0', 'peer9']) {
    const result = ask(host);
    await clock.advanceAsync(lookupWaitMs);
    await answer(host, 'new');
    assert.equal(await result, 'new');
  }
});
