import { backoffMs, humanBytes } from '@quorate/base';
import { formatDuration } from '@quorate/text-formats';
import type { Period } from '../catalog/periods.ts';
import type { Snapshot } from '../catalog/timeline.ts';
import { isSuspect } from '../format/manifest.ts';
import { usersIdOf } from '../format/users.ts';
import type { RunClock } from './clocks.ts';
import type { JobContext, JobOptions } from './contract.ts';
import { HashKeeper } from './hash-keeper.ts';
import type { ManifestKeeper } from './manifest-keeper.ts';
import { type SnapshotProgress, saveSnapshot } from './save-snapshot.ts';
import type { Session } from './session.ts';
import type { TimelineWriter } from './timeline-writer.ts';
import type { EqualPolls, UserPoller } from './user-poller.ts';
import { UsersThrottle } from './users-throttle.ts';

/**
 * Changes of the size of the last snapshot cause the next one, which limits the work of a restore. Less than this never
 * does.
 */
const changeBytesMin = 256 * 1024 * 1024;
const usersReason = 'users or roles may have changed';
export const noHashReason = 'no hash confirms the last snapshot';
const retryMsMax = 300_000;
/** If the target damages each new snapshot too, the job waits for this time, and then ever longer. */
const damageRetryMs = 60_000;

interface KeeperDeps extends JobContext {
  readonly run: RunClock;
  readonly writer: TimelineWriter;
  readonly manifest: ManifestKeeper;
  readonly users: UserPoller;
}

/** Saves the snapshots of one timeline when they are due, and the hashes between them. */
export class SnapshotKeeper {
  /** The snapshot from which a restore of the latest moment begins. */
  last: Snapshot | undefined;
  /** The users and roles of that snapshot were those of the cluster at this monotonic time. */
  usersMs = -Infinity;
  /** The monotonic time of the last poll whose users had to wait for the throttle. */
  throttledMs = -Infinity;
  progress: SnapshotProgress | undefined;
  /** A restore of the latest moment has needed a damaged file since the last snapshot that this job saved. */
  isDamaged = false;
  private readonly deps: KeeperDeps;
  private readonly options: JobOptions;
  private readonly throttle: UsersThrottle;
  private readonly hashes: HashKeeper;
  /** The timeline can be restored once its segments reach this revision. */
  private firstRevision = Infinity;
  /** The count of the writer at the last snapshot. */
  private changeBytes = 0;
  private distrusted: { readonly name: string | undefined; readonly reason: string } | undefined;
  /** The number of snapshots in a row that have needed a damaged file. */
  private damages = 0;
  /** The span of the last snapshot that this job has saved, as long as the target has a snapshot of that span. */
  private savedSpan: string | undefined;
  private failures = 0;
  private retryMs = -Infinity;

  constructor(deps: KeeperDeps, options: JobOptions) {
    this.deps = deps;
    this.options = options;
    this.throttle = new UsersThrottle(options.timing.usersMs);
    this.hashes = new HashKeeper(deps, options);
  }

  /** Tells whether a restore of the last saved revision works, with a snapshot that no alarm has put in doubt. */
  get isRestorable(): boolean {
    return this.deps.writer.savedRevision >= this.firstRevision && !this.isLastSuspect() && !this.isDamaged;
  }

  /**
   * Takes the period that reaches the last saved revision from a listing. Without one, only a new snapshot makes later
   * changes useful.
   */
  takePeriod(period: Period | undefined): void {
    const last = period?.snapshots.at(-1);
    if (!period?.snapshots.some(({ span }) => span === this.savedSpan)) this.savedSpan = undefined;
    if (last?.name === this.last?.name) return;
    const isLost = !period?.snapshots.some(({ name }) => name === this.last?.name);
    if (isLost && last?.users !== this.last?.users) this.usersMs = -Infinity;
    this.last = last;
    this.firstRevision = period?.firstRevision ?? Infinity;
    if (period === undefined || last === undefined) return;
    this.deps.report.savedSnapshot(last.timeMs, 0);
    const later = period.segments.filter(({ after }) => after >= last.low);
    this.changeBytes = this.deps.writer.changeBytes - later.reduce((sum, { bytes }) => sum + bytes, 0);
    this.compareUsers();
  }

  /** Replaces the last snapshot, because nothing shows that it restores the keys of the cluster. */
  distrustLast(reason: string): void {
    this.distrusted = { name: this.last?.name, reason };
  }

  /** Saves a snapshot even if an earlier one can replace the last one, because a restore from it takes longer. */
  replaceDamaged(): void {
    if (this.isDamaged) return;
    this.isDamaged = true;
    const { clock } = this.deps;
    const waitMs = this.damages === 0 ? 0 : backoffMs(damageRetryMs, this.damages, this.options.snapshotIntervalMs);
    this.damages++;
    this.retryMs = Math.max(this.retryMs, clock.nowMs() + waitMs);
  }

