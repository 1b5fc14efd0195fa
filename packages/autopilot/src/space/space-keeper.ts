import { errors } from '@quorate/api';
import { delay, humanBytes } from '@quorate/base';
import type { MvccStore, Quota } from '@quorate/state-machine';
import { isWorthShrinking } from '@quorate/storage';
import type { ActionLog } from '../actions.ts';
import type { AutopilotDeps, PilotedMember } from '../contract.ts';
import type { StepRunner } from '../step-runner.ts';
import {
  type Compaction,
  calmShare,
  decideCompaction,
  decideIndexCompaction,
  freeShare,
  isFull,
  type Usage,
} from './decide-compaction.ts';
import type { HistorySize } from './history-size.ts';
import { compactionLimits } from './voter-limits.ts';

export interface SpaceKeeperDeps extends AutopilotDeps {
  readonly member: PilotedMember;
  readonly log: ActionLog;
  readonly quota: Quota;
  readonly index: Usage;
  /** It is undefined if the operator has configured the retention. */
  readonly history: HistorySize | undefined;
  readonly isStopped: () => boolean;
}

export interface SpaceKeeperOptions {
  readonly electionMs: number;
  /** History has no retention, and stays for as long as the quota and the memory allow. */
  readonly keepsOldHistory?: boolean;
}

/** The pause between two compactions of history that is older than the retention. */
const compactionPauseMs = 300_000;
const mergePauseMs = 60_000;

/**
 * Keeps the database of this member within its quota, and its key index within its memory. Each method is one step of a
 * periodic task.
 */
export class SpaceKeeper {
  private readonly deps: SpaceKeeperDeps;
  private readonly options: SpaceKeeperOptions;
  private compactedMs = Number.NEGATIVE_INFINITY;
  private decidedMs = Number.NEGATIVE_INFINITY;
  /** The time since which an early compaction is due. */
  private dueSinceMs: number | undefined;
  /** The compacted revision and the time of the last attempt to shrink the file. */
  private shrunk = { revision: -1, timeMs: Number.NEGATIVE_INFINITY };
  /** The compacted bytes of each store at the last attempt to shrink its file. */
  private readonly mergedBytes = new WeakMap<MvccStore, number>();

  constructor(deps: SpaceKeeperDeps, options: SpaceKeeperOptions) {
    this.deps = deps;
    this.options = options;
  }

  startCompactions(steps: StepRunner): void {
    const { history } = this.deps;
    const { electionMs } = this.options;
    if (history === undefined) return;
    history.sample();
    steps.every(electionMs, () => history.sample());
    steps.every(electionMs / 10, () => (this.mayCompact(history) ? this.compact(history) : undefined));
  }

  /**
   * Tells whether {@link compact} may have work. Far below the quota, only the age of the history counts, and a
   * decision in each election timeout is enough.
   */
  mayCompact(history: HistorySize): boolean {
    const { clock, member } = this.deps;
    const { compactRevision, backend } = member.store();
    return (
      compactRevision !== history.settledRevision ||
      backend.sizeInUse() >= calmShare * compactionLimits(this.deps).quotaBytes ||
      this.isIndexNear ||
      this.dueSinceMs !== undefined ||
      clock.nowMs() - this.decidedMs >= this.options.electionMs
    );
  }

  private get isIndexNear(): boolean {
    return this.deps.index.inUseBytes >= calmShare * compactionLimits(this.deps).indexBytes;
  }

  async compact(history: HistorySize): Promise<void> {
    const { clock, member, index, log, isStopped } = this.deps;
    if (member.store().compactRevision !== history.settledRevision) {
      await this.settle(history);
      // The index cannot wait until an open snapshot has released the pages of the last compaction.
      if (isStopped() || !this.isIndexNear) return;
    }
    let compaction = this.decide(history);
    const nowMs = clock.nowMs();
    this.decidedMs = nowMs;
    this.dueSinceMs = compaction?.isEarly === true ? (this.dueSinceMs ?? nowMs) : undefined;
    if (this.dueSinceMs !== undefined && !member.raft.isLeader) {
      // A follower steps in only if the leader does not: that has another size, a larger quota or no autopilot.
      if (nowMs - this.dueSinceMs < this.options.electionMs) return;
      // The entries that a follower still lacks may contain a compaction.
      if (!(await member.catchUp()) || isStopped()) return;
      compaction = this.decide(history);
    }
    if (compaction === undefined) return;
    const { revision, isEarly } = compaction;
    if (isEarly) {
      const { quotaBytes, indexBytes } = compactionLimits(this.deps);
      const inUse = compaction.isForIndex
        ? `the key index uses ${humanBytes(index.inUseBytes)} of its ${humanBytes(indexBytes)} of memory`
        : `${humanBytes(member.store().backend.sizeInUse())} of the quota of ${humanBytes(quotaBytes)} are in use`;
      const reason = history.clientCompacts ? `${inUse}, so writes cannot wait for the compaction of a client` : inUse;
      log.record(this.options.keepsOldHistory ? 'compact' : 'compact-early', reason, { revision });
    } else {
      if (this.options.keepsOldHistory || !member.raft.isLeader || nowMs - this.compactedMs < compactionPauseMs) return;
      log.record('compact', 'it is older than an hour', { revision });
    }
    this.compactedMs = nowMs;
    const error = await member.compact(revision);
    if (error !== undefined && error !== 'ErrGRPCCompacted')
      log.warn('failed to compact', { error: errors[error].message });
  }

