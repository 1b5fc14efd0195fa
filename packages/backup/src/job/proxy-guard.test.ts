import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import type { ClusterHead } from './cluster-reads.ts';
import { ProxyGuard } from './proxy-guard.ts';
import { Scope } from './scope.ts';

function guarded() {
  const clock = new ManualClock();
  const guard = new ProxyGuard(clock, 100);
  const begin = () => {
    const scope = new Scope(clock);
    guard.guard(scope);
    return scope.signal;
  };
  const probe = (raftTerm: number, isIdle = true) => guard.probed({ raftTerm } as ClusterHead, isIdle);
  return { clock, guard, begin, probe };
}

test('an election or a failed probe ends a session behind a proxy, unless the session is released', () => {
  const { clock, guard, begin, probe } = guarded();
  const first = begin();
  probe(2);
  probe(2);
  assert.deepEqual([first.aborted, clock.timerCount], [false, 1]);
  probe(3);
  assert.match(first.reason.message, /have held an election/);
  guard.release();
  const second = begin();
  probe(3);
  guard.probeFailed('failure');
  assert.equal(second.reason, 'failure');
  guard.release();
  const third = begin();
  guard.release();
  guard.probeFailed('failure');
  probe(4);
  assert.deepEqual([third.aborted, clock.timerCount], [false, 0]);
});

test('each silence ends a session and doubles the limit, until the job is idle a minute later', () => {
  const { clock, guard, begin, probe } = guarded();
  const limitAfter = (pauseMs: number, isIdle: boolean) => {
    clock.advance(pauseMs);
    const signal = begin();
    probe(2, isIdle);
    const limitMs = clock.nextTimerMs();
    clock.advance(limitMs);
    assert.match(signal.reason.message, /do not respond/);
    guard.release();
    return limitMs;
  };
  assert.deepEqual(
    [limitAfter(0, true), limitAfter(60_000, true), limitAfter(60_001, false), limitAfter(60_001, true)],
    [100, 200, 400, 100],
  );
  begin();
  assert.equal(clock.nextTimerMs(), 200);
});
