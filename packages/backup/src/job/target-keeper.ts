import { humanBytes } from '@quorate/base';
import { gapsOf, lostFilesOf } from '../catalog/gaps.ts';
import { periodsOf } from '../catalog/periods.ts';
import { endOf, Succession } from '../catalog/succession.ts';
import { compareSnapshots, type Snapshot, type Timeline, timelineOf } from '../catalog/timeline.ts';
import { comparePlaces, encodeManifest } from '../format/manifest.ts';
import { hex32, isBackupName, manifestName } from '../format/names.ts';
import { candidatesOf, lineageOf } from './choose-timeline.ts';
import type { RunClock } from './clocks.ts';
import type { JobContext, JobOptions } from './contract.ts';
import { FileChecker } from './file-checker.ts';
import { DivergenceFinder } from './find-divergence.ts';
import { loadCheckedCatalog } from './load-checked-catalog.ts';
import { type ManifestKeeper, manifestWaitMs } from './manifest-keeper.ts';
import { proveTimeline } from './prove-timeline.ts';
import { type Pruning, planRetention, usableSnapshots, withBase } from './retention.ts';
import type { Scope } from './scope.ts';
import type { Session } from './session.ts';
import type { SnapshotKeeper } from './snapshot-keeper.ts';
import { isTimelineEnd } from './timeline-end.ts';
import type { TimelineWriter } from './timeline-writer.ts';

/** Listing the target takes at most this share of the time. */
const listShare = 0.1;
/** The search for unfinished files lists the target again, so it follows only some listings. */
const unfinishedRounds = 30;

interface KeeperDeps extends JobContext {
  readonly clusterId: string;
  readonly run: RunClock;
  readonly writer: TimelineWriter;
  readonly manifest: ManifestKeeper;
  readonly snapshots: SnapshotKeeper;
  /** Returns the session while the cluster is known to continue the timeline. */
  readonly session: () => Session | undefined;
  /** Is called when the files of this job no longer belong to the timeline. */
  readonly onDiverged: () => void;
}

/** Lists the target regularly. It notices missing or damaged files and other jobs, and removes what has expired. */
export class TargetKeeper {
  private readonly deps: KeeperDeps;
  private readonly options: JobOptions;
  private readonly scope: Scope;
  private readonly divergence: DivergenceFinder;
  private readonly checker: FileChecker;
  private readonly startRunMs: number;
  /** A check has ended since the last listing began, so the next listing does not wait for the interval. */
  private hasNewResult = false;
  /** The findings of the last listing, which are not logged again. */
  private warnings = new Set<string>();
  /** The ends of the other latest timelines, with the monotonic times since which they have not moved. */
  private rivals = new Map<string, number>();

  constructor(deps: KeeperDeps, options: JobOptions, scope: Scope) {
    this.deps = deps;
    this.options = options;
    this.scope = scope;
    this.startRunMs = deps.run.next();
    const readRevision = async () =>
      (
        await deps
          .session()
          ?.checkHead()
          .catch(() => undefined)
      )?.revision;
    this.divergence = new DivergenceFinder({ ...deps, readRevision });
    const { snapshots } = deps;
    // A later snapshot needs none of the files that the check has read.
    const isLast = ({ name }: Snapshot) => name === snapshots.last?.name;
    const handlers = {
      onResult: () => {
        this.hasNewResult = true;
        scope.wake();
      },
      onDoubt: (one: Snapshot) => isLast(one) && snapshots.distrustLast('the last snapshot cannot be checked'),
      onDamage: (one: Snapshot) => isLast(one) && snapshots.replaceDamaged(),
      onIntact: () => snapshots.noteIntact(),
    };
    this.checker = new FileChecker({ ...deps, ...handlers }, options, scope);
  }

  /** Runs until the scope ends. */
  async run(): Promise<never> {
    const { clock, report, store } = this.deps;
    const { retentionMs, timing } = this.options;
    const intervalMs = Math.min(timing.listMs, Math.max(1_000, retentionMs / 4));
    this.checker.run().catch(() => {});
    for (let round = 0; ; round++) {
      let listMs = 0;
      this.hasNewResult = false;
      await report.attempt('retention', this.scope, async () => {
        const startMs = clock.nowMs();
        const { savedRevision } = this.deps.writer;
        const { succession, own } = await this.list();
        listMs = clock.nowMs() - startMs;
        this.warn(succession, own, savedRevision);
        this.checker.takeListing(own);
        await this.prune(succession, own);
        await this.followSilentRivals(succession, own);
        if (round % unfinishedRounds === 0) await store.removeUnfinished(isBackupName);
      });
      await this.scope.for(listMs / listShare);
      await this.scope.until(() => this.hasNewResult, intervalMs - listMs / listShare);
    }
  }