  noteIntact(): void {
    if (!this.isDamaged) this.damages = 0;
  }

  /** Runs until the session ends. */
  async run(session: Session): Promise<never> {
    return Promise.race([this.deps.users.run(session, () => this.compareUsers()), this.saveWhenDue(session)]);
  }

  private compareUsers(): void {
    const { users } = this.deps;
    if (users.last === undefined || !this.hasUsersOf(users.last)) return;
    this.usersMs = Math.max(this.usersMs, users.last.startMs);
    users.markSaved(users.last);
  }

  /**
   * An equal count of changes proves nothing, so a snapshot must belong to these polls, or to polls with their digest.
   */
  private hasUsersOf({ read, span }: EqualPolls): boolean {
    return read.checksum === this.last?.users && (!read.areCounted || this.savedSpan === usersIdOf(span));
  }

  private isLastSuspect(): boolean {
    const { current } = this.deps.manifest;
    if (current.corrupt.length === 0) return false;
    const entry = current.snapshots.find(({ name }) => name === this.last?.name);
    return isSuspect(current, entry?.members ?? [], entry?.runMs ?? 0);
  }

  private async saveWhenDue(session: Session): Promise<never> {
    const { clock, report } = this.deps;
    const { timing } = this.options;
    for (; ; await session.scope.for(timing.probeMs)) {
      await this.hashes.compareIfDue(session, () => this.distrustLast(noHashReason));
      const reason = this.reasonForSnapshot();
      if (reason === undefined) {
        report.succeeded('snapshot');
        await this.hashes.saveIfDue(session);
      } else if (clock.nowMs() >= this.retryMs) {
        const isSaved = await report.attempt('snapshot', session.scope, () => this.save(session, reason));
        this.failures = isSaved ? 0 : this.failures + 1;
        if (!isSaved) this.retryMs = clock.nowMs() + backoffMs(5 * timing.retryMs, this.failures, retryMsMax);
      }
    }
  }

  private reasonForSnapshot(): string | undefined {
    const { last, deps } = this;
    if (this.isDamaged) return 'a file of the backup is damaged';
    if (last === undefined) return 'the changes need a snapshot';
    if (this.isLastSuspect()) return 'the last snapshot may come from a member with a CORRUPT alarm';
    if (last.name === this.distrusted?.name) return this.distrusted.reason;
    const ageMs = deps.run.next() - last.runMs;
    // The wall clock adds the time in which no job ran. If it is wrong, the snapshot only comes early.
    const isOver = Math.max(ageMs, deps.wall.read().wallMs - last.timeMs) >= this.options.snapshotIntervalMs;
    if (isOver) return 'the interval is over';
    if (deps.writer.changeBytes - this.changeBytes > Math.max(changeBytesMin, last.bytes)) return 'much has changed';
    const poll = deps.users.last;
    // Only a snapshot has the hashes of the passwords.
    if (poll === undefined || poll.startMs <= this.usersMs || this.hasUsersOf(poll)) return undefined;
    if (deps.clock.nowMs() >= this.throttle.nextMs || deps.flushMs() !== undefined) return usersReason;
    this.throttledMs = poll.startMs;
    return undefined;
  }

  private async save(session: Session, reason: string): Promise<void> {
    const { clock, logger, report, manifest, writer, users } = this.deps;
    const startMs = clock.nowMs();
    const { changeBytes } = writer;
    this.progress = { bytes: 0, totalBytes: 0 };
    const snapshot = await saveSnapshot(this.deps, session, writer.id, (progress) => {
      this.progress = progress;
    }).finally(() => {
      this.progress = undefined;
    });
    const { name, high, runMs, bytes, members, span, checksum, polls, descent } = snapshot;
    manifest.add({ snapshots: [{ name, high, runMs, bytes, members, span, checksum }], descent });
    if (polls !== undefined) users.markSaved(polls);
    users.record();
    this.savedSpan = span;
    if (!this.isRestorable) this.firstRevision = high;
    this.last = snapshot;
    this.isDamaged = false;
    this.usersMs = startMs;
    this.changeBytes = changeBytes;
    const durationMs = clock.nowMs() - startMs;
    if (reason === usersReason) this.throttle.add(startMs, durationMs);
    this.hashes.makeDue();
    report.savedSnapshot(snapshot.timeMs, bytes);
    const took = formatDuration(Math.round(durationMs));
    logger.info('saved a snapshot', { file: name, size: humanBytes(bytes), took, reason });
  }
}
