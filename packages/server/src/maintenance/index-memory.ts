import type { HistorySize, VoterLimits } from '@quorate/autopilot';
import { type Logger, limitRemedies } from '@quorate/base';
import type { Lessor, MvccStore } from '@quorate/state-machine';
import type { MetricsRegistry } from '@quorate/telemetry';
import type { MemoryBudget } from '../config/memory-budget.ts';
import type { MemberPart } from '../contracts/member-part.ts';
import { addsData } from './adds-data.ts';

export interface IndexMemoryDeps {
  readonly logger: Logger;
  readonly metrics: MetricsRegistry;
  readonly store: () => MvccStore;
  readonly lessor: Pick<Lessor, 'size'>;
  /** It is undefined unless the autopilot compacts. */
  readonly history: Pick<HistorySize, 'isCompacting'> | undefined;
  readonly voterLimits?: () => VoterLimits | undefined;
}

const leaseBytes = 400;
/** A member that installs a snapshot has two indexes. */
const warningShare = 0.5;
/** A level ends only this far below its beginning, so that the log does not alternate. */
const endShare = 0.95;

type Level = 'normal' | 'high' | 'full';

/**
 * Watches the memory of the key index and the leases. Unlike a cache they cannot shrink to fit, and a member that has
 * too little memory for them cannot start again.
 */
export class IndexMemory implements MemberPart {
  private readonly deps: IndexMemoryDeps;
  private readonly budget: Pick<MemoryBudget, 'indexBytes' | 'limitBytes'>;
  private level: Level = 'normal';

  constructor(deps: IndexMemoryDeps, budget: Pick<MemoryBudget, 'indexBytes' | 'limitBytes'>) {
    this.deps = deps;
    this.budget = budget;
    const { metrics } = deps;
    const orZero = (bytes: number) => (Number.isFinite(bytes) ? bytes : 0);
    metrics
      .gauge('quorate_memory_limit_bytes', 'The memory that the member may use; 0 without a limit.')
      .set(orZero(budget.limitBytes));
    metrics
      .gauge(
        'quorate_memory_index_limit_bytes',
        'The memory that the key index and the leases may use; 0 without a limit.',
      )
      .set(orZero(budget.indexBytes));
    const used = metrics.gauge('quorate_memory_index_bytes', 'The estimated memory of the key index and the leases.');
    metrics.onScrape(() => used.set(this.inUseBytes));
  }

  get inUseBytes(): number {
    return this.deps.store().indexBytes + this.deps.lessor.size * leaseBytes;
  }

  get historyBytes(): number {
    return this.deps.store().index.historyBytes;
  }

  get limitBytes(): number {
    return this.budget.indexBytes;
  }

  /** Tells whether this member compacts when its index is full. It does not if most voters have more memory. */
  private get compacts(): boolean {
    const { history, voterLimits } = this.deps;
    return history !== undefined && (voterLimits?.()?.indexBytes ?? 0) <= this.limitBytes;
  }

  start(): void {
    this.entriesApplied();
  }

  entriesApplied(): void {
    const { indexBytes, limitBytes } = this.budget;
    if (!Number.isFinite(indexBytes)) return;
    const bytes = this.inUseBytes;
    const lastingBytes = this.compacts ? bytes - this.historyBytes : bytes;
    const threshold = (share: number, wasAbove: boolean) => indexBytes * share * (wasAbove ? endShare : 1);
    const isHigh = bytes >= threshold(warningShare, this.level !== 'normal');
    const level = lastingBytes >= threshold(1, this.level === 'full') ? 'full' : isHigh ? 'high' : 'normal';
    if (level === this.level) return;
    this.level = level;
    const { logger } = this.deps;
    const fields = { 'index-bytes': bytes, 'index-limit-bytes': indexBytes, 'memory-limit-bytes': limitBytes };
    const hint = this.compacts
      ? 'The member compacts the history by itself. If this warning stays, restart the member with a higher memory limit, or delete keys.'
      : limitRemedies['key-index'];
    if (level === 'full') logger.error('the key index has used up its memory; refusing new keys', { ...fields, hint });
    else if (level === 'high') logger.warn('the key index uses more than half of its memory', { ...fields, hint });
    else logger.info('the key index has enough memory again', fields);
  }

  /** Tells whether there is memory for new keys: now, after a compaction of the autopilot, or not at all. */
  availability(): 'available' | 'after-compaction' | 'none' {
    if (this.level === 'normal') return 'available';
    // A compaction frees the memory after its entry is applied.
    if (this.level === 'full' || !this.compacts) this.entriesApplied();
    if (this.level === 'full') return 'none';
    const { history, store } = this.deps;
    if (history === undefined || this.inUseBytes < this.limitBytes) return 'available';
    // No compaction frees the keys that the newest revision has deleted, so another write must come first.
    return history.isCompacting || store().superseded.bytes > 0 ? 'after-compaction' : 'available';
  }

  /** Returns whether a request would add a key or a lease. */
  growsBy(field: number, request: Uint8Array): boolean {
    const { index } = this.deps.store();
    return addsData(field, request, (key) => index.find(key) === 0);
  }
}
