import { etcdserverpb } from '@quorate/api';
import type { Logger } from '@quorate/base';
import type { AlarmStore, Quota } from '@quorate/state-machine';
import { type Proposals, RequestField } from '../replica/proposals.ts';
import { encodeAlarm } from './alarm-request.ts';

export interface NoSpaceAlarmDeps {
  readonly alarms: AlarmStore;
  readonly proposals: Proposals;
  readonly logger: Logger;
  readonly memberId: bigint;
  readonly quota: Quota;
  /** Tells whether this member runs the autopilot and is no voter yet. Its quota must not stop the cluster's writes. */
  readonly isJoining?: () => boolean;
}

/** The limit of calls that wait for the alarm. Further calls fail before it is raised. */
export const waitingCallsMax = 10_000;

/** Raises this member's NOSPACE alarm. It proposes the alarm only once for any number of calls. */
export class NoSpaceAlarm {
  private readonly deps: NoSpaceAlarmDeps;
  /** Calls that wait for the proposed alarm; undefined when none is proposed. */
  private pendingCallbacks: (() => void)[] | undefined;

  constructor(deps: NoSpaceAlarmDeps) {
    this.deps = deps;
  }

  /** Logs that a write was applied although the database is above its quota, and raises the alarm. */
  quotaExceeded(): void {
    const { logger, quota, isJoining } = this.deps;
    if (isJoining?.()) return;
    logger.warn('message exceeded backend quota; raising alarm', { 'quota-size-bytes': quota.bytes });
    this.raise(() => {});
  }

  /** Raises the alarm unless it is raised already. Calls `then` once it is raised or has failed. */
  raise(then: () => void): void {
    const { alarms, proposals, memberId } = this.deps;
    if (alarms.hasNoSpace) {
      then();
      return;
    }
    if (this.pendingCallbacks !== undefined) {
      if (this.pendingCallbacks.length < waitingCallsMax) this.pendingCallbacks.push(then);
      else then();
      return;
    }
    this.pendingCallbacks = [then];
    const done = () => {
      const waiting = this.pendingCallbacks ?? [];
      this.pendingCallbacks = undefined;
      for (const callback of waiting) callback();
    };
    proposals.propose(RequestField.alarm, encodeAlarm(memberId, etcdserverpb.AlarmType.NOSPACE, true), {
      applied: done,
      failed: done,
    });
  }
}
