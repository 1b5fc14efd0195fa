import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import { ReplicaError } from '../replica-error.ts';
import { Calls } from './calls.ts';

test('calls that share a timer end one by one, and each other call keeps its own timeout', async () => {
  const clock = new ManualClock();
  const calls = new Calls(clock, () => 'no leader');
  const begin = (timeoutMs: number) => {
    const call = calls.begin<string>({ timeoutMs });
    return { call, result: call.promise.catch(({ code }: ReplicaError) => code) };
  };
  const [first, second, longer] = [begin(100), begin(100), begin(200)];
  first.call.resolve('applied');
  clock.advance(50);
  const later = begin(100);
  clock.advance(50);
  assert.deepEqual([second.call.isOver, later.call.isOver, calls.size], [true, false, 2]);
  clock.advance(50);
  const endless = [begin(Number.POSITIVE_INFINITY), begin(Number.POSITIVE_INFINITY)];
  calls.failAll(new ReplicaError('replica/stopped', 'stopped'));
  const results = await Promise.all([first, second, later, longer, ...endless].map(({ result }) => result));
  assert.deepEqual(results, ['applied', ...Array(2).fill('replica/timeout'), ...Array(3).fill('replica/stopped')]);
  assert.equal(calls.size, 0);
});
