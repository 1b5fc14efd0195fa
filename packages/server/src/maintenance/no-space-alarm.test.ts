import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { AlarmStore, Quota } from '@quorate/state-machine';
import { createMemoryBackend } from '@quorate/storage';
import type { ProposalOutcome } from '../replica/proposals.ts';
import { NoSpaceAlarm, waitingCallsMax } from './no-space-alarm.ts';
import { MaintenanceSetup } from './testing/maintenance-setup.ts';

function start() {
  const setup = new MaintenanceSetup();
  const alarms = new AlarmStore(createMemoryBackend(setup));
  const outcomes: ProposalOutcome[] = [];
  const proposals = {
    propose: (_field: number, _bytes: Uint8Array, outcome: ProposalOutcome) => outcomes.push(outcome),
  };
  const quota = new Quota(() => 0, 1000);
  const alarm = new NoSpaceAlarm({ logger: setup.logger, alarms, proposals, memberId: 1n, quota });
  return { alarm, alarms, outcomes, setup };
}

test('the alarm is proposed once for many calls, and they fail when it is raised', () => {
  const { alarm, alarms, outcomes, setup } = start();
  let rejected = 0;
  for (let i = 0; i < 3; i++) alarm.raise(() => rejected++);
  alarm.quotaExceeded();
  assert.deepEqual([outcomes.length, rejected], [1, 0]);
  assert.deepEqual(setup.lines, ['warn: message exceeded backend quota; raising alarm']);
  alarms.activate(1n, etcdserverpb.AlarmType.NOSPACE);
  outcomes[0]?.applied({ kind: 'done', revision: 1 });
  assert.equal(rejected, 3);
  alarm.raise(() => rejected++);
  assert.deepEqual([outcomes.length, rejected], [1, 4]);
});

test('the calls also fail when the alarm cannot be raised, and the next call proposes it again', () => {
  const { alarm, outcomes } = start();
  let rejected = 0;
  alarm.raise(() => rejected++);
  outcomes[0]?.failed('ErrGRPCTimeout');
  assert.equal(rejected, 1);
  alarm.raise(() => rejected++);
  assert.deepEqual([outcomes.length, rejected], [2, 1]);
});

test('the number of calls that wait for the alarm is limited', () => {
  const { alarm } = start();
  let rejected = 0;
  for (let i = 0; i < waitingCallsMax; i++) alarm.raise(() => rejected++);
  assert.equal(rejected, 0);
  alarm.raise(() => rejected++);
  assert.equal(rejected, 1);
});
