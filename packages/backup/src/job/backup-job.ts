import { hasCode, messageOf } from '@quorate/base';
import { AuthenticationError, ClosedError, PermissionDeniedError } from '@quorate/client';
import { loadCatalog, newestOf, type Period, periodsOf } from '../catalog.ts';
import { timelineName } from '../format/names.ts';
import { loadSegment } from '../format/segment.ts';
import { ChangeFollower } from './change-follower.ts';
import { ClusterCheck, timelineEnd } from './cluster-check.ts';
import { type ClusterHead, ClusterReads } from './cluster-reads.ts';
import type { JobDeps, JobOptions } from './contract.ts';
import { backoffMs, Pause } from './pause.ts';
import { SnapshotKeeper } from './snapshot-keeper.ts';
import { type Current, TargetKeeper } from './target-keeper.ts';
import { type TimelineStart, TimelineWriter } from './timeline-writer.ts';

const retryMsMax = 2_000;
/** Every so many probes also read the raft index. */
const indexRounds = 20;
const pollMs = 10;

/**
 * Saves a cluster until it is stopped. Every file has a name of its own and never changes, so jobs that share a target need no lock, and a
 * job that is killed leaves nothing to repair.
 */
export class BackupJob {
  /** Resolves when the job has a timeline. Rejects if the target or the credentials are wrong. */
  readonly started: Promise<unknown>;
  /** Resolves after {@link stop}. Rejects as `started` does. */
  readonly finished: Promise<void>;
  private readonly deps: JobDeps;
  private readonly options: JobOptions;
  /** The first one ends the work with the cluster, and the second one that with the target. */
  private readonly stopping = new AbortController();
  private readonly stopped = new AbortController();
  private readonly pause: Pause;
  private readonly reads: ClusterReads;
  private current: Current | undefined;

  constructor(deps: JobDeps, options: JobOptions) {
    this.deps = deps;
    this.options = options;
    this.pause = new Pause(deps.clock, this.stopping.signal);
    this.reads = new ClusterReads(deps, this.stopping.signal);
    const started = this.start();
    this.started = started;
    this.finished = started
      .then((isNew) => this.run(isNew))
      .catch((error: unknown) => {
        if (this.stopping.signal.aborted) return;
        this.abort();
        throw error;
      });
    this.finished.catch(() => {});
  }

  /** Resolves when all changes before the call can be restored. @throws Error after the timeout, or if the job has ended */
  async flush(timeoutMs = Infinity): Promise<void> {
    const { clock, status } = this.deps;
    const endMs = clock.nowMs() + timeoutMs;
    const calledMs = clock.wallMs();
    status.flushes++;
    try {
      while (!status.isSavedAfter(calledMs)) {
        if (clock.nowMs() >= endMs) throw new Error(status.current.problem ?? 'the last changes are not saved yet');
        await this.pause.for(pollMs);
      }
    } catch (error) {
      if (this.stopping.signal.aborted) await this.finished;
      throw error;
    } finally {
      status.flushes--;
    }
  }

  /** Saves the last changes, for at most twice this time. @returns false if some may not be saved */
  async stop(timeoutMs: number): Promise<boolean> {
    const { clock, status } = this.deps;
    const isFlushed =
      status.current.savedRevision > 0 &&
      (await this.flush(timeoutMs).then(
        () => true,
        () => false,
      ));
    this.stopping.abort(new Error('the backup is stopped'));
    const timer = clock.setTimer(timeoutMs, () => this.abort());
    await Promise.allSettled([this.finished, this.current?.writer.end()]);
    timer.cancel();
    this.abort();
    return isFlushed;
  }

  private abort(): void {
    for (const controller of [this.stopping, this.stopped]) controller.abort(new Error('the backup is stopped'));
    this.deps.store.close();
  }

  /** @returns whether the timeline is new */
  private async start(): Promise<boolean> {
    // A wrong target is reported without waiting for the cluster.
    await this.retry('changes', () => this.deps.store.list(''));
    const head = await this.retry('cluster', () => this.reads.head());
    await this.retry('users', () => this.reads.users());
    const isNew = !(await this.retry('changes', () => this.resume(head)));
    if (isNew) await this.beginTimeline();
    return isNew;
  }

  private async run(isFirstNew: boolean): Promise<never> {
    const { logger } = this.deps;
    new TargetKeeper(this.deps, this.options, () => this.current as Current).run(this.pause).catch(() => {});
    for (let isNew = isFirstNew; ; isNew = true) {
      const { writer } = this.current as Current;
      const reason = await this.followTimeline(this.current as Current, isNew);
      logger.warn('the timeline ends, and a new one begins with a snapshot', {
        reason,
        timeline: writer.id,
        'last-revision': writer.builder.position.revision,
      });
      this.deps.status.restorableRevision = Infinity;
      await writer.end();
      await this.pause.for(this.options.timing.retryMs);
      await this.beginTimeline();
    }
  }

  /** Repeats a step until it succeeds. Before the first timeline, wrong settings end the job instead. */
  private async retry<Result>(step: 'changes' | 'cluster' | 'users', work: () => Promise<Result>): Promise<Result> {
    for (let failures = 1; ; failures++) {
      try {
        const result = await work();
        this.deps.status.succeeded(step);
        return result;
      } catch (error) {
        this.stopping.signal.throwIfAborted();
        const isDenied = error instanceof AuthenticationError || error instanceof PermissionDeniedError;
        const isWrong = isDenied || hasCode(error, 'backup/target') || hasCode(error, 'backup/version');
        if (this.current === undefined && (isWrong || !this.options.waitsAtStart)) throw error;
        this.deps.status.failed(step, error);
        await this.pause.for(backoffMs(this.options.timing.retryMs, failures, retryMsMax));
      }
    }
  }

