import { loadCatalog, periodsOf, type Timeline } from '../catalog.ts';
import { isBackupName } from '../format/names.ts';
import type { JobDeps, JobOptions } from './contract.ts';
import type { Pause } from './pause.ts';
import { expiredFiles } from './retention.ts';
import type { SnapshotKeeper } from './snapshot-keeper.ts';
import type { TimelineWriter } from './timeline-writer.ts';

/** Listing the target takes at most this share of the time. */
const listShare = 0.01;
/** The search for unfinished files lists the target again, so it follows only some listings. */
const unfinishedRounds = 15;

/** The parts that write the timeline of a job. */
export interface Current {
  readonly writer: TimelineWriter;
  readonly keeper: SnapshotKeeper;
}

/** Lists the target regularly, removes what has expired, and notices what is missing. */
export class TargetKeeper {
  private readonly deps: JobDeps;
  private readonly options: JobOptions;
  private readonly current: () => Current;
  private readonly otherJobs = new Set<string>();

  constructor(deps: JobDeps, options: JobOptions, current: () => Current) {
    this.deps = deps;
    this.options = options;
    this.current = current;
  }

  /** Runs until the signal of the pause ends it. */
  async run(pause: Pause): Promise<never> {
    const { clock, status, store } = this.deps;
    const { retentionMs, timing } = this.options;
    for (let round = 0; ; round++) {
      const startMs = clock.nowMs();
      const { writer, keeper } = this.current();
      const [{ savedRevision }, { lastName }] = [status.current, keeper];
      let listMs = 0;
      try {
        const timelines = await loadCatalog(store);
        listMs = clock.nowMs() - startMs;
        const own = timelines.find(({ id }) => id === writer.id);
        const isUnchanged = this.current().keeper === keeper && keeper.lastName === lastName;
        if (isUnchanged && savedRevision > 0) this.checkOwnFiles(own, savedRevision, keeper);
        this.warnOfOtherJobs(timelines);
        await store.remove(expiredFiles(timelines, { nowMs: clock.wallMs(), retentionMs, own: writer }));
        if (round % unfinishedRounds === 0) await store.removeUnfinished(isBackupName);
        status.succeeded('retention');
      } catch (error) {
        await pause.for(0);
        status.failed('retention', error);
      }
      await pause.for(Math.max(timing.listMs, listMs / listShare));
    }
  }

  private checkOwnFiles(own: Timeline | undefined, revision: number, keeper: SnapshotKeeper): void {
    if (own !== undefined && periodsOf(own).some(({ lastRevision }) => lastRevision >= revision)) return;
    this.deps.logger.warn('files of the backup are missing, so a new snapshot follows; see `quorate backup list`');
    keeper.startAgain();
  }

  private warnOfOtherJobs(timelines: readonly Timeline[]): void {
    const { job: own, startedMs } = this.options;
    for (const { id, segments } of timelines) {
      for (const { job, untilMs } of segments) {
        if (job === own || untilMs <= startedMs || this.otherJobs.has(job)) continue;
        this.otherJobs.add(job);
        this.deps.logger.warn('another job writes to this target; the shorter retention applies', { timeline: id });
      }
    }
  }
}
