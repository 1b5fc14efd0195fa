import { assert, backoffMs, hasCode, unreachable } from '@quorate/base';
import { formatDuration } from '@quorate/text-formats';
import { Succession } from '../catalog/succession.ts';
import { WallClock } from './clocks.ts';
import { ClusterReads, isDenied } from './cluster-reads.ts';
import { compareEndpoints } from './compare-endpoints.ts';
import type { JobContext, JobDeps, JobOptions } from './contract.ts';
import { findStart, logTimelineEnd, type Previous } from './find-start.ts';
import { type BackupStatus, type Progress, statusOf, unsavedUsers } from './health.ts';
import { JobReport } from './job-report.ts';
import { loadCheckedCatalog } from './load-checked-catalog.ts';
import { OpenTimeline, reportClusterError } from './open-timeline.ts';
import type { SnapshotProgress } from './save-snapshot.ts';
import { Scope } from './scope.ts';

const retryMsMax = 2_000;
/** Timelines that end before their first snapshot follow each other at least this slowly in the end. */
const timelineRetryMsMax = 30_000;
const pollMs = 10;
/** A stop waits this many times as long while it saves a snapshot. */
const snapshotPatience = 4;
const corruptAttemptsMax = 4;
const dayMs = 86_400_000;

type State =
  /** The job looks for its first timeline. Wrong settings end it. */
  | { readonly name: 'starting'; readonly sinceMs: number }
  | { readonly name: 'following'; readonly timeline: OpenTimeline }
  /** The cluster does not continue the timeline, so the job saves the rest of it and looks for the next one. */
  | { readonly name: 'changing'; readonly timeline: OpenTimeline }
  | { readonly name: 'stopped'; readonly progress: Progress };

const successors: Readonly<Record<State['name'], readonly State['name'][]>> = {
  starting: ['following', 'stopped'],
  following: ['changing', 'stopped'],
  changing: ['following', 'stopped'],
  stopped: [],
};

/** Writes whole days as such, because a retention is usually given in them. */
function longDuration(ms: number): string {
  if (ms === Infinity) return 'unlimited';
  const days = Math.floor(ms / dayMs);
  const rest = days > 0 && ms % dayMs === 0 ? [] : [formatDuration(ms % dayMs)];
  return [...(days === 0 ? [] : [`${days} ${days === 1 ? 'day' : 'days'}`]), ...rest].join(' ');
}

/**
 * Saves a cluster until it is stopped. Every file has a name of its own and never changes, so jobs that share a target
 * need no lock, and a job that is killed leaves nothing to repair.
 */
export class BackupJob {
  /** Resolves when the job has a timeline. Rejects if the target or the credentials are wrong. */
  readonly started: Promise<unknown>;
  /** Resolves after {@link stop}. Rejects as `started` does. */
  readonly finished: Promise<void>;
  private readonly deps: JobContext;
  private readonly options: JobOptions;
  private readonly scope: Scope;
  private state: State;
  /** The monotonic times of the calls of `flush` that wait. */
  private readonly flushes: number[] = [];

  constructor(deps: JobDeps, options: JobOptions) {
    const { clock, logger, random } = deps;
    const onJump = (byMs: number) => {
      const by = `${longDuration(Math.round(Math.abs(byMs) / 1000) * 1000)} ${byMs < 0 ? 'back' : 'ahead'}`;
      logger.info('the wall clock has jumped, which changes only the meaning of --time', { by });
    };
    const wall = new WallClock(clock, random.nextUint32(), onJump);
    this.deps = {
      ...deps,
      wall,
      report: new JobReport(deps, options.timing.retryMs),
      flushMs: () => this.flushes.at(-1),
    };
    this.options = options;
    this.scope = new Scope(clock);
    this.state = { name: 'starting', sinceMs: clock.nowMs() };
    logger.info('the retention is counted while a job runs', { retention: longDuration(options.retentionMs) });
    const started = this.start();
    this.started = started;
    this.finished = started
      .then((timeline) => this.run(timeline))
      .catch((error: unknown) => {
        if (this.state.name === 'stopped') return;
        this.enter({ name: 'stopped', progress: this.progress });
        this.release();
        throw error;
      });
    this.finished.catch(() => {});
  }

  get status(): BackupStatus {
    const { clock, report } = this.deps;
    return statusOf(this.progress, {
      nowMs: clock.nowMs(),
      intervalMs: this.options.intervalMs,
      problems: report.problems,
    });
  }

  get snapshotProgress(): SnapshotProgress | undefined {
    return this.state.name === 'following' ? this.state.timeline.snapshotProgress : undefined;
  }

  refreshMetrics(): void {
    const { healthy, savedRevision, lagSeconds } = this.status;
    this.deps.report.showStatus(healthy, savedRevision, lagSeconds);
  }

  /**
   * Resolves when all changes before the call can be restored, also those of users.
   * @throws Error after the timeout, or if the job has ended
   */
  flush(timeoutMs = Infinity): Promise<void> {
    const endMs = this.deps.clock.nowMs() + timeoutMs;
    return this.flushUntil(() => endMs);
  }

