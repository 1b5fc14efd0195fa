import { Deferred, delay, latin1ToBytes, nextTurn, withTimeout } from '@quorate/base';
import { BucketId, encodeRevisionKey, isDamagedPage, MetaKey, type RevisionHole } from '@quorate/storage';
import type { CompactionHash } from './compaction-hashes.ts';
import { CompactionPace, type Room, unlimitedRoom } from './compaction-pace.ts';
import { DroppedList, type RevisionVisitor } from './dropped-list.ts';
import { hashForCompaction } from './hash.ts';
import { findKeysInHoles } from './keys-in-holes.ts';
import type { LongWork } from './long-work.ts';
import { Pins } from './pins.ts';
import type { StoreState } from './store-state.ts';

export interface CompactorOptions {
  readonly batch: number;
  readonly pauseMs: number;
  readonly pinMsMax: number;
  /** A commit reads the records that it deletes, and writes wait for a long commit. This limits their size. */
  readonly commitBytes: number;
}

/**
 * A deletion takes little memory until its commit, but much time in it. So the deletions stay at most twice this number
 * ahead of the database. Otherwise a commit of a busy member would take seconds, and look like a disk that hangs.
 */
const deletionsPerCommitMax = 16_000;
/** Without writes, a commit deletes only this share of `commitBytes`, which takes less memory. */
const quietShare = 1 / 16;
const smallCommit = { bytes: 512 * 1024, pauseMs: 25 };
/** A reader that has delayed a compaction this long blocks it. The default timeout of etcdctl is 5 s. */
const blockedMsMax = 2500;

interface Job {
  readonly revision: number;
  /**
   * Holds the previous compacted revision. If the previous compaction does not end before this one starts, it is
   * undefined, and this compaction computes no hash.
   */
  readonly hashFrom: number | undefined;
  readonly done: Deferred;
}

/** The compaction visits this many key ids between two checks of the clock. */
const idsPerClockCheck = 256;
/**
 * The compaction frees this many blocks of history between two checks of the clock. Most are small, and the largest
 * have 512 revisions.
 */
const blocksPerClockCheck = 64;

/**
 * Deletes compacted revisions in the background, one compaction after the other. Each compaction
 *
 * 1. commits `scheduledCompactRev`, so that a restart resumes the compaction;
 * 2. hashes the records up to its revision in slices, for the comparison between members;
 * 3. waits for readers below its revision, as long as {@link Pins.waitBelow} allows;
 * 4. removes the compacted revisions from the index in slices and collects them;
 * 5. deletes them from the backend in ascending order, `batch` at a time, with a pause between batches;
 * 6. writes `finishedCompactRev` together with the last batch and commits.
 *
 * Apart from the hash (see `RecordDigests`) it does not read the remaining records. Its cost depends on the deleted
 * revisions and the number of keys.
 *
 * While clients write, step 5 begins with {@link deleteBetweenWrites}.
 *
 * If the hash meets a damaged page, {@link deleteAroundHoles} comes before step 5.
 */
export class Compactor {
  private readonly store: StoreState;
  private readonly options: CompactorOptions;
  readonly pins = new Pins();
  private readonly queue: Job[] = [];
  room: Room = unlimitedRoom;
  /** The newest compaction, until it has ended. */
  private last: Job | undefined;
  private stopped = false;
  /** A caller waits for the compactions up to this revision. */
  private hurriedRevision = -1;
  private pace: CompactionPace | undefined;
  private blockedSinceMs = Number.POSITIVE_INFINITY;
  /** The revisions that the index has dropped, and that a compaction could not delete because of a damaged page. */
  private postponed: DroppedList | undefined;
  /** The mean size of the records that the running compaction deletes. */
  private recordBytes = 0;
  /** The size of the records that the finished compactions have covered. */
  private coveredBytes = 0;

  constructor(store: StoreState, options: CompactorOptions) {
    this.store = store;
    this.options = options;
  }

  /**
   * @param hashFrom the previous compacted revision, if that compaction is finished or running. Only then this
   * compaction computes a hash.
   * @returns a promise that resolves when the compaction is on disk or {@link stop} has ended it
   */
  schedule(revision: number, hashFrom?: number): Promise<void> {
    const job = { revision, hashFrom, done: new Deferred() };
    this.queue.push(job);
    if (this.last === undefined) void this.run();
    this.last = job;
    return job.done.promise;
  }

  /** Tells whether the newest compaction has started, so that the next one cannot join its run. */
  get runsNewest(): boolean {
    return this.last !== undefined && this.queue.length === 0;
  }

  /** Resolves when everything compacted so far is deleted and committed, or when {@link stop} has ended the work. */
  whenIdle(): Promise<void> {
    return this.last?.done.promise ?? Promise.resolve();
  }

  /** Lets everything compacted so far be deleted at full speed, because a caller waits for that. */
  hurry(): void {
    this.hurriedRevision = this.last?.revision ?? -1;
    if (this.pace !== undefined) this.pace.isHurried = true;
  }

