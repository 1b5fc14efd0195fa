import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Cell } from './cells.ts';
import type { Outcome } from './trial.ts';
import { checkMargin } from './verdict.ts';

const afterEtcd: Cell = {
  timing: { heartbeatMs: 500, electionMs: 5000, ttlSeconds: 8 },
  fault: 'reset',
  oldLeader: 'etcd37',
  followers: 'quorate',
};

function passes(cell: Cell, marginMs: number, referenceMarginMs: number): boolean {
  const outcome: Outcome = { marginMs, promise: '', newLeaderMs: 0, lastRenewalMs: undefined };
  return checkMargin(cell, outcome, { ...outcome, marginMs: referenceMarginMs }).length === 0;
}

test('a lease may end one heartbeat interval early only after a leader of etcd was cut off', () => {
  assert.equal(passes(afterEtcd, -500, 300), true);
  assert.equal(passes(afterEtcd, -501, 300), false);
  assert.equal(passes({ ...afterEtcd, fault: 'transfer' }, -1, 300), false);
  assert.equal(passes({ ...afterEtcd, oldLeader: 'quorate', followers: 'etcd37' }, -1, 300), false);
});

test('an early end in the reference excuses only as much in a mixed cluster', () => {
  assert.equal(passes(afterEtcd, -600, -100), true);
  assert.equal(passes(afterEtcd, -601, -100), false);
});

test('nothing excuses an early end among members of Quorate', () => {
  assert.equal(passes({ ...afterEtcd, oldLeader: 'quorate' }, -1, -100), false);
});