  /**
   * Saves the last changes, for at most twice this time, or five times if they need a snapshot.
   * @returns why some may not be saved, or undefined
   */
  async stop(timeoutMs: number): Promise<string | undefined> {
    const { clock } = this.deps;
    const startMs = clock.nowMs();
    let endMs = startMs + timeoutMs;
    const deadline = () => {
      if (this.snapshotProgress === undefined) return endMs;
      endMs = Math.min(startMs + snapshotPatience * timeoutMs, Math.max(endMs, clock.nowMs() + timeoutMs / 2));
      return endMs;
    };
    // No later listing would notice that files are missing.
    if (this.state.name === 'following') await this.state.timeline.checkFiles(timeoutMs / 2);
    const problem =
      this.state.name === 'following'
        ? await this.flushUntil(deadline).then(
            () => undefined,
            (error: Error) => error.message,
          )
        : (this.status.problem ?? 'the backup is stopped');
    const { state } = this;
    if (state.name === 'stopped') return problem;
    this.enter({ name: 'stopped', progress: this.progress });
    const timer = clock.setTimer(timeoutMs, () => this.release());
    if (state.name !== 'starting') await state.timeline.close().catch(() => {});
    timer.cancel();
    this.release();
    await this.finished;
    return problem;
  }

  private get progress(): Progress {
    const { state } = this;
    switch (state.name) {
      case 'starting':
        return { timeline: '', revision: 0, keysMs: state.sinceMs, usersMs: -Infinity, throttledMs: -Infinity };
      case 'following':
        return state.timeline.progress;
      case 'changing':
        return { ...state.timeline.progress, revision: 0 };
      case 'stopped':
        return state.progress;
      default:
        return unreachable(state);
    }
  }

  private enter(next: State): void {
    assert(successors[this.state.name].includes(next.name), `a job cannot go from ${this.state.name} to ${next.name}`);
    this.state = next;
  }

  private release(): void {
    this.scope.end(new Error('the backup is stopped'));
    this.deps.store.close();
  }

  private requireRunning(): void {
    if (this.state.name === 'stopped') throw new Error('the backup is stopped');
  }

  private async flushUntil(deadline: () => number): Promise<void> {
    const { clock } = this.deps;
    const calledMs = clock.nowMs();
    this.flushes.push(calledMs);
    try {
      while (this.state.name !== 'following' || !this.state.timeline.isSavedAfter(calledMs)) {
        this.requireRunning();
        if (clock.nowMs() >= deadline()) {
          const hasKeys = this.progress.keysMs > calledMs;
          throw new Error(this.status.problem ?? (hasKeys ? unsavedUsers : 'the last changes are not saved yet'));
        }
        await this.scope.for(pollMs);
      }
    } catch (error) {
      if (this.state.name === 'stopped') await this.finished;
      throw error;
    } finally {
      this.flushes.splice(this.flushes.indexOf(calledMs), 1);
    }
  }

  private async start(): Promise<OpenTimeline> {
    const reads = new ClusterReads(this.deps, this.scope.signal);
    // A wrong target is reported without waiting for the cluster.
    await this.retry('changes', () => this.deps.store.list(''));
    await this.retry('cluster', () => reads.head());
    await this.retry('users', () => reads.users());
    return this.openTimeline(undefined);
  }

  private async run(first: OpenTimeline): Promise<never> {
    this.monitorEndpoints().catch(() => {});
    for (let timeline = first, failures = 0; ;) {
      const end = await timeline.follow();
      this.requireRunning();
      logTimelineEnd(this.deps.logger, timeline.id, timeline.revision, end);
      const { revision, keysMs } = timeline.progress;
      this.enter({ name: 'changing', timeline });
      await timeline.close();
      failures = revision > 0 ? 1 : failures + 1;
      await this.scope.for(backoffMs(this.options.timing.retryMs, failures, timelineRetryMsMax));
      timeline = await this.openTimeline({ id: timeline.id, end, savedUntilMs: keysMs });
    }
  }

  private async monitorEndpoints(): Promise<never> {
    const { deps, scope } = this;
    const { listMs, usersMs } = this.options.timing;
    for (; ; await scope.for(listMs)) {
      await deps.report.attempt('endpoints', scope, () => compareEndpoints(deps.client, scope, usersMs));
    }
  }

  private async openTimeline(previous: Previous | undefined): Promise<OpenTimeline> {
    const { deps, options, scope } = this;
    const { logger, report, store } = deps;
    // A cluster may be away for long, so each attempt lists the target again.
    const start = await this.retry('cluster', async () => {
      await new ClusterReads(deps, scope.signal).head();
      const succession = new Succession(await this.retry('changes', () => loadCheckedCatalog(store)));
      return findStart(deps, options, { succession, previous, scope });
    });
    this.requireRunning();
    const fields = { target: store.location, timeline: start.id, revision: start.position.revision };
    logger.info(start.listed === undefined ? 'beginning a timeline' : 'continuing a timeline', fields);
    if (start.listed === undefined) report.beganTimeline();
    const timeline = new OpenTimeline(deps, options, start, scope);
    this.enter({ name: 'following', timeline });
    return timeline;
  }

  /** Repeats a step until it succeeds. Before the first timeline, wrong settings end the job instead. */
  private async retry<Result>(step: 'changes' | 'cluster' | 'users', work: () => Promise<Result>): Promise<Result> {
    const { report } = this.deps;
    for (let failures = 1; ; failures++) {
      try {
        const result = await work();
        report.succeeded(step);
        return result;
      } catch (error) {
        this.scope.signal.throwIfAborted();
        const isWrong = isDenied(error) || hasCode(error, 'backup/target') || hasCode(error, 'backup/version');
        // Another member may be sound.
        const mayWait =
          this.options.waitsAtStart || (hasCode(error, 'backup/corrupt') && failures < corruptAttemptsMax);
        if (this.state.name === 'starting' && (isWrong || !mayWait)) throw error;
        if (step === 'cluster') reportClusterError(this.deps, error);
        else report.failed(step, error);
        await this.scope.for(backoffMs(this.options.timing.retryMs, failures, retryMsMax));
      }
    }
  }
}
