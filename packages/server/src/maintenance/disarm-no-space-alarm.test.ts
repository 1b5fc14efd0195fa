import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { Quota } from '@quorate/state-machine';
import { listed } from '../membership/bootstrap/testing/peers.ts';
import { disarmNoSpaceAlarm } from './disarm-no-space-alarm.ts';
import { MaintenanceSetup } from './testing/maintenance-setup.ts';

const { AlarmMember, AlarmType } = etcdserverpb;
const cluster = { members: [1n, 2n].map((id) => listed(id, `http://m${id}:1`)) };

test('a member disarms its own NOSPACE alarm once more than a tenth of the quota is free', async () => {
  const setup = new MaintenanceSetup();
  let raised = [AlarmMember.create({ memberId: 2n, alarm: AlarmType.NOSPACE })];
  let size = 100;
  const quota = new Quota(() => size, 1000);
  const disarm = () => disarmNoSpaceAlarm({ ...setup, cluster, memberId: 1n, alarms: { list: () => raised }, quota });
  await disarm();
  assert.deepEqual(setup.proposed, []);
  raised = [...raised, AlarmMember.create({ memberId: 1n, alarm: AlarmType.NOSPACE })];
  size = 900;
  await disarm();
  assert.deepEqual(setup.proposed, []);
  size = 899;
  setup.refusal = 'ErrGRPCTimeout';
  await disarm();
  assert.deepEqual(setup.proposed, ['lower NOSPACE of 1']);
  assert.equal(setup.lines.at(-1), 'warn: failed to disarm alarm NOSPACE');
});

test('a member with free space disarms the NOSPACE alarms of members that no longer exist', async () => {
  const setup = new MaintenanceSetup();
  const raised = [2n, 7n, 8n].map((memberId) => AlarmMember.create({ memberId, alarm: AlarmType.NOSPACE }));
  const deps = { ...setup, cluster, memberId: 1n, alarms: { list: () => raised } };
  await disarmNoSpaceAlarm({ ...deps, quota: new Quota(() => 900, 1000) });
  assert.deepEqual(setup.proposed, []);
  await disarmNoSpaceAlarm({ ...deps, quota: new Quota(() => 100, 1000) });
  assert.deepEqual(setup.proposed, ['lower NOSPACE of 7', 'lower NOSPACE of 8']);
});
