import { humanBytes } from '@quorate/base';
import { memberIdText } from '@quorate/state-machine';
import { isFull } from '../space/decide-compaction.ts';
import { largestPrefixes } from '../space/largest-prefixes.ts';
import type { SpaceKeeperDeps, SpaceKeeperOptions } from '../space/space-keeper.ts';
import type { StepRunner } from '../step-runner.ts';
import { disarmNoSpace } from './disarm-no-space.ts';

/**
 * A member has this time to end its own alarm, also across a restart. It limits how often an unsteady member makes the
 * alarm flap.
 */
const patienceElections = 5;

/**
 * Ends NOSPACE alarms when this member has space. The leader also decides for a member that does not work, which raises
 * the alarm again if it returns and is still full.
 */
export class NoSpaceAlarms {
  private readonly deps: SpaceKeeperDeps;
  private readonly options: SpaceKeeperOptions;
  /**
   * Holds the other members with an alarm while this member leads, and the time since which each works or does
   * not.
   */
  private others = new Map<bigint, { readonly isWorking: boolean; readonly sinceMs: number }>();
  private hasReportedPrefixes = false;

  constructor(deps: SpaceKeeperDeps, options: SpaceKeeperOptions) {
    this.deps = deps;
    this.options = options;
  }

  start(steps: StepRunner): void {
    steps.every(this.options.electionMs / 2, () => this.handle());
  }

  /** Runs one step of a periodic task. */
  async handle(): Promise<void> {
    const { member, log } = this.deps;
    const ids = member.alarmedIds('NOSPACE');
    this.observeOthers(ids);
    if (ids.length === 0) {
      this.hasReportedPrefixes = false;
      return;
    }
    const hasSpace = () => this.hasSpace();
    if (!hasSpace()) return this.reportPrefixes();
    for (const id of ids.filter((each) => this.others.get(each)?.isWorking === true && this.isLasting(each))) {
      log.warn('leaves alarm NOSPACE to the member that raised it', {
        'alarm-member-id': id,
        reason: 'that member runs, and is full or has no autopilot; `quorate ctl doctor` prints what to do',
      });
    }
    await disarmNoSpace(member, {
      hasSpace,
      decidesFor: (id) => this.others.get(id)?.isWorking === false && this.isLasting(id),
      onDisarm: (id) => log.record('disarm', this.reasonToDisarm(id), { 'alarm-member-id': id }),
      onFailure: (id, error) => log.warn('failed to disarm alarm NOSPACE', { 'alarm-member-id': id, error }),
    });
  }

  private hasSpace(): boolean {
    const { member, quota, history } = this.deps;
    const inUseBytes = member.store().backend.sizeInUse();
    const votersBytes = member.voterLimits()?.quotaBytes ?? 0;
    if (history === undefined || votersBytes <= quota.bytes) return !isFull(inUseBytes, quota.bytes);
    // A member with a smaller quota does not compact, so only the live data counts against that quota.
    return !isFull(history.liveBytes(inUseBytes), quota.bytes) && !isFull(inUseBytes, votersBytes);
  }

  private observeOthers(ids: readonly bigint[]): void {
    const { clock, member } = this.deps;
    const before = this.others;
    this.others = new Map();
    if (!member.raft.isLeader) return;
    for (const id of ids.filter((each) => each !== member.memberId && member.cluster.member(each) !== undefined)) {
      const isWorking = member.isWorking(id);
      const last = before.get(id);
      this.others.set(id, last?.isWorking === isWorking ? last : { isWorking, sinceMs: clock.nowMs() });
    }
  }

  private isLasting(id: bigint): boolean {
    const nowMs = this.deps.clock.nowMs();
    return nowMs - (this.others.get(id)?.sinceMs ?? nowMs) >= patienceElections * this.options.electionMs;
  }

  private reasonToDisarm(id: bigint): string {
    if (!this.others.has(id)) return 'the data fits into the quota again';
    return `member ${memberIdText(id)} is down or stores no entries, and the data of the leader fits into the quota`;
  }

  /** Says once what takes the space, as soon as no compaction can help. */
  private async reportPrefixes(): Promise<void> {
    const { member, quota, history, logger, log, isStopped } = this.deps;
    const isSmaller = quota.bytes < (member.voterLimits()?.quotaBytes ?? 0);
    if (this.hasReportedPrefixes || (!isSmaller && (history?.bytes() ?? 0) > 0)) return;
    this.hasReportedPrefixes = true;
    if (isSmaller) {
      const text = `${log.actor} cannot free enough space; restart this member with the --quota-backend-bytes of the voters`;
      return logger.error(text, { 'quota-size': humanBytes(quota.bytes) });
    }
    const store = member.store();
    logger.error(`${log.actor} cannot free enough space; delete keys, or raise --quota-backend-bytes`, {
      'quota-size': humanBytes(quota.bytes),
      'largest-prefixes': await largestPrefixes(store, () => isStopped() || store !== member.store()),
    });
  }
}