  /** Hurries the compactions and waits for them. @returns false if a slow reader blocks them */
  async whenDeletedOrBlocked(): Promise<boolean> {
    const { clock } = this.store;
    this.hurry();
    // `run` reports a failure.
    const ended = this.whenIdle().then(
      () => true,
      () => true,
    );
    while (!(await withTimeout(clock, blockedMsMax / 10, ended, () => false)))
      if (clock.nowMs() - this.blockedSinceMs >= blockedMsMax) return false;
    return true;
  }

  /** The size of the records that are compacted, and may not be deleted yet. */
  get pendingBytes(): number {
    return this.last === undefined ? 0 : this.store.superseded.compactedBytes - this.coveredBytes;
  }

  /** Tells whether the writes have used so much room that further ones must wait for the compaction. */
  get delaysWrites(): boolean {
    return this.pace?.delaysWrites === true;
  }

  stop(): void {
    this.stopped = true;
  }

  private async run(): Promise<void> {
    await nextTurn(this.store.clock);
    while (this.queue.length > 0) {
      // One run at the highest revision covers all queued compactions.
      const jobs = this.queue.splice(0);
      try {
        if (!this.stopped) await this.compact(jobs);
      } catch (error) {
        this.store.logger.error('compaction failed', { error });
        for (const { done } of jobs) done.reject(error);
      }
      for (const { done } of jobs) done.resolve();
    }
    this.last = undefined;
    this.pace = undefined;
  }

  private async compact(jobs: readonly Job[]): Promise<void> {
    const { backend, clock, logger, metrics, superseded } = this.store;
    const revision = Math.max(...jobs.map((job) => job.revision));
    const startedMs = clock.nowMs();
    const bytes = superseded.compactedBytes - this.coveredBytes;
    const pace = new CompactionPace(this.store, this.room, bytes);
    pace.isHurried = jobs.some((job) => job.revision <= this.hurriedRevision);
    this.pace = pace;
    await backend.commit();
    const work = { slices: pace, isCancelled: () => this.stopped };
    const { hashes, holes } = await this.readRecords(revision, jobs, work);
    await this.waitForReaders(revision, pace);
    const dropped = this.postponed ?? new DroppedList();
    this.postponed = undefined;
    const indexStartedMs = clock.nowMs();
    await this.compactIndex(revision, dropped, work);
    this.recordBytes = bytes / Math.max(dropped.count, 1);
    const deleteStartedMs = clock.nowMs();
    metrics.indexCompactionMs.observe(deleteStartedMs - indexStartedMs);
    const remaining = holes.length === 0 ? dropped : await this.deleteAroundHoles(revision, dropped, holes);
    const remove: RevisionVisitor = backend.deleteRevision.bind(backend);
    if (remaining === undefined) return;
    await this.deleteBetweenWrites(remaining, remove, pace);
    if (!(await this.deleteAll(remaining, remove, revision))) return;
    for (const hash of hashes) this.store.compactionHashes.add(hash);
    metrics.compactedRevisions.add(dropped.count);
    metrics.compactionMs.observe(clock.nowMs() - deleteStartedMs);
    metrics.lastCompaction.set(clock.wallMs() / 1000);
    await backend.commit();
    this.coveredBytes += bytes;
    const hashed = hashes.find(({ hashRevision }) => hashRevision === revision);
    logger.info('finished scheduled compaction', {
      'compact-revision': revision,
      'deleted-revisions': dropped.count,
      took: `${(clock.nowMs() - startedMs).toFixed(1)}ms`,
      ...(hashed && { hash: hashed.hash }),
    });
  }

  /** A commit fails if a deletion needs a damaged page. So the compaction reads all those pages first. */
  private async readRecords(revision: number, jobs: readonly Job[], work: LongWork) {
    try {
      const hashes = await this.hashJobs(jobs, work);
      if (hashes.at(-1)?.hashRevision !== revision && this.store.backend.protection !== undefined)
        await hashForCompaction(this.store, revision, 0, work);
      return { hashes, holes: [] };
    } catch (error) {
      const { protection } = this.store.backend;
      if (!isDamagedPage(error) || protection === undefined) throw error;
      return { hashes: [], holes: (await protection.findHoles()).filter(({ firstMain }) => firstMain <= revision) };
    }
  }

  /**
   * Deletes the puts outside the holes, and then each hole that has only compacted records. A hole may have a put
   * whose tombstone is elsewhere, and it may become readable again. So the tombstones stay as long as any hole does.
   * @returns the revisions that are left to delete, or undefined if the compaction cannot finish
   */
  private async deleteAroundHoles(
    revision: number,
    dropped: DroppedList,
    holes: readonly RevisionHole[],
  ): Promise<DroppedList | undefined> {
    const { backend, logger } = this.store;
    const [all, outside] = [new DroppedList(), new DroppedList()];
    let next = 0;
    await this.deleteAll(dropped, (main, sub, isTombstone) => {
      while ((holes[next]?.lastMain ?? main) < main) next++;
      let isInHole = false;
      for (let i = next; !isInHole && (holes[i]?.firstMain ?? Infinity) <= main; i++)
        isInHole = holes[i]?.has(main, sub) === true;
      if (isInHole || isTombstone) all.drop(main, sub, isTombstone);
      else backend.deleteRevision(main, sub, false);
      if (!isInHole && isTombstone) outside.drop(main, sub, true);
    });
    this.postponed = all;
    const keys = await findKeysInHoles(this.store, holes, revision);
    // The index keeps a tombstone at the revision itself.
    const isCompacted = keys.length === 0 && holes.every(({ lastMain }) => lastMain < revision);
    const left = [...holes];
    // The order is ascending, so that no put is left without its tombstone.
    while (isCompacted && !this.stopped && (await left[0]?.drop()) === true)
      logger.warn('removed a damaged page that had only compacted revisions', { page: left.shift()?.pageId });
    if (left.length === 0) {
      this.postponed = undefined;
      return outside;
    }
    if (this.stopped) return undefined;
    await backend.commit();
    const fields = { 'compact-revision': revision, pages: left.map(({ pageId }) => pageId), keys };
    logger.warn('the compaction leaves damaged pages, which have revisions that are still needed', fields);
    return undefined;
  }

