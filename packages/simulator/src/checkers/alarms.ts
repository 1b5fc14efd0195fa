import { errors, etcdserverpb } from '@quorate/api';
import type { Operation, TimedEntry, Violation } from '../history/history.ts';
import { nameOf } from './operations.ts';

const checker = 'alarms';
const { AlarmAction, AlarmType } = etcdserverpb;

/** The events of a run that justify an alarm. */
export interface AlarmCauses {
  /** IDs of members whose database may have been damaged. */
  readonly damaged: ReadonlySet<bigint>;
  /** Tells whether databases have a quota that they can reach. */
  readonly hasQuota: boolean;
}

/**
 * Checks that every alarm has a cause. A CORRUPT alarm must name a damaged member, or no member when one is damaged. A
 * NOSPACE alarm requires a quota. Without a quota no request may fail with `ErrGRPCNoSpace`; with one a member may
 * return this error before the alarm is committed. At the end no alarm may be active, except a CORRUPT alarm: a check
 * that was still running may name a member that has been replaced.
 */
export function checkAlarms(
  operations: readonly Operation[],
  log: readonly TimedEntry[],
  { damaged, hasQuota }: AlarmCauses,
): Violation[] {
  const violations: Violation[] = [];
  const reportViolation = (text: string) => violations.push({ checker, text });
  const active = new Map<string, number>();
  for (const { index, data } of log) {
    if (data.length === 0) continue;
    const { alarm } = etcdserverpb.InternalRaftRequest.decode(data);
    if (alarm === undefined) continue;
    const name = `alarm ${alarm.alarm} of member ${alarm.memberId.toString(16)}`;
    if (alarm.action === AlarmAction.DEACTIVATE) active.delete(name);
    if (alarm.action !== AlarmAction.ACTIVATE) continue;
    active.set(name, alarm.alarm);
    const isNoSpace = alarm.alarm === AlarmType.NOSPACE;
    const hasCause = isNoSpace ? hasQuota : damaged.size > 0 && (alarm.memberId === 0n || damaged.has(alarm.memberId));
    if (!hasCause) reportViolation(`${name} is activated by entry ${index} without a cause`);
  }
  for (const operation of hasQuota ? [] : operations) {
    const { outcome } = operation;
    if (outcome.kind === 'rejected' && outcome.text === errors.ErrGRPCNoSpace.message)
      reportViolation(`${nameOf(operation)} failed with a space error, but there is no quota`);
  }
  for (const [name, type] of active)
    if (type !== AlarmType.CORRUPT) reportViolation(`${name} is still active at the end`);
  return violations;
}
