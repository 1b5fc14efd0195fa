import { backoffMs, type Clock, type Logger, type Metrics, messageOf } from '@quorate/base';
import type { Scope } from './scope.ts';

const steps = {
  cluster: 'cannot follow the cluster',
  member: 'cannot trust the data of its member',
  endpoints: 'cannot tell which cluster to save',
  changes: 'cannot save the changes',
  snapshot: 'cannot save a snapshot',
  manifest: 'cannot save the manifest',
  users: 'cannot read the users and roles',
  hash: 'cannot save a hash',
  merge: 'cannot merge segments',
  check: 'cannot read the backup back',
  retention: 'cannot list or prune the target',
} as const;

export type Step = keyof typeof steps;

/** A lasting problem is logged this often. */
const remindMs = 60_000;
const retryMsMax = 5_000;

/** Collects the problems of a job, and writes its log lines and metrics about them. */
export class JobReport {
  private readonly deps: { readonly clock: Clock; readonly logger: Logger; readonly metrics: Metrics };
  private readonly retryMs: number;
  private readonly current = new Map<Step, { readonly text: string; readonly loggedMs: number }>();

  constructor(deps: JobReport['deps'], retryMs: number) {
    this.deps = deps;
    this.retryMs = retryMs;
    for (const step of Object.keys(steps)) this.failures(step).add(0);
    this.timelines().add(0);
    this.foundLosses(0);
    this.damagedFiles().add(0);
    this.lastCheck(0);
  }

  /** The steps whose last attempt has failed, with the reasons. */
  get problems(): ReadonlyMap<Step, { readonly text: string }> {
    return this.current;
  }

  /** Runs a step once. @returns whether it has succeeded @throws the reason why the scope has ended */
  async attempt(step: Step, { signal }: Scope, work: () => Promise<unknown>): Promise<boolean> {
    try {
      await work();
      this.succeeded(step);
      return true;
    } catch (error) {
      signal.throwIfAborted();
      this.failed(step, error);
      return false;
    }
  }

  /** Repeats a step until it succeeds. @throws the reason why the scope has ended */
  async retry(step: Step, scope: Scope, work: () => Promise<unknown>): Promise<void> {
    for (let failures = 1; !(await this.attempt(step, scope, work)); failures++) {
      await scope.for(backoffMs(this.retryMs, failures, retryMsMax));
    }
  }

  failed(step: Step, error: unknown): void {
    const nowMs = this.deps.clock.nowMs();
    const loggedMs = this.current.get(step)?.loggedMs ?? -Infinity;
    const isDue = nowMs - loggedMs >= remindMs;
    if (isDue) this.deps.logger.warn(`${steps[step]}, and keeps trying`, { error: messageOf(error) });
    this.current.set(step, { text: `${steps[step]}: ${messageOf(error)}`, loggedMs: isDue ? nowMs : loggedMs });
    this.failures(step).add(1);
  }

  succeeded(step: Step): void {
    if (this.current.delete(step)) this.deps.logger.info('a problem has ended', { problem: steps[step] });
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

  foundLosses(count: number): void {
    this.gauge(
      'losses',
      'The number of snapshots and ranges of changes that are missing or unreadable in the backup.',
      count,
    );
  }

  foundDamage(error: unknown): void {
    this.deps.logger.error('a file of the backup is damaged; see `quorate backup verify --all`', {
      error: messageOf(error),
    });
    this.damagedFiles().add(1);
  }

  checked(): void {
    this.lastCheck(this.deps.clock.wallMs() / 1000);
  }

  /** Sets the gauges that depend on the time. */
  showStatus(healthy: boolean, savedRevision: number, lagSeconds: number): void {
    this.gauge('healthy', '1 if the backup has all changes except those of the last few seconds.', Number(healthy));
    this.gauge('check_failed', '1 if the job cannot read its files back.', Number(this.current.has('check')));
    this.gauge('saved_revision', 'The last revision that can be restored.', savedRevision);
    this.gauge('lag_seconds', 'All changes that are older than this number of seconds are saved.', lagSeconds);
  }

  private gauge(name: string, help: string, value: number): void {
    this.deps.metrics.gauge(`quorate_backup_${name}`, help).set(value);
  }

  private lastCheck(seconds: number): void {
    const help = 'The time at which the job last read its newest snapshot back and found it intact, or 0.';
    this.gauge('last_check_timestamp_seconds', help, seconds);
  }

  private damagedFiles() {
    return this.deps.metrics.counter('quorate_backup_damaged_files_total', 'Files that the job has found damaged.');
  }

  private failures(step: string) {
    return this.deps.metrics.counter('quorate_backup_failures_total', 'Attempts that have failed.', { step });
  }

  private written(kind: string) {
    return this.deps.metrics.counter(
      'quorate_backup_written_bytes_total',
      'Bytes written to the backup directory or bucket.',
      { kind },
    );
  }

  private timelines() {
    return this.deps.metrics.counter(
      'quorate_backup_timelines_total',
      'The number of timelines (unbroken histories of a cluster) that the job has begun.',
    );
  }
}