  private async hashJobs(jobs: readonly Job[], work: LongWork): Promise<CompactionHash[]> {
    const hashes: CompactionHash[] = [];
    for (const { revision, hashFrom } of jobs) {
      if (hashFrom === undefined || this.stopped || this.postponed !== undefined) continue;
      const hash = await hashForCompaction(this.store, revision, hashFrom, work);
      if (hash !== undefined) hashes.push({ ...hash, compactRevision: hashFrom, hashRevision: revision });
    }
    return hashes;
  }

  private async waitForReaders(revision: number, pace: CompactionPace): Promise<void> {
    const { clock, logger } = this.store;
    this.blockedSinceMs = clock.nowMs();
    const readers = await this.pins.waitBelow(revision, {
      clock,
      idleMsMax: this.options.pinMsMax,
      urgency: () => pace.urgency,
      isStopped: () => this.stopped,
    });
    this.blockedSinceMs = Number.POSITIVE_INFINITY;
    if (readers > 0) logger.warn('compaction broke off slow readers', { 'compact-revision': revision, readers });
  }

  private async compactIndex(revision: number, dropped: DroppedList, { slices }: LongWork): Promise<void> {
    const { index, onKeyRemoved } = this.store;
    let isReleased = true;
    let id = 1;
    const hasWork = () => (id !== 0 || !isReleased) && !this.stopped;
    while (hasWork()) {
      await slices.run((slice) => {
        while (hasWork()) {
          if (isReleased) id = index.compactIds(id, idsPerClockCheck, revision, dropped, onKeyRemoved);
          isReleased = index.releaseDropped(blocksPerClockCheck, dropped);
          if (slice.isOver()) return;
        }
      });
    }
  }

  /** @returns the number of deleted records */
  private deleteBatch(dropped: DroppedList, countMax: number, remove: RevisionVisitor): number {
    const { clock, metrics } = this.store;
    const startedMs = clock.nowMs();
    const count = dropped.removeNext(countMax, remove);
    metrics.compactionBatchMs.observe(clock.nowMs() - startedMs);
    return count;
  }

  /** Deletes long records in small commits, because the sync of a large commit delays the syncs of the log. */
  private async deleteBetweenWrites(dropped: DroppedList, remove: RevisionVisitor, pace: CompactionPace) {
    const { backend, clock } = this.store;
    const count = Math.ceil(smallCommit.bytes / this.recordBytes);
    if (count >= this.options.batch) return;
    const pauseMs = Math.max(smallCommit.pauseMs, this.options.pauseMs);
    while (!this.stopped && pace.yieldsToWrites() && this.deleteBatch(dropped, count, remove) === count)
      await backend.commit().then(() => delay(clock, pauseMs));
  }

  /**
   * @param finished the revision that is written as `finishedCompactRev` with the last batch
   * @returns false when {@link stop} ended the compaction early
   */
  private async deleteAll(dropped: DroppedList, remove: RevisionVisitor, finished?: number): Promise<boolean> {
    const { backend, clock, superseded } = this.store;
    const { batch, pauseMs, commitBytes } = this.options;
    let supersededBytes = superseded.totalBytes;
    let committed: Promise<void> | undefined;
    for (let uncommitted = 0; ;) {
      if (this.stopped) return false;
      const deleted = this.deleteBatch(dropped, batch, remove);
      if (deleted < batch) break;
      await delay(clock, pauseMs);
      await backend.whenBelow();
      uncommitted += deleted;
      // The deletions must be faster than the writes, or the database would grow although it is compacted.
      const bytesMax = Math.min(commitBytes * quietShare + 2 * (superseded.totalBytes - supersededBytes), commitBytes);
      if (uncommitted < deletionsPerCommitMax && uncommitted * this.recordBytes < bytesMax) continue;
      uncommitted = 0;
      supersededBytes = superseded.totalBytes;
      await committed;
      committed = backend.commit();
      // The next call of the backend reports a failure too.
      committed.catch(() => {});
    }
    const key = latin1ToBytes(MetaKey.finishedCompactRevision);
    if (finished !== undefined) backend.put(BucketId.meta, key, encodeRevisionKey(finished, 0, false));
    return true;
  }
}