  /** Lists the target, and brings the manifest and the keeper of the snapshots up to date. */
  async list(): Promise<{ readonly succession: Succession; readonly own: Timeline }> {
    const { store, writer, manifest, snapshots, wall, logger } = this.deps;
    const [{ savedRevision }, { last, isRestorable }] = [writer, snapshots];
    const saved = manifest.isSaved ? manifest.current : undefined;
    const { damaged } = this.checker;
    const listed = await loadCheckedCatalog(store, damaged);
    this.scope.signal.throwIfAborted();
    const found = listed.find(({ id }) => id === writer.id) ?? timelineOf(writer.id, []);
    manifest.add({ damaged: [...damaged].filter((name) => name.startsWith(`${writer.id}/`)) });
    manifest.takeListing(found, saved, new Set(listed.map(({ id }) => id)));
    manifest.add({ diverged: await this.divergence.find(found) });
    if (manifest.current.diverged.some(({ job }) => wall.isOwn(job))) this.deps.onDiverged();
    const { stored, hashes, manifestFiles } = found;
    const names = new Set(saved?.snapshots.map(({ name }) => name));
    for (const { name } of [...stored.snapshots, ...found.manifest.snapshots]) names.add(name);
    // The listing cannot have a snapshot that was saved after its beginning.
    const content = {
      ...manifest.current,
      snapshots: manifest.current.snapshots.filter(({ name }) => names.has(name)),
    };
    const files = [...stored.snapshots, ...stored.segments, ...hashes, ...manifestFiles];
    const own = timelineOf(writer.id, files, content, damaged);
    if (snapshots.last === last && savedRevision >= (last?.high ?? Infinity)) {
      const period = periodsOf(own).findLast(
        (one) => one.firstRevision <= savedRevision && savedRevision <= one.lastRevision,
      );
      if (period === undefined && isRestorable) {
        logger.warn('files of the backup are missing, so a new snapshot follows; see `quorate backup list`');
      }
      snapshots.takePeriod(period);
    }
    return { succession: new Succession([...listed.filter((one) => one !== found), own]), own };
  }

  private warn(succession: Succession, own: Timeline, savedRevision: number): void {
    const { logger, report, wall } = this.deps;
    const warnings = new Set<string>();
    const once = (message: string, fields: Record<string, string>, details?: Record<string, number>) => {
      const key = `${message} ${JSON.stringify(fields)}`;
      if (!this.warnings.has(key) && !warnings.has(key)) logger.warn(message, { ...fields, ...details });
      warnings.add(key);
    };
    const lineage = new Set([own.id, ...succession.predecessorsOf(own).map(({ timeline }) => timeline)]);
    for (const timeline of succession.timelines.filter(
      ({ id, manifest }) => lineage.has(id) && manifest.snapshots.length > 0,
    )) {
      const periods = periodsOf(timeline);
      const losses = [...(periods.length > 0 ? gapsOf(timeline, periods) : []), ...lostFilesOf(timeline, periods)];
      // The segments may not have reached the newest snapshot yet.
      const reached = timeline === own ? savedRevision : (timeline.segments.at(-1)?.last ?? 0);
      for (const { problem, firstRevision, lastRevision } of losses.filter((gap) => gap.firstRevision <= reached)) {
        const fields = { timeline: timeline.id, problem, 'first-revision': String(firstRevision) };
        once('a part of the backup is lost; see `quorate backup list`', fields, { 'last-revision': lastRevision });
      }
    }
    report.foundLosses(warnings.size);
    if (own.segments.some(({ job, runMs }) => runMs > this.startRunMs && !wall.isOwn(job))) {
      once('another job writes to this target; the shorter retention applies', { timeline: own.id });
    }
    for (const { id: timeline } of succession.rivalsOf(own)) {
      const message =
        'the target has a timeline of another job or cluster, which this job does not prune; a restore needs --timeline';
      once(message, { timeline });
    }
    this.warnings = warnings;
  }

