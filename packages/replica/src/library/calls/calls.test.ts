import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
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

test('a signal aborts its waiting calls through one listener, and ended calls leave nothing behind', async () => {
  const clock = new ManualClock();
  const calls = new Calls(clock, () => 'no leader');
  const controller = new AbortController();
  const { signal } = controller;
  const listeners = () => getEventListeners(signal, 'abort').length;
  calls.begin<void>({ signal }).resolve();
  assert.deepEqual([listeners(), clock.timerCount], [0, 0]);
  const [ended, sent, unsent] = [1, 2, 3].map(() => calls.begin<void>({ signal }));
  ended?.resolve();
  ended?.resolve();
  assert.deepEqual([listeners(), clock.timerCount, calls.size], [1, 1, 2]);
  Object.assign(sent ?? {}, { mayBeApplied: true });
  controller.abort('why');
  const aborted = { code: 'replica/aborted', cause: 'why' };
  await assert.rejects(async () => sent?.promise, { ...aborted, mayBeApplied: true });
  await assert.rejects(async () => unsent?.promise, { ...aborted, mayBeApplied: false });
  assert.throws(() => calls.begin({ signal }), aborted);
  assert.deepEqual([listeners(), clock.timerCount, calls.size], [0, 0, 0]);
});

test('a call that begins a millisecond later gets its whole timeout, and its own explanation', async () => {
  const clock = new ManualClock();
  const calls = new Calls(clock, () => 'no leader');
  const first = calls.begin({});
  clock.advance(1);
  const second = Object.assign(calls.begin({}), { waitsFor: 'node 2' });
  clock.advance(9_999);
  assert.equal(second.isOver, false);
  clock.advance(1);
  await assert.rejects(first.promise, { message: 'no result within 10000 ms: no leader' });
  await assert.rejects(second.promise, { message: 'no result within 10000 ms: node 2' });
});

test('a node with 100,000 waiting calls rejects the next one', () => {
  const calls = new Calls(new ManualClock(), () => '');
  for (let i = 0; i < 100_000; i++) calls.begin({});
  assert.throws(() => calls.begin({}), { code: 'replica/overloaded' });
});
