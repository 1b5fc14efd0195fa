import { etcdserverpb, services } from '@quorate/api';
import { badArguments, badUsage, onlyArgument } from '../../command-line/arguments.ts';
import { exitCodes, type Invocation, SilentExit } from '../../command-line/command.ts';
import { describeFailure } from '../call-failure.ts';
import { readMemberId } from '../member-id.ts';
import { headerFields, responseRendering } from '../output/response.ts';
import { type Session, withSession } from '../session.ts';
import { chosenEndpoints, elapsed, withDatabaseProgress } from './endpoints.ts';

const { Alarm, Defragment, MoveLeader, Downgrade, Status } = services.Maintenance.methods;
const { AlarmAction, AlarmType, DowngradeAction } = etcdserverpb;

const alarmName = (alarm: number): string =>
  Object.entries(AlarmType).find(([, number]) => number === alarm)?.[0] ?? String(alarm);

export async function alarmList(invocation: Invocation): Promise<void> {
  if (invocation.args.length > 0) throw badUsage('alarm list command accepts no arguments');
  await withSession(invocation, async (session) => {
    printAlarms(session, await session.call(Alarm, Alarm.request.create({ action: AlarmAction.GET })));
  });
}

export async function alarmDisarm(invocation: Invocation): Promise<void> {
  if (invocation.args.length > 0) throw badUsage('alarm disarm command accepts no arguments');
  await withSession(invocation, async (session) => {
    const response = await session.call(Alarm, Alarm.request.create({ action: AlarmAction.GET }));
    const disarmed: etcdserverpb.AlarmMember[] = [];
    for (const { memberId, alarm } of response.alarms) {
      const request = { action: AlarmAction.DEACTIVATE, memberId, alarm };
      disarmed.push(...(await session.call(Alarm, request)).alarms);
    }
    printAlarms(session, { ...response, alarms: disarmed });
  });
}

function printAlarms(session: Session, response: etcdserverpb.AlarmResponse): void {
  const { alarms } = response;
  session.print(
    responseRendering(Alarm.response, response, {
      simple: (out) => {
        for (const { memberId, alarm } of alarms) out.line(`memberID:${memberId} alarm:${alarmName(alarm)}`);
      },
      fields: (out) => {
        headerFields(out, response, session.isHex);
        for (const { memberId, alarm } of alarms) {
          out.fields({ MemberID: memberId.toString(session.isHex ? 16 : 10), AlarmType: alarmName(alarm) }).line();
        }
      },
    }),
  );
}

/** Defragments one member after the other, because a member does not answer meanwhile. */
export async function defrag(invocation: Invocation): Promise<void> {
  const { stdout, stderr } = invocation.program;
  await withSession(invocation, async (session) => {
    let hasFailed = false;
    for (const endpoint of await chosenEndpoints(session)) {
      const startMs = performance.now();
      try {
        const client = session.connect([endpoint]);
        await withDatabaseProgress(session, client, () => session.tryCall(client, Defragment, {}));
        stdout.write(`Finished defragmenting etcd member[${endpoint}]. took ${elapsed(startMs)}\n`);
      } catch (error) {
        hasFailed = true;
        const { text } = describeFailure(error);
        stderr.write(`Failed to defragment etcd member[${endpoint}]. took ${elapsed(startMs)}. (${text})\n`);
      }
    }
    if (hasFailed) throw new SilentExit(exitCodes.failure);
  });
}

export async function moveLeader(invocation: Invocation): Promise<void> {
  const text = onlyArgument(invocation, 'move-leader command needs 1 argument');
  const targetId = await readMemberId(invocation, text);
  await withSession(invocation, async (session) => {
    for (const endpoint of session.endpoints) {
      const client = session.connect([endpoint]);
      try {
        const { header, leader } = await session.tryCall(client, Status, {});
        if (header?.memberId !== leader) continue;
        const response = await session.tryCall(client, MoveLeader, { targetId });
        const sentence = `Leadership transferred from ${leader.toString(16)} to ${targetId.toString(16)}`;
        session.print(responseRendering(MoveLeader.response, response, { simple: (out) => out.line(sentence) }));
        return;
      } catch (error) {
        throw session.failure(error);
      }
    }
    throw badArguments(`no leader endpoint given at [${session.endpoints.join(' ')}]`, { reason: 'ctl/no-leader' });
  });
}

/** Runs `downgrade validate`, `enable` and `cancel`. */
export async function downgrade(invocation: Invocation, action: 'validate' | 'enable' | 'cancel'): Promise<void> {
  const [version = ''] = invocation.args;
  if (action !== 'cancel') {
    if (invocation.args.length === 0) throw badUsage('TARGET_VERSION not provided');
    if (invocation.args.length > 1) throw badUsage('too many arguments');
    if (version === '') throw badArguments('target version not provided');
  }
  const name = action.toUpperCase() as keyof typeof DowngradeAction;
  const request = { action: DowngradeAction[name], version: action === 'cancel' ? '' : version };
  await withSession(invocation, async (session) => {
    const response = await session.call(Downgrade, request);
    const sentence = `Downgrade ${action} success, cluster version ${response.version}`;
    session.print(responseRendering(Downgrade.response, response, { simple: (out) => out.line(sentence) }));
  });
}