  private async prune(succession: Succession, own: Timeline): Promise<void> {
    const { store, logger, report, run } = this.deps;
    // The snapshots from before the corruption may be the only good ones, and the job may have moved to a wrong
    // cluster.
    if (report.problems.has('member') || report.problems.has('endpoints')) return;
    const { retentionMs } = this.options;
    const { damaged } = this.checker;
    for (const planned of planRetention(succession, { own, runMs: run.next(), retentionMs, damaged })) {
      const pruning = this.checked(planned);
      const { timeline, base, expired, needless, reason } = pruning;
      await this.markExpired(pruning);
      this.scope.signal.throwIfAborted();
      if (expired.length > 0) {
        const names = new Set(expired);
        const snapshots = timeline.stored.snapshots.filter(({ name }) => names.has(name));
        const bytes = [...snapshots, ...timeline.stored.segments.filter(({ name }) => names.has(name))].reduce(
          (sum, file) => sum + file.bytes,
          0,
        );
        const counts = { files: expired.length, snapshots: snapshots.length, size: humanBytes(bytes) };
        const kept = base && { 'kept-from-revision': base.high };
        logger.info('removing expired files', { timeline: timeline.id, reason, ...counts, ...kept });
      }
      await store.remove([...new Set([...expired, ...needless])]);
    }
  }

  /**
   * Limits a pruning, so that its base has had a recent check, and a snapshot that stays is intact. This method
   * requests the checks that are missing.
   */
  private checked(pruning: Pruning): Pruning {
    const { checker } = this;
    const { timeline, successor = timeline, base: planned, expired } = pruning;
    const names = new Set(expired);
    if (!timeline.stored.snapshots.some(({ name }) => names.has(name))) return pruning;
    let kept = usableSnapshots(successor, checker.damaged);
    let base: Snapshot | undefined;
    if (planned !== undefined) {
      checker.request(timeline, planned);
      // With frequent snapshots, each listing plans a later base than the one that has just been checked.
      base = kept.findLast((one) => compareSnapshots(one, planned) <= 0 && checker.verdictOf(one) !== undefined);
      if (base === undefined) return withBase(pruning, undefined);
      kept = kept.slice(kept.indexOf(base));
    }
    if (kept.some((one) => checker.verdictOf(one) === 'intact')) return base ? withBase(pruning, base) : pruning;
    const newest = kept.at(-1);
    if (newest !== undefined) checker.request(successor, newest);
    return withBase(pruning, undefined);
  }

  /** Writes into the manifest that the snapshots before the base are no longer expected. */
  private async markExpired({ timeline, base }: Pruning): Promise<void> {
    const { store, manifest, writer, random } = this.deps;
    if (base === undefined) return;
    const keptFrom = { high: base.high, runMs: Math.min(base.runMs, Number.MAX_SAFE_INTEGER) };
    if (comparePlaces(keptFrom, timeline.manifest.keptFrom) <= 0) return;
    if (timeline.id === writer.id) {
      manifest.add({ keptFrom });
      await manifest.whenSaved(manifestWaitMs);
    } else if (timeline.manifest.snapshots.some((snapshot) => comparePlaces(snapshot, keptFrom) < 0)) {
      // With the same run time, the timeline does not look as if it had grown.
      const name = manifestName(timeline.id, timeline.runMs, hex32(random.nextUint32()));
      await store.write(name, encodeManifest({ ...timeline.manifest, keptFrom })).catch(() => {});
    }
  }

  /**
   * Two jobs that begin at once write two timelines of one cluster. When one job has stopped, the other one takes over
   * its timeline.
   */
  private async followSilentRivals(succession: Succession, own: Timeline): Promise<void> {
    const { clock, clusterId, manifest, run, logger } = this.deps;
    const { timing } = this.options;
    const candidates = candidatesOf(succession, { clusterId, instance: manifest.current.instance });
    const rivals = new Map<string, number>();
    for (const rival of succession.rivalsOf(own).filter((one) => candidates.includes(one))) {
      const key = JSON.stringify(endOf(rival));
      const sinceMs = this.rivals.get(key) ?? clock.nowMs();
      const scope = this.deps.session()?.scope;
      rivals.set(key, sinceMs);
      if (scope === undefined || clock.nowMs() - sinceMs < 2 * Math.max(timing.idleMs, this.options.intervalMs))
        continue;
      const proof = await proveTimeline(this.deps, timing, rival, scope).catch(() => undefined);
      if (proof !== undefined) rivals.set(key, Infinity);
      if (proof === undefined || isTimelineEnd(proof)) continue;
      const successor = { id: own.id, runMs: run.next(), pauseMsAfter: () => 0 };
      manifest.add({ predecessors: lineageOf(succession, rival, successor, true) });
      logger.info('following the timeline of a stopped job, whose history this cluster has', { timeline: rival.id });
    }
    this.rivals = rivals;
  }
}
