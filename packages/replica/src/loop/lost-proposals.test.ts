import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LostProposals } from './lost-proposals.ts';

/**
 * Returns the time at which a proposal counts as lost, if its leader is replaced at time 0 and is connected as
 * `activeSince` says.
 */
function lostAtMs(activeSince: (nowMs: number) => number | undefined): number {
  let nowMs = -100;
  const lost = new LostProposals(() => activeSince(nowMs), 200);
  lost.proposed({ term: 1, leader: 2n }, 7);
  for (nowMs = 0; nowMs < 10_000; nowMs += 100)
    if (lost.tick(nowMs, { appliedTerm: 2, appliedIndex: 5, lastIndex: 5 }) === 7) break;
  return nowMs;
}

test('proposals wait for a former leader as long as it is connected, because it may forward them', () => {
  const connections: [(nowMs: number) => number | undefined, number][] = [
    [() => -900, 5_200],
    [(nowMs) => (nowMs < 1_000 ? -900 : undefined), 1_200],
    [(nowMs) => (nowMs < 0 ? -900 : -50), 200],
    [() => undefined, 200],
  ];
  for (const [activeSince, expectedMs] of connections) assert.equal(lostAtMs(activeSince), expectedMs);
});
