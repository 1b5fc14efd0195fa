import assert from 'node:assert/strict';
import { test } from 'node:test';
import { faultKinds, Schedule } from './schedule.ts';

test('a seed gives one schedule, which has every kind of fault, alone and in pairs on different members', () => {
  const steps = new Schedule(7).draw(400, 3);
  assert.deepEqual(new Schedule(7).draw(400, 3), steps);
  assert.notDeepEqual(new Schedule(8).draw(400, 3), steps);
  assert.equal(steps.flatMap(({ faults }) => faults).length, 400);
  for (const count of [1, 2]) {
    const faults = steps.flatMap(({ faults }) => (faults.length === count ? faults : []));
    assert.deepEqual(new Set(faults.map(({ kind }) => kind)), new Set(faultKinds));
  }
  for (const { faults } of steps) {
    assert.notEqual(faults[0]?.rank, faults[1]?.rank);
    assert.ok(faults.filter(({ kind }) => kind === 'wipe' || kind === 'replacement').length < 2);
  }
});
