import type { Clock } from '@quorate/base';
import { compareVersions, memberIdText } from '@quorate/state-machine';
import type { ActionLog } from '../actions.ts';
import type { AutopilotOptions, PilotedMember } from '../contract.ts';
import { versionMin } from '../members/hash-comparison.ts';
import type { Verdict } from '../members/judge-hashes.ts';

export interface CorruptAlarmsDeps {
  readonly clock: Clock;
  readonly member: PilotedMember;
  readonly log: ActionLog;
  /** Starts a new comparison of the hashes. */
  readonly compare: () => Promise<Verdict>;
  readonly isStopped: () => boolean;
}

/**
 * A comparison reads all keys on every voter, so a member pauses after one. A follower first leaves this time to the
 * leader.
 */
const pauseElections = 10;
const advice = 'run `quorate ctl doctor`, and `quorate ctl alarm disarm` once the data is right';

/** Ends the CORRUPT alarm of a removed member, once a majority of the remaining voters has the same keys. */
export class CorruptAlarms {
  private readonly deps: CorruptAlarmsDeps;
  private readonly options: AutopilotOptions;
  /** The time since which the alarm of a removed member is active. */
  private sinceMs: number | undefined;
  private comparedMs = Number.NEGATIVE_INFINITY;

  constructor(deps: CorruptAlarmsDeps, options: AutopilotOptions) {
    this.deps = deps;
    this.options = options;
  }

  /** Runs one step of a periodic task. @throws CodedError member/inconsistent */
  async handle(): Promise<void> {
    const { clock, member, log, compare, isStopped } = this.deps;
    // The ids are chosen before the comparison starts, so a removed member never counts for the majority.
    const ids = member.alarmedIds('CORRUPT').filter((id) => this.mayEnd(id));
    const nowMs = clock.nowMs();
    this.sinceMs = ids.length === 0 ? undefined : (this.sinceMs ?? nowMs);
    if (this.sinceMs === undefined) return;
    const lastMs = member.raft.isLeader ? this.comparedMs : Math.max(this.comparedMs, this.sinceMs);
    if (nowMs - lastMs < pauseElections * this.options.electionMs) return;
    const verdict = await compare();
    this.comparedMs = clock.nowMs();
    for (const id of ids) {
      if (isStopped() || !member.alarmedIds('CORRUPT').includes(id)) continue;
      if (verdict !== 'agrees') {
        this.warn(id, 'no majority of the voters has confirmed the keys of this member yet');
        continue;
      }
      const reason = `member ${memberIdText(id)} is removed, and a majority of the voters has the same keys`;
      log.record('disarm-corrupt', reason, { 'alarm-member-id': id });
      await member.disarm('CORRUPT', id);
    }
  }

  private mayEnd(id: bigint): boolean {
    const obstacle = this.obstacleOf(id);
    if (obstacle !== undefined) this.warn(id, obstacle);
    return obstacle === undefined;
  }

  /** Returns why equal hashes would not prove that the damage is gone. */
  private obstacleOf(id: bigint): string | undefined {
    const { cluster } = this.deps.member;
    if (id === 0n) return 'the alarm does not tell which member has the wrong data';
    if (cluster.member(id) !== undefined) return 'the member with the alarm has not been replaced';
    if (!cluster.isRemoved(id)) return 'the alarm is from before a restore, so all members may have the wrong data';
    if (compareVersions(cluster.version ?? '0.0.0', versionMin) < 0)
      return `hashes are comparable only from cluster version ${versionMin} on`;
    return undefined;
  }

  private warn(id: bigint, reason: string): void {
    this.deps.log.warn('leaves alarm CORRUPT active', { 'alarm-member-id': id, reason, advice });
  }
}
