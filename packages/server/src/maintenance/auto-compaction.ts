import { type Descent, errors, etcdserverpb, revisionBefore } from '@quorate/api';
import { type Clock, type Logger, PeriodicTask } from '@quorate/base';
import { formatDuration } from '@quorate/text-formats';
import { compactAttributes, type RequestSpans } from '../calls/request-spans.ts';
import type { CompactionPolicy } from '../config/compaction-policy.ts';
import { type Proposals, proposeCompaction } from '../replica/proposals.ts';

export interface AutoCompactionDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly proposals: Proposals;
  readonly isLeader: () => boolean;
  readonly spans?: RequestSpans | undefined;
  /** Returns the current revision of the store. */
  readonly revision: () => number;
  readonly descent: () => Descent;
}

/** Compacts the store automatically while this member is the leader. */
export interface AutoCompaction {
  start(): void;
  stop(): void;
}

export function makeAutoCompaction(deps: AutoCompactionDeps, policy: CompactionPolicy): AutoCompaction {
  return policy.mode === 'periodic'
    ? new PeriodicCompaction(deps, policy.retentionMs)
    : new RevisionCompaction(deps, policy.retention);
}

const intervalMsMax = 3_600_000;
const samplesPerInterval = 10;
const revisionCheckMs = 5 * 60_000;

/**
 * Compacts revisions that are older than the retention and, as in etcd, one sample. Every member samples the revision
 * ten times in each interval (the retention, at most an hour), so that a new leader knows at once which revision to
 * compact to. The first compaction runs after one full retention, the next ones after one interval each. A failed
 * compaction is retried at the next sample.
 */
class PeriodicCompaction implements AutoCompaction {
  private readonly deps: AutoCompactionDeps;
  private readonly retentionMs: number;
  private readonly intervalMs: number;
  private readonly sampleMs: number;
  private readonly sampling: PeriodicTask;
  /** The sampled revisions. Once there are enough, the first one is older than the retention. */
  private readonly revisions: number[] = [];
  private readonly revisionsMax: number;
  private lastRevision = 0;
  private lastSuccessMs = 0;
  /** The time between the last successful compaction, or the start, and the next one. */
  private pauseMs: number;

  constructor(deps: AutoCompactionDeps, retentionMs: number) {
    this.deps = deps;
    this.retentionMs = retentionMs;
    this.intervalMs = Math.min(retentionMs, intervalMsMax);
    this.sampleMs = this.intervalMs / samplesPerInterval;
    this.revisionsMax = Math.floor(retentionMs / this.sampleMs) + 1;
    this.pauseMs = retentionMs;
    this.sampling = new PeriodicTask(deps.clock, this.sampleMs, async () => {
      await this.compactWhenDue();
      this.sample();
    });
  }

  start(): void {
    this.lastSuccessMs = this.deps.clock.nowMs();
    this.sample();
    this.sampling.start();
  }

  stop(): void {
    this.sampling.stop();
  }

  private sample(): void {
    this.revisions.push(this.deps.revision());
    if (this.revisions.length > this.revisionsMax) this.revisions.shift();
  }

  private async compactWhenDue(): Promise<void> {
    const { clock, isLeader } = this.deps;
    const revision = this.revisions[0] as number;
    if (!isLeader() || revision === this.lastRevision || clock.nowMs() - this.lastSuccessMs < this.pauseMs) return;
    this.pauseMs = this.intervalMs;
    const settings = { 'compact-period': formatDuration(this.retentionMs) };
    if (!(await compact(this.deps, 'periodic', revision, settings, this.sampleMs))) return;
    this.lastRevision = revision;
    this.lastSuccessMs = clock.nowMs();
  }
}

/** Keeps a number of revisions, of which none lies in the gap of a restore. It checks every five minutes. */
class RevisionCompaction implements AutoCompaction {
  private readonly deps: AutoCompactionDeps;
  private readonly retention: number;
  private readonly checking: PeriodicTask;
  private lastRevision = 0;

  constructor(deps: AutoCompactionDeps, retention: number) {
    this.deps = deps;
    this.retention = retention;
    this.checking = new PeriodicTask(deps.clock, revisionCheckMs, () => this.compactWhenDue());
  }

  start(): void {
    this.checking.start();
  }

  stop(): void {
    this.checking.stop();
  }

  private async compactWhenDue(): Promise<void> {
    const revision = revisionBefore(this.deps.descent(), this.deps.revision(), this.retention);
    if (!this.deps.isLeader() || revision <= 0 || revision === this.lastRevision) return;
    const settings = { 'revision-compaction-retention': this.retention };
    if (await compact(this.deps, 'revision', revision, settings, revisionCheckMs)) this.lastRevision = revision;
  }
}

/**
 * Proposes a compaction and logs it. Returns false when it has failed. A revision that is already compacted counts as
 * success.
 */
async function compact(
  { proposals, logger, clock, spans }: AutoCompactionDeps,
  mode: 'periodic' | 'revision',
  revision: number,
  settings: Readonly<Record<string, string | number>>,
  retryMs: number,
): Promise<boolean> {
  const fields = { revision, ...settings };
  logger.info(`starting auto ${mode} compaction`, fields);
  const startedMs = clock.nowMs();
  const request = etcdserverpb.CompactionRequest.create({ revision });
  const span = spans?.begin(undefined, 'compact', request, compactAttributes);
  const error = await proposeCompaction(proposals, revision);
  span?.end();
  if (error === undefined || error === 'ErrGRPCCompacted') {
    logger.info(`completed auto ${mode} compaction`, { ...fields, took: formatDuration(clock.nowMs() - startedMs) });
    return true;
  }
  const failure = { ...fields, 'retry-interval': formatDuration(retryMs), error: errors[error].message };
  logger.warn(`failed auto ${mode} compaction`, failure);
  return false;
}
