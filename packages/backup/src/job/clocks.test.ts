import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import { RunClock, WallClock } from './clocks.ts';
import type { ClusterHead } from './cluster-reads.ts';
import { ProxyGuard } from './proxy-guard.ts';
import { Scope } from './scope.ts';

test('a job gets its next id when the wall clock gains or loses more than a second at once', () => {
  const clock = new ManualClock();
  let errorMs = 70;
  clock.advance(5000);
  clock.wallMs = () => clock.nowMs() + errorMs;
  const jumps: number[] = [];
  const wall = new WallClock(clock, 0xffff_ffff, (byMs) => jumps.push(byMs));
  const ids = [1000, 1000, 1001, -1001].map((byMs) => {
    clock.advance(3000);
    errorMs += byMs;
    return wall.read().job;
  });
  assert.deepEqual([ids.join(), jumps], ['ffffffff,ffffffff,00000000,00000001', [1001, -1001]]);
  assert.deepEqual(
    ['fffffffe', 'ffffffff', '00000001', '00000002'].map((job) => wall.isOwn(job)),
    [false, true, true, false],
  );
});

test('the run time always rises, and catches up with another job', () => {
  const clock = new ManualClock();
  clock.advance(7000);
  const run = new RunClock(clock, 100);
  const after = (passedMs: number, seenMs = 0) => {
    run.see(seenMs);
    clock.advance(passedMs);
    return run.next();
  };
  assert.deepEqual([after(0), after(0), after(50), after(10, 120), after(10, 500)], [101, 102, 150, 160, 510]);
  clock.advance(100);
  assert.deepEqual([after(0, 550), after(0, 900)], [610, 901]);
});

test('a scope ends its children and their waits, and keeps its first reason', async () => {
  const clock = new ManualClock();
  const parent = new Scope(clock);
  const [child, other] = [parent.child(), parent.child()];
  let isReady = false;
  await child.until(() => false, 0);
  const ready = child.until(() => isReady, 100);
  isReady = true;
  child.wake();
  await ready;
  assert.equal(clock.timerCount, 0);
  other.end(new Error('first'));
  const waiting = child.for(100);
  parent.end(new Error('second'));
  await assert.rejects(waiting, /second/);
  await assert.rejects(other.for(0), /first/);
  await assert.rejects(parent.child().for(0), /second/);
  assert.equal(clock.timerCount, 0);
});

test('behind a proxy, each silence doubles the limit, until an idle job has had a quiet minute', () => {
  const clock = new ManualClock();
  const guard = new ProxyGuard(clock, 100);
  const limitAfter = (pauseMs: number, isIdle: boolean) => {
    const scope = new Scope(clock);
    clock.advance(pauseMs);
    guard.guard(scope);
    guard.probed({ raftTerm: 2 } as ClusterHead, isIdle);
    const limitMs = clock.nextTimerMs();
    assert.deepEqual([scope.signal.aborted, clock.timerCount], [false, 1]);
    clock.advance(limitMs);
    assert.match(scope.signal.reason.message, /do not respond/);
    guard.release();
    return limitMs;
  };
  assert.deepEqual(
    [limitAfter(0, true), limitAfter(60_000, true), limitAfter(60_001, false), limitAfter(60_001, true)],
    [100, 200, 400, 100],
  );
  guard.guard(new Scope(clock));
  assert.equal(clock.timerCount, 1);
  guard.release();
  assert.equal(clock.timerCount, 0);
});