  private decide(history: HistorySize): Compaction | undefined {
    const { member, index } = this.deps;
    const { compactRevision, descent, superseded, backend } = member.store();
    history.sample();
    // Compactions fail while the alarm CORRUPT is active.
    if (member.alarmedIds('CORRUPT').length > 0) return undefined;
    const { samples } = history;
    // A member that is alone can wait as long as for a client. Other members may count the history against their quota.
    const clientCompacts =
      history.clientCompacts || (this.options.keepsOldHistory === true && member.cluster.members.length === 1);
    const { quotaBytes, indexBytes: limitBytes } = compactionLimits(this.deps);
    const sizes = { inUseBytes: backend.sizeInUse(), quotaBytes };
    const usage = { inUseBytes: index.inUseBytes, historyBytes: index.historyBytes, limitBytes };
    const view = { samples, clientCompacts, compactRevision, descent, superseded, ...sizes };
    const forIndex = history.isCompacting ? undefined : decideIndexCompaction(view, usage);
    return forIndex ?? (compactRevision === history.settledRevision ? decideCompaction(view) : undefined);
  }

  /**
   * Waits until the last compaction, whoever has requested it, shows in the size. Open snapshots keep the freed pages
   * in use.
   */
  private async settle(history: HistorySize): Promise<void> {
    const { clock, member, quota, isStopped } = this.deps;
    const store = member.store();
    const { compactRevision, backend } = store;
    const { compactedBytes } = store.superseded;
    if (history.isCompacting) this.dueSinceMs = undefined;
    await store.whenCompacted();
    history.finish(store, compactRevision);
    await delay(clock, this.options.electionMs / 10);
    if (isStopped() || store !== member.store() || backend.openReads() > 1) return;
    await backend.commit();
    if (isStopped() || store !== member.store()) return;
    // Where live records lie between the compacted ones, only a merge of the pages frees the space.
    const isWorthMerging = compactedBytes - (this.mergedBytes.get(store) ?? 0) >= freeShare * quota.bytes;
    if (isWorthMerging && isFull(backend.sizeInUse(), quota.bytes)) await this.shrinkFile(store, compactedBytes);
    if (store === member.store()) history.settle(compactRevision, compactedBytes);
  }

  async shrink(): Promise<void> {
    const { clock, member, isStopped } = this.deps;
    const store = member.store();
    await store.whenCompacted();
    const { backend } = store;
    if (isStopped() || store !== member.store()) return;
    // A compaction leaves pages half empty, which count as in use.
    const mayMerge =
      store.compactRevision !== this.shrunk.revision && clock.nowMs() - this.shrunk.timeMs >= mergePauseMs;
    if (mayMerge || isWorthShrinking(backend.size(), backend.sizeInUse(), this.deps.shrinkSlackBytes))
      await this.shrinkFile(store, store.superseded.compactedBytes);
  }

  private async shrinkFile(store: MvccStore, compactedBytes: number): Promise<void> {
    const { clock, log } = this.deps;
    const { backend } = store;
    const inUseBytes = backend.sizeInUse();
    this.shrunk = { revision: store.compactRevision, timeMs: clock.nowMs() };
    this.mergedBytes.set(store, compactedBytes);
    const { bytesBefore, bytesAfter } = await backend.shrink();
    if (bytesAfter >= bytesBefore) return;
    const reason = `only ${humanBytes(Math.min(inUseBytes, bytesAfter))} of ${humanBytes(bytesBefore)} were needed`;
    log.record('shrink', reason, { 'size-bytes': bytesAfter });
  }
}