  /** Takes up the newest timeline of the cluster. @returns false if there is none to continue */
  private async resume({ clusterId }: ClusterHead): Promise<boolean> {
    const { store, logger, encoding } = this.deps;
    const timelines = await loadCatalog(store);
    const timeline = newestOf(timelines.filter((one) => one.clusterId === clusterId));
    if (timeline === undefined && timelines.length > 0) {
      logger.warn('the target has backups of other clusters', {
        clusters: [...new Set(timelines.map((one) => one.clusterId))],
      });
    }
    const last = timeline?.segments.toSorted((a, b) => a.last - b.last || a.untilMs - b.untilMs).at(-1);
    if (timeline === undefined || last === undefined) return false;
    try {
      const { header } = await loadSegment(store, last);
      if (header.keys !== encoding.keys) return false;
      const period = periodsOf(timeline).find(({ lastRevision }) => lastRevision === last.last);
      this.open({ id: timeline.id, clusterId, position: header.end, untilMs: last.untilMs }, period);
      this.deps.status.savedUntil(last.untilMs);
      logger.info('continuing a timeline', { target: store.location, timeline: timeline.id, revision: last.last });
      return true;
    } catch (error) {
      if (!hasCode(error, 'backup/damaged')) throw error;
      logger.warn('cannot continue the last timeline', { error: messageOf(error) });
      return false;
    }
  }

  private async beginTimeline(): Promise<void> {
    const { random, logger, status, store } = this.deps;
    const { clusterId, revision, raftTerm, untilMs } = await this.retry('cluster', () => this.reads.head());
    const id = timelineName(untilMs, clusterId, random.nextUint32());
    this.open({ id, clusterId, position: { revision, sum: 0, raftTerm }, untilMs }, undefined);
    status.beganTimeline();
    logger.info('beginning a timeline', { target: store.location, timeline: id, revision });
  }

  private open(start: TimelineStart, period: Period | undefined): void {
    const writer = new TimelineWriter(this.deps, this.options, start, this.stopped.signal);
    this.current = { writer, keeper: new SnapshotKeeper(this.deps, this.options, writer, period) };
  }

  /** Opens one watch after the other. @returns why the timeline has ended */
  private async followTimeline(current: Current, isNew: boolean): Promise<string> {
    const { clock, status } = this.deps;
    for (let isFirst = true, failures = 0; ; isFirst = false) {
      const startMs = clock.nowMs();
      const error = await this.runSession(current, isNew && isFirst);
      this.stopping.signal.throwIfAborted();
      if (hasCode(error, 'backup/timeline-end')) return messageOf(error);
      // The client reports the status of a member that stops in the same way.
      status.failed(
        'cluster',
        error instanceof ClosedError ? 'the member has stopped, or the client is closed' : error,
      );
      failures = clock.nowMs() - startMs > retryMsMax ? 1 : failures + 1;
      await this.pause.for(backoffMs(this.options.timing.retryMs, failures, retryMsMax));
    }
  }

  /** Runs a watch, and the probes and snapshots that belong to it. @returns the error that has ended them */
  private async runSession({ writer, keeper }: Current, isNew: boolean): Promise<unknown> {
    const ending = new AbortController();
    const { signal } = ending;
    const end = (error: unknown) => ending.abort(error);
    const stop = () => end(this.stopping.signal.reason);
    this.stopping.signal.addEventListener('abort', stop);
    const pause = new Pause(this.deps.clock, signal);
    const reads = new ClusterReads(this.deps, signal);
    const check = new ClusterCheck(reads, writer);
    const follower = new ChangeFollower({ ...this.deps, reads, check }, writer, isNew);
    const checkHead = () =>
      check.checkHead().catch((error: unknown) => {
        if (hasCode(error, 'backup/timeline-end')) end(error);
        throw error;
      });
    const keep = () => pause.until(() => follower.isProven).then(() => keeper.run({ signal, pause, reads, checkHead }));
    const start = () =>
      [follower.run(signal, () => pause.wake()), this.probe(writer, follower, check, pause), keep()].map((task) =>
        task.catch(end),
      );
    await check.checkIndex().then(() => Promise.all(start()), end);
    this.stopping.signal.removeEventListener('abort', stop);
    return signal.reason;
  }

  /** Gives the changes their times, and finds a watch that delivers nothing. */
  private async probe(
    writer: TimelineWriter,
    follower: ChangeFollower,
    check: ClusterCheck,
    pause: Pause,
  ): Promise<never> {
    const { clock, status } = this.deps;
    const { probeMs, stallMs } = this.options.timing;
    await pause.until(() => follower.isProven, stallMs);
    for (let currentMs = clock.nowMs(), round = 0; ; await pause.for(probeMs)) {
      const read = round++ % indexRounds === 0 ? check.noteIndex() : check.checkHead();
      const head = await read.catch(async (error: unknown) => {
        if (hasCode(error, 'backup/timeline-end')) throw error;
        await pause.for(0);
        status.failed('cluster', error);
      });
      const isBehind = head !== undefined && head.revision > writer.builder.position.revision;
      if (!isBehind) currentMs = clock.nowMs();
      if (clock.nowMs() - Math.max(currentMs, follower.activeMs) > 4 * stallMs) throw new Error('the watch is silent');
      if (head === undefined) continue;
      // Older releases of etcd send nothing for a compacted delete.
      if (!follower.isProven && !isBehind) throw timelineEnd('unproven');
      if (!follower.isProven) continue;
      writer.addHead(head);
      status.succeeded('cluster');
    }
  }
}
