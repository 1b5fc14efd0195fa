import { type Clock, type Logger, type Metrics, messageOf } from '@quorate/base';

/** The state of a backup. */
export interface BackupStatus {
  /** Everything but the last seconds can be restored, and no snapshot is failing. */
  readonly healthy: boolean;
  /** The folder that the job writes to. It is empty until the job has reached the cluster. */
  readonly timeline: string;
  /** The last revision that can be restored. It is 0 while the timeline has no snapshot. */
  readonly savedRevision: number;
  /** The age of the last moment up to which all changes are saved. It does not grow while a cluster that responds is idle. */
  readonly lagSeconds: number;
  readonly problem?: string;
}

const steps = {
  cluster: 'cannot follow the cluster',
  changes: 'cannot save the changes',
  snapshot: 'cannot save a snapshot',
  users: 'cannot read the users and roles',
  hash: 'cannot save a hash',
  merge: 'cannot merge segments',
  retention: 'cannot list or prune the target',
} as const;

type Step = keyof typeof steps;

/** A lasting problem is logged this often. */
const remindMs = 60_000;
const lagMsMax = 10_000;

/** Collects the progress and the problems of a job, for its log, its metrics and its health. */
export class JobStatus {
  timeline = '';
  /** The segments reach this revision. */
  savedRevision = 0;
  /** The timeline can be restored once its segments reach this revision. */
  restorableRevision = Infinity;
  /** The number of callers that wait for the next segment, which then does not wait for its interval. */
  flushes = 0;
  snapshotProgress: { readonly bytes: number; readonly totalBytes: number } | undefined;
  private readonly deps: { readonly clock: Clock; readonly logger: Logger; readonly metrics: Metrics };
  private readonly intervalMs: number;
  private readonly problems = new Map<Step, { readonly text: string; readonly loggedMs: number }>();
  private safeUntilMs: number;

  constructor(deps: JobStatus['deps'], intervalMs: number) {
    this.deps = deps;
    this.intervalMs = intervalMs;
    this.safeUntilMs = deps.clock.wallMs();
    for (const step of Object.keys(steps)) this.failures(step).add(0);
    this.timelines().add(0);
  }

  private get isRestorable(): boolean {
    return this.savedRevision >= this.restorableRevision;
  }

  get current(): BackupStatus {
    const { timeline, isRestorable, problems } = this;
    const lagMs = Math.max(0, Math.round(this.deps.clock.wallMs() - this.safeUntilMs));
    const isLate = lagMs > lagMsMax + this.intervalMs;
    const failing = problems.get('changes') ?? problems.get('snapshot') ?? problems.get('users');
    const healthy = isRestorable && !isLate && failing === undefined;
    const state = isRestorable
      ? 'the job is behind: the cluster or the target is slow'
      : 'the first snapshot is not complete';
    const problem = (failing ?? [...problems.values()][0])?.text ?? (healthy ? undefined : state);
    const savedRevision = isRestorable ? this.savedRevision : 0;
    return { healthy, timeline, savedRevision, lagSeconds: lagMs / 1000, ...(problem && { problem }) };
  }

  /** Tells whether all changes up to this time can be restored. */
  isSavedAfter(wallMs: number): boolean {
    return this.isRestorable && this.safeUntilMs > wallMs;
  }

  /** Notes that all changes up to this time are in segments. */
  savedUntil(wallMs: number): void {
    if (this.isRestorable) this.safeUntilMs = wallMs;
  }

  savedChanges(bytes: number, hasRevisions: boolean): void {
    this.written('changes').add(bytes);
    const help = 'The time at which the job saved the last change.';
    if (hasRevisions) this.gauge('last_change_timestamp_seconds', help, this.deps.clock.wallMs() / 1000);
  }

  /** @param bytes is 0 for a snapshot of an earlier process */
  savedSnapshot(wallMs: number, bytes: number): void {
    this.written('snapshots').add(bytes);
    this.gauge('last_snapshot_timestamp_seconds', 'The time of the last snapshot.', wallMs / 1000);
  }

  beganTimeline(): void {
    this.timelines().add(1);
  }

  failed(step: Step, error: unknown): void {
    const nowMs = this.deps.clock.nowMs();
    const loggedMs = this.problems.get(step)?.loggedMs ?? -Infinity;
    const isDue = nowMs - loggedMs >= remindMs;
    if (isDue) this.deps.logger.warn(`${steps[step]}, and keeps trying`, { error: messageOf(error) });
    this.problems.set(step, { text: `${steps[step]}: ${messageOf(error)}`, loggedMs: isDue ? nowMs : loggedMs });
    this.failures(step).add(1);
  }

  succeeded(step: Step): void {
    if (this.problems.delete(step)) this.deps.logger.info('a problem has ended', { problem: steps[step] });
  }

  /** Sets the gauges that depend on the time. */
  refreshMetrics(): void {
    const { healthy, savedRevision, lagSeconds } = this.current;
    this.gauge('healthy', 'It is 1 if all but the last seconds can be restored.', Number(healthy));
    this.gauge('saved_revision', 'The last revision that can be restored.', savedRevision);
    this.gauge('lag_seconds', 'The age of the last moment up to which all changes are saved.', lagSeconds);
  }

  private gauge(name: string, help: string, value: number): void {
    this.deps.metrics.gauge(`quorate_backup_${name}`, help).set(value);
  }

  private failures(step: string) {
    return this.deps.metrics.counter('quorate_backup_failures_total', 'Attempts that have failed.', { step });
  }

  private written(kind: string) {
    return this.deps.metrics.counter('quorate_backup_written_bytes_total', 'Bytes written to the target.', { kind });
  }

  private timelines() {
    return this.deps.metrics.counter('quorate_backup_timelines_total', 'Timelines that the job has begun.');
  }
}
