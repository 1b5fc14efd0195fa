import { etcdserverpb } from '@quorate/api';
import type { PilotedMember } from '@quorate/autopilot';
import type { AlarmStore } from '@quorate/state-machine';
import { type Proposals, proposeRequest, RequestField } from '../replica/proposals.ts';

const { AlarmAction, AlarmType } = etcdserverpb;

/** Encodes the request that activates or deactivates an alarm. */
export function encodeAlarm(memberId: bigint, alarm: etcdserverpb.AlarmType, isRaised: boolean): Uint8Array {
  const action = isRaised ? AlarmAction.ACTIVATE : AlarmAction.DEACTIVATE;
  return etcdserverpb.AlarmRequest.encode(etcdserverpb.AlarmRequest.create({ action, memberId, alarm }));
}

/** Lists and disarms alarms by their names. */
export const alarmCalls = (alarms: AlarmStore, proposals: Proposals): Pick<PilotedMember, 'alarmedIds' | 'disarm'> => ({
  alarmedIds: (name) => alarms.list(AlarmType[name]).map(({ memberId }) => memberId),
  disarm: (name, id) => proposeRequest(proposals, RequestField.alarm, encodeAlarm(id, AlarmType[name], false)),
});
