import { humanBytes, type LogFields, PeriodicTask } from '@quorate/base';
import { recoverAdvice } from '@quorate/recovery';
import type { Member } from '../member/member.ts';

/** The checks are two election timeouts apart. They are counted, so that a pause of the process is no long wait. */
const checksWithoutLeaderMax = 5;
const quotaShareMax = 0.8;
const majorityWarning = 'this member waits for a majority';
const freeSpace = 'Run `quorate ctl free-space`, delete keys, or raise --quota-backend-bytes.';

/** Warns of the lasting states of a member that need a person, once each time that such a state begins. */
export class ProblemMonitor {
  private readonly member: Member;
  private readonly task: PeriodicTask;
  private readonly reported = new Set<string>();
  private checksWithoutLeader = 0;

  constructor(member: Member) {
    this.member = member;
    this.task = new PeriodicTask(member.clock, 2 * member.config.electionMs, () => this.check(), 'approximate');
    this.task.start();
  }

  close(): void {
    this.task.stop();
    this.checkAlarms();
  }

  private check(): void {
    const { member } = this;
    const { config, quota } = member;
    this.checksWithoutLeader = member.leader() === 0n ? this.checksWithoutLeader + 1 : 0;
    // The autopilot reports this wait itself.
    const waits = this.checksWithoutLeader >= checksWithoutLeaderMax && config.autopilot === undefined;
    if (this.begins(waits, majorityWarning)) void this.warnWithoutMajority();
    const compacts = config.autopilot !== undefined || config.autoCompaction !== undefined || config.compactsAtQuota;
    this.report(quota.usedShare > quotaShareMax, 'the database nears its quota', () => ({
      'quota-size': humanBytes(quota.bytes),
      advice: compacts ? freeSpace : `It keeps all old values; the autopilot would compact them. ${freeSpace}`,
    }));
    this.checkAlarms();
  }

  private async warnWithoutMajority(): Promise<void> {
    const { member } = this;
    const { evidence } = await member.compareMembers();
    if (member.leader() !== 0n || member.serving.kind === 'stopping') return;
    const { members } = member.cluster;
    member.logger.warn(majorityWarning, {
      'unreachable-members': members.flatMap(({ id, peerUrls }) => (member.isConnectedTo(id) ? [] : peerUrls)),
      evidence,
      advice: `Start the other members, and check their peer URLs. ${recoverAdvice.lostMajority}.`,
    });
  }

  private checkAlarms(): void {
    const alarms = this.member.alarms();
    this.report(alarms.includes('NOSPACE'), 'the alarm NOSPACE stops all puts', () => ({ advice: freeSpace }));
    this.report(alarms.includes('CORRUPT'), 'the alarm CORRUPT stops all writes', () => ({
      advice: 'Run `quorate ctl doctor`.',
    }));
  }

  private report(isPresent: boolean, message: string, fields: () => LogFields): void {
    if (this.begins(isPresent, message)) this.member.logger.warn(message, fields());
  }

  /** Records a state, and tells whether it has begun since the last check. */
  private begins(isPresent: boolean, message: string): boolean {
    const isNew = isPresent && !this.reported.has(message);
    if (isPresent) this.reported.add(message);
    else this.reported.delete(message);
    return isNew;
  }
}
