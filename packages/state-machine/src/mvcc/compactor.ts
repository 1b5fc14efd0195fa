import { delay, latin1ToBytes, nextTurn } from '@quorate/base';
import { BucketId, encodeRevisionKey, MetaKey } from '@quorate/storage';
import type { CompactionHash } from './compaction-hashes.ts';
import { DroppedList } from './dropped-list.ts';
import { hashForCompaction } from './hash.ts';
import { Pins } from './pins.ts';
import type { StoreState } from './store-state.ts';

export interface CompactorOptions {
  readonly batch: number;
  readonly pauseMs: number;
  readonly pinMsMax: number;
}

/**
 * A deletion takes little memory until its commit, but much time in it. So the deletions stay at most twice this number
 * ahead of the database. Otherwise a commit of a busy member would take seconds, and look like a disk that hangs.
 */
const deletionsPerCommit = 16_000;

interface Job {
  readonly revision: number;
  /**
   * Holds the previous compacted revision. It is undefined when the previous compaction is unfinished, and this one
   * then computes no hash.
   */
  readonly hashFrom: number | undefined;
}

/** A compaction checks this often whether the readers have finished. */
const pinPollMs = 5;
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
 * 3. waits for readers below its revision, which fail after `pinMsMax`;
 * 4. removes the compacted revisions from the index in slices and collects them;
 * 5. deletes them from the backend in ascending order, `batch` at a time, with a pause between batches;
 * 6. writes `finishedCompactRev` together with the last batch and commits.
 *
 * Apart from the hash it does not read the remaining records. Its cost depends on the deleted revisions and the number
 * of keys.
 */
export class Compactor {
  private readonly store: StoreState;
  private readonly options: CompactorOptions;
  readonly pins = new Pins();
  private readonly queue: Job[] = [];
  private running: Promise<void> | undefined;
  private stopped = false;

  constructor(store: StoreState, options: CompactorOptions) {
    this.store = store;
    this.options = options;
  }

  /**
   * @param hashFrom the previous compacted revision, if that compaction is finished. Only then this compaction computes
   * a hash.
   * @returns a promise that resolves when the compaction is on disk or {@link stop} has ended it
   */
  schedule(revision: number, hashFrom?: number): Promise<void> {
    this.queue.push({ revision, hashFrom });
    if (this.running === undefined) {
      this.running = this.run();
      this.running.catch((error) => this.store.logger.error('compaction failed', { error }));
    }
    return this.running;
  }

  /** Resolves when everything compacted so far is deleted and committed, or when {@link stop} has ended the work. */
  whenIdle(): Promise<void> {
    return this.running ?? Promise.resolve();
  }

  stop(): void {
    this.stopped = true;
  }

  private async run(): Promise<void> {
    try {
      await nextTurn(this.store.clock);
      while (this.queue.length > 0 && !this.stopped) {
        // One run at the highest revision covers all queued compactions.
        const jobs = this.queue.splice(0);
        await this.compact(Math.max(...jobs.map((job) => job.revision)), jobs);
      }
    } finally {
      this.running = undefined;
    }
  }

  private async compact(revision: number, jobs: readonly Job[]): Promise<void> {
    const { backend, clock, logger, metrics } = this.store;
    const startedMs = clock.nowMs();
    await backend.commit();
    const hashes = await this.hashJobs(jobs);
    await this.waitForReaders(revision);
    const dropped = new DroppedList();
    const indexStartedMs = clock.nowMs();
    await this.compactIndex(revision, dropped);
    const deleteStartedMs = clock.nowMs();
    metrics.indexCompactionMs.observe(deleteStartedMs - indexStartedMs);
    if (!(await this.deleteAll(revision, dropped))) return;
    for (const hash of hashes) this.store.compactionHashes.add(hash);
    metrics.compactedRevisions.add(dropped.count);
    metrics.compactionMs.observe(clock.nowMs() - deleteStartedMs);
    metrics.lastCompaction.set(clock.wallMs() / 1000);
    await backend.commit();
    logger.info('finished scheduled compaction', {
      'compact-revision': revision,
      'deleted-revisions': dropped.count,
      took: `${(clock.nowMs() - startedMs).toFixed(1)}ms`,
    });
  }

  private async hashJobs(jobs: readonly Job[]): Promise<CompactionHash[]> {
    const hashes: CompactionHash[] = [];
    for (const { revision, hashFrom } of jobs) {
      if (hashFrom === undefined || this.stopped) continue;
      const hash = await hashForCompaction(this.store, revision, hashFrom, () => this.stopped);
      if (hash !== undefined) hashes.push({ ...hash, compactRevision: hashFrom, hashRevision: revision });
    }
    return hashes;
  }

  private async waitForReaders(revision: number): Promise<void> {
    const { clock, logger } = this.store;
    const endMs = clock.nowMs() + this.options.pinMsMax;
    while (this.pins.hasBelow(revision) && !this.stopped) {
      if (clock.nowMs() >= endMs) {
        const readers = this.pins.breakBelow(revision);
        logger.warn('compaction broke off slow readers', { 'compact-revision': revision, readers });
        return;
      }
      await delay(clock, pinPollMs);
    }
  }

  private async compactIndex(revision: number, dropped: DroppedList): Promise<void> {
    const { slices, index, onKeyRemoved } = this.store;
    let isReleased = true;
    let id = 1;
    await slices.finish((slice) => {
      while ((id !== 0 || !isReleased) && !this.stopped) {
        if (isReleased) id = index.compactIds(id, idsPerClockCheck, revision, dropped, onKeyRemoved);
        isReleased = index.releaseDropped(blocksPerClockCheck, dropped);
        if (slice.isOver()) return (id === 0 && isReleased) || this.stopped;
      }
      return true;
    });
  }

  /** @returns false when {@link stop} ended the compaction early */
  private async deleteAll(revision: number, dropped: DroppedList): Promise<boolean> {
    const { backend, clock, metrics } = this.store;
    const { batch, pauseMs } = this.options;
    let committed: Promise<void> | undefined;
    for (let uncommitted = 0; ; ) {
      if (this.stopped) return false;
      const startedMs = clock.nowMs();
      const deleted = dropped.removeNext(batch, (main, sub, isTombstone) =>
        backend.deleteRevision(main, sub, isTombstone),
      );
      metrics.compactionBatchMs.observe(clock.nowMs() - startedMs);
      if (deleted < batch) break;
      await delay(clock, pauseMs);
      await backend.whenBelow();
      uncommitted += deleted;
      if (uncommitted < deletionsPerCommit) continue;
      uncommitted = 0;
      await committed;
      committed = backend.commit();
      // The next call of the backend reports a failure too.
      committed.catch(() => {});
    }
    const key = latin1ToBytes(MetaKey.finishedCompactRevision);
    backend.put(BucketId.meta, key, encodeRevisionKey(revision, 0, false));
    return true;
  }
}
