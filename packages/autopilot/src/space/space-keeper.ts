import { errors } from '@quorate/api';
import { delay, humanBytes } from '@quorate/base';
import type { Quota } from '@quorate/state-machine';
import { isWorthShrinking } from '@quorate/storage';
import type { ActionLog } from '../actions.ts';
import type { AutopilotDeps, AutopilotOptions, PilotedMember } from '../contract.ts';
import { decideCompaction } from './decide-compaction.ts';
import type { HistorySize } from './history-size.ts';
import { largestPrefixes } from './largest-prefixes.ts';

export interface SpaceKeeperDeps extends AutopilotDeps {
  readonly member: PilotedMember;
  readonly log: ActionLog;
  readonly quota: Quota;
  /** It is undefined if the operator has configured the retention. */
  readonly history: HistorySize | undefined;
  readonly isStopped: () => boolean;
}

/** The pause between two compactions of history that is older than the retention. */
const compactionPauseMs = 300_000;
const mergePauseMs = 60_000;
/** This share of the quota must be free before the alarm ends. Otherwise the next writes would raise it again. */
const freeShare = 0.02;

/** Keeps the database of this member within its quota. Each method is one step of a periodic task. */
export class SpaceKeeper {
  private readonly deps: SpaceKeeperDeps;
  private readonly options: AutopilotOptions;
  private compactedMs = Number.NEGATIVE_INFINITY;
  /** The time since which an early compaction is due. */
  private dueSinceMs: number | undefined;
  /** The compacted revision and the time of the last attempt to shrink the file. */
  private shrunk = { revision: -1, timeMs: Number.NEGATIVE_INFINITY };
  private hasReportedPrefixes = false;

  constructor(deps: SpaceKeeperDeps, options: AutopilotOptions) {
    this.deps = deps;
    this.options = options;
  }

  async compact(history: HistorySize): Promise<void> {
    const { clock, member, quota, log } = this.deps;
    const store = member.store();
    const { compactRevision } = store;
    if (compactRevision !== history.settledRevision) return this.settle(history);
    history.sample();
    const inUseBytes = store.backend.sizeInUse();
    const compaction = decideCompaction({
      ...{ samples: history.samples, compactRevision, inUseBytes, quotaBytes: quota.bytes },
      historyBytes: Math.min(history.bytes(), inUseBytes),
      hasNoSpace: member.noSpaceIds().includes(member.memberId),
    });
    const nowMs = clock.nowMs();
    this.dueSinceMs = compaction?.isEarly === true ? (this.dueSinceMs ?? nowMs) : undefined;
    if (compaction === undefined) return;
    const { revision, isEarly } = compaction;
    if (isEarly) {
      // A follower steps in only if the leader does not: that has another size, another quota or no autopilot.
      if (!member.raft.isLeader && nowMs - (this.dueSinceMs as number) < this.options.electionMs) return;
      const reason = `${humanBytes(inUseBytes)} of the quota of ${humanBytes(quota.bytes)} are in use`;
      log.record('compact-early', reason, { revision });
    } else {
      if (!member.raft.isLeader || nowMs - this.compactedMs < compactionPauseMs) return;
      log.record('compact', 'it is older than an hour', { revision });
    }
    this.compactedMs = nowMs;
    const error = await member.compact(revision);
    if (error !== undefined && error !== 'ErrGRPCCompacted')
      log.warn('failed to compact', { error: errors[error].message });
  }

  /** Waits until the last compaction, whoever has requested it, shows in the size. Open snapshots keep the freed pages in use. */
  private async settle(history: HistorySize): Promise<void> {
    const { clock, member, isStopped } = this.deps;
    const store = member.store();
    const { compactRevision, backend } = store;
    this.dueSinceMs = undefined;
    await store.whenCompacted();
    await delay(clock, this.options.electionMs / 10);
    if (isStopped() || store !== member.store() || backend.openReads() > 1) return;
    await backend.commit();
    if (store === member.store()) history.settle(compactRevision);
  }

  async shrink(): Promise<void> {
    const { clock, member, log, isStopped } = this.deps;
    const store = member.store();
    await store.whenCompacted();
    const { backend } = store;
    if (isStopped() || store !== member.store()) return;
    const inUseBytes = backend.sizeInUse();
    // A compaction leaves pages half empty, which count as in use.
    const mayMerge =
      store.compactRevision !== this.shrunk.revision && clock.nowMs() - this.shrunk.timeMs >= mergePauseMs;
    if (!mayMerge && !isWorthShrinking(backend.size(), inUseBytes, this.deps.shrinkSlackBytes)) return;
    this.shrunk = { revision: store.compactRevision, timeMs: clock.nowMs() };
    const { bytesBefore, bytesAfter } = await backend.shrink();
    if (bytesAfter >= bytesBefore) return;
    const reason = `only ${humanBytes(Math.min(inUseBytes, bytesAfter))} of ${humanBytes(bytesBefore)} were needed`;
    log.record('shrink', reason, { 'size-bytes': bytesAfter });
  }

  /** Ends the alarms of this member and of former ones once there is space, and otherwise says what takes it. */
  async handleNoSpace(): Promise<void> {
    const { member, quota, log, logger, isStopped } = this.deps;
    const ids = member.noSpaceIds().filter((id) => id === member.memberId || member.cluster.member(id) === undefined);
    if (ids.length === 0) this.hasReportedPrefixes = false;
    else if (this.hasSpace()) {
      for (const id of ids) {
        log.record('disarm', 'the data fits into the quota again', { 'alarm-member-id': id });
        await member.disarmNoSpace(id);
      }
    } else if (!this.hasReportedPrefixes && this.isHistoryGone()) {
      this.hasReportedPrefixes = true;
      const store = member.store();
      logger.error('autopilot cannot free enough space; delete keys, or raise --quota-backend-bytes', {
        'quota-size': humanBytes(quota.bytes),
        'largest-prefixes': await largestPrefixes(store, () => isStopped() || store !== member.store()),
      });
    }
  }

  private hasSpace(): boolean {
    const { member, quota } = this.deps;
    return member.store().backend.sizeInUse() < (1 - freeShare) * quota.bytes;
  }

  private isHistoryGone(): boolean {
    const { history, member } = this.deps;
    return history === undefined || history.settledRevision >= member.store().currentRevision;
  }
}
