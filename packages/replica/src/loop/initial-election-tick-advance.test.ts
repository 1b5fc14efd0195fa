import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { InitialElectionTickAdvance } from './initial-election-tick-advance.ts';

function start(isSoleMember = false, initialElectionTickAdvance = true) {
  const clock = new ManualClock({ turns: 'automatic' });
  const active = new Set<bigint>();
  const advanced: number[] = [];
  const state = { hasLeader: false };
  const tickAdvance = new InitialElectionTickAdvance(
    {
      clock,
      logger: silentLogger,
      memberId: 1n,
      isSoleMember: () => isSoleMember,
      activePeers: () => active.size,
      hasLeader: () => state.hasLeader,
      advance: (ticks) => advanced.push(ticks),
    },
    { electionMs: 1_000, heartbeatMs: 100, initialElectionTickAdvance },
  );
  tickAdvance.start();
  return { clock, active, advanced, state, tickAdvance };
}

test('a member skips all but two ticks when at least two other members are connected, and does so only once', async () => {
  const { clock, active, advanced } = start();
  active.add(2n);
  await clock.advanceAsync(1_000);
  assert.deepEqual(advanced, []);
  active.add(3n);
  await clock.advanceAsync(50);
  assert.deepEqual(advanced, [8]);
  await clock.advanceAsync(10_000);
  assert.deepEqual([advanced, clock.timerCount], [[8], 0]);
});

test('a member skips no ticks after five seconds, with a leader, as a single member, when this is disabled, or after a stop', async () => {
  const late = start();
  await late.clock.advanceAsync(5_000);
  const led = start();
  led.state.hasLeader = true;
  const stopped = start();
  stopped.tickAdvance.stop();
  for (const one of [late, led, stopped, start(true), start(false, false)]) {
    one.active.add(2n).add(3n);
    await one.clock.advanceAsync(10_000);
    assert.deepEqual([one.advanced, one.clock.timerCount], [[], 0]);
  }
});
