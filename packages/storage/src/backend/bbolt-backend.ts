import {
  assert,
  type Clock,
  CodedError,
  Deferred,
  type Disk,
  hasCode,
  type Logger,
  latin1FromBytes,
  type MaybeSplit,
  type Metrics,
  noMetrics,
  silentLogger,
  type Timer,
} from '@quorate/base';
import { Database, type DatabaseOptions, Slice, type StoredValue } from '@quorate/bbolt';
import { replaceFile } from '../datadir/replace-file.ts';
import type {
  Backend,
  BackendErrorCode,
  BackendSnapshot,
  BackendView,
  BatchOptions,
  PairVisitor,
  RevisionPair,
  RevisionSpanVisitor,
  RevisionVisitor,
  ShrinkResult,
} from './backend.ts';
import { hashBackend } from './backend-hash.ts';
import type { BackendHost } from './backend-host.ts';
import { BackendMetrics } from './backend-metrics.ts';
import { Batch } from './batch.ts';
import { BucketId, bucketNameBytes, type PlainBucketId } from './bucket-id.ts';
import { CommittedReader, readCommitted } from './committed-reader.ts';
import { removeCompactCopy } from './compact-copy.ts';
import { Defragmenter } from './defragmenter.ts';
import { FileProtection, readPlainBuckets } from './file-protection.ts';
import { rangeMergedPairs, rangeMergedRevisions } from './merged-reader.ts';
import { revisionCode } from './revision-run.ts';
import { Shrinker } from './shrinker.ts';
import { writeBatch } from './write-batch.ts';

export interface BackendDeps {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger?: Logger;
  readonly metrics?: Metrics;
}

export interface BackendOptions
  extends BatchOptions,
    Pick<
      DatabaseOptions,
      | 'cacheBytesMax'
      | 'pageSize'
      | 'lockTimeoutMs'
      | 'mustExist'
      | 'onProgress'
      | 'checksums'
      | 'onDamage'
      | 'onMended'
      | 'restoresBits'
    > {
  /**
   * Opens this file of the same directory instead, and renames it to the backend's path once it is locked and has
   * proved readable.
   */
  readonly replacement?: string;
  /** The backend keeps all writes in memory, and never commits them. */
  readonly readOnly?: boolean;
  /** {@link openBackend} calls it before it changes a file. It throws to reject the database. */
  readonly checkContent?: (content: BackendView) => void;
  /**
   * The free space that {@link Backend.shrink} tolerates, as the third argument of `isWorthShrinking`. The default is
   * 16 MiB.
   */
  readonly shrinkSlackBytes?: number | undefined;
  /**
   * The backend calls it once, when a commit has failed. The content of the file is unknown then, and the member must
   * stop.
   */
  readonly onFatal: (error: unknown) => void;
}

const batchIntervalMsDefault = 100;
const batchLimitDefault = 10_000;
const pendingBytesMaxDefault = 64 * 1024 * 1024;
/** Commits a batch early when it holds a fourth of the allowed pending bytes. */
const batchBytesDivisor = 4;
/** Under load, a commit of several megabytes delays the syncs of the log. It doubled the p99 of `everyday-burst`. */
const urgentBytes = 512 * 1024;
const keyBytesMax = 32_768;

/**
 * Opens the file of the store, or creates it, with all of etcd's buckets.
 * @throws CodedError of the database (bbolt/timeout, bbolt/invalid, …) and of the disk
 */
export async function openBackend(deps: BackendDeps, path: string, options: BackendOptions): Promise<Backend> {
  const { replacement } = options;
  const mustExist = options.mustExist === true || replacement !== undefined;
  const database = await Database.open(deps, replacement ?? path, { ...options, mustExist });
  try {
    if (options.checkContent !== undefined) readCommitted(database, options.checkContent);
    if (options.checksums === true) await readPlainBuckets(database, new Slice(deps.clock));
    if (replacement !== undefined) await replaceFile(deps.disk, replacement, path);
    const backend = new BboltBackend(deps, path, options, database);
    if (options.readOnly === true) {
      backend.holdBatch();
      return backend;
    }
    await removeCompactCopy(deps.disk, path);
    await backend.createBuckets();
    return backend;
  } catch (error) {
    // The first error is the cause.
    await database.close().catch(() => undefined);
    throw error;
  }
}

class BboltBackend implements Backend {
  private readonly clock: Clock;
  private readonly logger: Logger;
  private readonly path: string;
  private readonly options: BackendOptions;
  private readonly metrics: BackendMetrics;
  private readonly defragmenter: Defragmenter;
  private readonly shrinker: Shrinker;
  private readonly batchIntervalMs: number;
  private readonly batchLimit: number;
  private readonly pendingBytesMax: number;
  private readonly batchBytesMax: number;
  readonly protection: FileProtection | undefined;

  private database: Database;
  private committed: CommittedReader;
  /** The batch that is being written to the file. */
  private frozen: Batch | undefined;
  private current = new Batch();
  /** Lists the open batches from old to new, for walks. */
  private batches: readonly Batch[] = [this.current];
  /** Settles with the commit of the current batch, when a caller waits for it. */
  private currentDone: Deferred | undefined;
  private frozenDone: Deferred | undefined;
  private timer: Timer | undefined;
  private timerDueMs = 0;
  /** It is true when the current batch must be committed as soon as possible. */
  private isCommitDue = false;
  private isRunning = false;
  /** It is true between {@link holdBatch} and {@link releaseBatch}: the current batch contains a part of an entry. */
  private isBatchHeld = false;
  /** Resolves when the work that has paused the commits ends. */
  private pause: Promise<void> | undefined;
  private isClosing = false;
  private belowWaiter: Deferred | undefined;
  private state: 'open' | 'failed' | 'closed' = 'open';
  private failure: unknown;
  /** The consistent index of the newest commit. */
  private committedIndex: number;
  private whenLogDurable: (() => Promise<void>) | undefined;
  consistentIndex: number;
  consistentTerm: number;
  commitSinceMs: number | undefined;
  lastCommitMs = 0;

  constructor(deps: BackendDeps, path: string, options: BackendOptions, database: Database) {
    this.clock = deps.clock;
    this.logger = deps.logger ?? silentLogger;
    this.path = path;
    this.options = options;
    this.metrics = new BackendMetrics(deps.metrics ?? noMetrics);
    const host = this.host();
    const { logger, metrics } = this;
    this.defragmenter = new Defragmenter({ database: deps, logger, metrics, host }, path, options);
    // Shrinking would meet a damaged page again and again, and gives up the older commits that a healing needs.
    const mustEnd = () =>
      this.isClosing ||
      this.defragmenter.running !== undefined ||
      this.defragmenter.isRetired ||
      this.database.damagedPages.length > 0;
    this.shrinker = new Shrinker({ host, mustEnd }, options.shrinkSlackBytes);
    this.batchIntervalMs = options.batchIntervalMs ?? batchIntervalMsDefault;
    this.batchLimit = options.batchLimit ?? batchLimitDefault;
    this.pendingBytesMax = options.pendingBytesMax ?? pendingBytesMaxDefault;
    this.batchBytesMax = Math.min(options.batchBytesMax ?? Infinity, this.pendingBytesMax / batchBytesDivisor);
    this.database = database;
    const forceCommit = () => this.commitSoon();
    this.protection = options.checksums === true ? new FileProtection({ ...host, forceCommit }, path) : undefined;
    this.committed = new CommittedReader(database.beginRead());
    this.consistentIndex = this.committed.consistentIndex;
    this.consistentTerm = this.committed.consistentTerm;
    this.committedIndex = this.consistentIndex;
  }

  /** Creates the buckets that the file lacks. */
  async createBuckets(): Promise<void> {
    const transaction = this.database.beginRead();
    const hasAllBuckets = bucketNameBytes.every((name) => transaction.bucket(name) !== undefined);
    transaction.close();
    if (hasAllBuckets) return;
    this.isCommitDue = true;
    await this.commit();
  }

  // Writing

  put(bucket: PlainBucketId, key: Uint8Array, value: Uint8Array): void {
    assert((bucket as BucketId) !== BucketId.key, 'bucket key is written by revision');
    assert(key.length > 0 && key.length <= keyBytesMax, 'a key is empty or too long');
    this.writable().put(bucket, latin1FromBytes(key), value);
    this.schedulePlainCommit(bucket);
  }

  delete(bucket: PlainBucketId, key: Uint8Array): void {
    assert((bucket as BucketId) !== BucketId.key, 'bucket key is written by revision');
    this.writable().delete(bucket, latin1FromBytes(key));
    this.schedulePlainCommit(bucket);
  }

  putRevision(main: number, sub: number, tombstone: boolean, value: MaybeSplit): void {
    this.writable().putRevision(main, sub, tombstone, value);
    this.scheduleCommit();
  }

  deleteRevision(main: number, sub: number, tombstone: boolean): void {
    this.writable().deleteRevision(main, sub, tombstone);
    this.scheduleCommit();
  }

  setConsistentIndex(index: number, term: number, request?: Uint8Array): void {
    if (request !== undefined && request.length > 0) this.protection?.requestApplied(index, request);
    this.consistentIndex = index;
    this.consistentTerm = term;
  }

  followLog(whenLogDurable: () => Promise<void>): void {
    this.whenLogDurable = whenLogDurable;
  }

  holdBatch(): void {
    this.isBatchHeld = true;
  }

  releaseBatch(): void {
    this.isBatchHeld = false;
    if (this.isCommitDue) this.clock.defer(() => this.startCommit());
  }

  // Reading

  get(bucket: PlainBucketId, key: Uint8Array): Uint8Array | undefined {
    this.checkReadable();
    const text = latin1FromBytes(key);
    const current = this.current.get(bucket, text);
    if (current !== undefined) return current ?? undefined;
    const frozen = this.frozen?.get(bucket, text);
    if (frozen !== undefined) return frozen ?? undefined;
    return this.committed.get(bucket, key);
  }

  range(
    bucket: PlainBucketId,
    start: Uint8Array,
    end: Uint8Array | undefined,
    limit: number,
    visit: PairVisitor,
  ): void {
    this.checkReadable();
    rangeMergedPairs(this.committed, this.batches, bucket, start, end, limit, visit);
  }

  getRevision(main: number, sub: number, tombstone = false): Uint8Array | undefined {
    const code = revisionCode(sub, tombstone);
    const current = this.current.getRevision(main, code);
    if (current !== undefined) return current ?? undefined;
    const frozen = this.frozen?.getRevision(main, code);
    if (frozen !== undefined) return frozen ?? undefined;
    this.checkReadable();
    return this.committed.getRevision(main, sub, tombstone);
  }

  locateRevision(main: number, sub: number): StoredValue | undefined {
    const code = revisionCode(sub, false);
    if (this.current.getRevision(main, code) !== undefined || this.frozen?.getRevision(main, code) !== undefined)
      return this.getRevision(main, sub);
    this.checkReadable();
    return this.committed.locateRevision(main, sub);
  }

  checkRevision(main: number, sub: number): void {
    this.checkReadable();
    this.committed.checkRevision(main, sub);
  }

  get isCold(): boolean {
    return this.committed.isCold;
  }

  prefetch(revisions: readonly RevisionPair[], isScan?: boolean): Promise<RevisionPair | undefined> {
    this.checkReadable();
    return this.committed.prefetch(revisions, isScan);
  }

  rangeRevisions(fromMain: number, fromSub: number, toMain: number, visit: RevisionVisitor): void {
    this.checkReadable();
    rangeMergedRevisions(this.committed, this.batches, fromMain, fromSub, toMain, visit);
  }

  scanRevisions(fromMain: number, fromSub: number, toMain: number, visit: RevisionVisitor): void {
    this.checkReadable();
    rangeMergedRevisions(this.committed, this.batches, fromMain, fromSub, toMain, visit, true);
  }

  scanCommitted(fromMain: number, fromSub: number, visit: RevisionSpanVisitor): number | undefined {
    this.checkReadable();
    const isChanged = this.batches.some((batch) => batch.revisions.length > 0 || batch.deletedRevisions.size > 0);
    return isChanged ? undefined : this.committed.scanSpans(fromMain, fromSub, visit);
  }

  // Committing

  commit(): Promise<void> {
    if (this.state !== 'open') return Promise.reject(this.stateError());
    if (this.isClean() && !this.isCommitDue) return this.frozenCommitted();
    this.currentDone ??= new Deferred();
    const { promise } = this.currentDone;
    this.isCommitDue = true;
    this.startCommit();
    return promise;
  }

  pendingBytes(): number {
    return this.current.bytes + (this.frozen?.bytes ?? 0);
  }

  get isFull(): boolean {
    return this.pendingBytes() > this.pendingBytesMax;
  }

  whenBelow(): Promise<void> | undefined {
    if (!this.isFull) return undefined;
    if (this.state !== 'open') return Promise.reject(this.stateError());
    this.belowWaiter ??= new Deferred();
    this.isCommitDue = true;
    this.startCommit();
    return this.belowWaiter.promise;
  }

  private isClean(): boolean {
    return this.current.operations === 0 && this.consistentIndex === this.closedIndex();
  }

  /** Returns the consistent index of the newest closed batch. */
  private closedIndex(): number {
    return this.frozen?.consistentIndex ?? this.committedIndex;
  }

  private schedulePlainCommit(bucket: PlainBucketId): void {
    this.scheduleCommit();
    const { urgentIntervalMs } = this.options;
    if (urgentIntervalMs !== undefined && bucket !== BucketId.lease && bucket !== BucketId.meta)
      this.commitWithin(urgentIntervalMs);
  }

  private commitWithin(delayMs: number): void {
    const dueMs = this.clock.nowMs() + delayMs;
    if (this.timer !== undefined && this.timerDueMs <= dueMs) return;
    this.timer?.cancel();
    this.timerDueMs = dueMs;
    this.timer = this.clock.setTimer(delayMs, () => {
      this.timer = undefined;
      this.isCommitDue = true;
      this.startCommit();
    });
  }

  private scheduleCommit(): void {
    const { operations, bytes } = this.current;
    if (operations === 1) this.commitWithin(this.batchIntervalMs);
    const { urgentIntervalMs } = this.options;
    if (bytes >= urgentBytes && urgentIntervalMs !== undefined && !this.current.isUrgent) {
      this.current.isUrgent = true;
      this.commitWithin(urgentIntervalMs / 2);
    }
    if (this.isCommitDue || (operations < this.batchLimit && bytes < this.batchBytesMax)) return;
    this.commitSoon();
  }

  private commitSoon(): void {
    this.isCommitDue = true;
    // Deferred, because an entry sets its consistent index after its writes.
    this.clock.defer(() => this.startCommit());
  }

  private startCommit(): void {
    if (this.isRunning || !this.mustCloseBatch()) return;
    this.isRunning = true;
    this.commitBatches().then(
      () => {
        this.isRunning = false;
        this.startCommit();
      },
      (error) => this.fail(error),
    );
  }

  /** Tells whether the current batch must be closed now, and may be. */
  private mustCloseBatch(): boolean {
    return this.isCommitDue && !this.isBatchHeld && this.pause === undefined && this.state === 'open';
  }

  /** Closes the current batch and commits it, and repeats this while another batch is due. */
  private async commitBatches(): Promise<void> {
    while (this.mustCloseBatch()) {
      const batch = this.freeze();
      const startMs = this.clock.nowMs();
      this.commitSinceMs = startMs;
      const transaction = this.database.beginWrite();
      if (this.protection !== undefined) transaction.mark = this.protection.takeMark();
      try {
        await writeBatch(transaction, batch, new Slice(this.clock), this.pendingBytesMax);
        await this.whenLogDurable?.();
        await transaction.commit();
      } finally {
        transaction.rollback();
      }
      this.reopenReader();
      this.committedIndex = batch.consistentIndex;
      this.frozen = undefined;
      this.batches = [this.current];
      // A dead batch in V8's old generation would keep its records, and their slabs, until the next full collection.
      batch.revisions.clear();
      this.commitSinceMs = undefined;
      this.lastCommitMs = this.clock.nowMs() - startMs;
      this.metrics.committed(this.database.commitTimes);
      const done = this.frozenDone;
      this.frozenDone = undefined;
      done?.resolve();
      if (this.belowWaiter !== undefined && !this.isFull) {
        this.belowWaiter.resolve();
        this.belowWaiter = undefined;
      }
    }
  }

  private freeze(): Batch {
    const batch = this.current;
    batch.consistentIndex = this.consistentIndex;
    batch.consistentTerm = this.consistentTerm;
    this.isCommitDue = false;
    this.timer?.cancel();
    this.timer = undefined;
    this.frozen = batch;
    this.frozenDone = this.currentDone;
    this.currentDone = undefined;
    this.current = new Batch();
    this.batches = [batch, this.current];
    return batch;
  }

  /** Moves the reader to the newest commit. */
  private reopenReader(): void {
    const previous = this.committed;
    this.committed = new CommittedReader(this.database.beginRead());
    previous.close();
  }

  retire(): Promise<void> {
    return this.defragmenter.retire();
  }

  markReplaced(): Promise<void> {
    return this.database
      .markReplaced()
      .catch((error) => this.logger.warn('failed to invalidate the replaced database', { error: String(error) }));
  }

  async isFileLost(): Promise<boolean> {
    const { database } = this;
    if (await database.isAt(this.path)) return false;
    return database === this.database && this.defragmenter.running === undefined && !this.defragmenter.isRetired;
  }

  abandon(): void {
    if (this.state !== 'open') return;
    this.failure = new Error('the member has stopped');
    this.state = 'failed';
    this.timer?.cancel();
    for (const waiter of [this.currentDone, this.belowWaiter]) waiter?.reject(this.stateError());
  }

  private fail(error: unknown): void {
    this.failure = error;
    this.state = 'failed';
    this.timer?.cancel();
    this.logger.error('failed to commit to the database', { path: this.path, error: String(error) });
    const failed = this.stateError();
    // The frozen batch stays for reads, so later callers may wait for it too.
    this.frozenDone ??= new Deferred();
    for (const waiter of [this.frozenDone, this.currentDone, this.belowWaiter]) waiter?.reject(failed);
    this.options.onFatal(error);
  }

  // Statistics, copies and defragmentation

  size(): number {
    return Math.max(this.sizeInUse(), this.database.sizeBytes);
  }

  sizeInUse(): number {
    this.checkReadable();
    const { inUseBytes, pageSize } = this.database;
    const addedBytes = this.current.addedBytes + (this.frozen?.addedBytes ?? 0);
    return inUseBytes + addedBytes - (addedBytes % pageSize);
  }

  freedBytes(): number {
    const { pendingPages, pageSize } = this.database.stats();
    return pendingPages * pageSize;
  }

  openReads(): number {
    this.checkReadable();
    return this.database.stats().openReads;
  }

  async hash(): Promise<number> {
    const view = await this.openView();
    const startMs = this.clock.nowMs();
    try {
      const hash = await hashBackend(this.clock, view);
      this.metrics.hashSeconds.observe((this.clock.nowMs() - startMs) / 1000);
      return hash;
    } finally {
      view.close();
    }
  }

  async openView(): Promise<BackendView> {
    await this.commit();
    return new CommittedReader(this.database.beginRead());
  }

  async snapshot(): Promise<BackendSnapshot> {
    await this.commit();
    const startMs = this.clock.nowMs();
    const image = this.database.image();
    const { consistentIndex, consistentTerm } = new CommittedReader(image.transaction);
    let isClosed = false;
    return {
      sizeBytes: image.sizeBytes,
      consistentIndex,
      consistentTerm,
      chunks: () => image.borrowedChunks(),
      close: () => {
        image.close();
        if (!isClosed) this.metrics.snapshotSeconds.observe((this.clock.nowMs() - startMs) / 1000);
        isClosed = true;
      },
    };
  }

  defragment(): Promise<void> {
    return this.defragmenter.run();
  }

  shrink(): Promise<ShrinkResult> {
    return this.shrinker.run();
  }

  private async withCommitsPaused<Result>(work: () => Promise<Result>): Promise<Result> {
    while (this.pause !== undefined) await this.pause;
    const done = new Deferred();
    this.pause = done.promise;
    try {
      await this.frozenCommitted();
      this.writable();
      return await work();
    } finally {
      this.pause = undefined;
      done.resolve();
      this.startCommit();
    }
  }

  private host(): BackendHost {
    return {
      database: () => this.database,
      commit: () => this.commit(),
      withCommitsPaused: (work) => this.withCommitsPaused(work),
      isWritable: () => this.state === 'open',
      markReplaced: () => this.markReplaced(),
      switchTo: (database) => {
        const isOther = database !== this.database;
        this.database = database;
        this.reopenReader();
        if (isOther) this.protection?.fileChanged();
      },
      fail: (error) => {
        this.fail(error);
        return this.stateError();
      },
    };
  }

  /** Resolves as soon as the batch being written is durable. */
  private frozenCommitted(): Promise<void> {
    if (this.frozen === undefined) return Promise.resolve();
    this.frozenDone ??= new Deferred();
    return this.frozenDone.promise;
  }

  async close(): Promise<void> {
    if (this.state === 'closed') return;
    this.isClosing = true;
    // A part of an entry must not become durable. The batch before it may still be in the middle of its commit.
    if (this.isBatchHeld && this.state === 'open') {
      while (this.defragmenter.running !== undefined) await this.defragmenter.running;
      await this.frozenCommitted().catch(() => undefined);
      this.abandon();
    }
    try {
      while (this.pause !== undefined) await this.pause;
      if (this.state === 'failed') return;
      while (this.defragmenter.running !== undefined) await this.defragmenter.running;
      while (this.frozen !== undefined || this.isCommitDue || !this.isClean()) await this.commit();
    } finally {
      // An open transaction would keep the file locked, also against a member that starts again in this process.
      if (this.frozen !== undefined) await this.frozenCommitted().catch(() => undefined);
      this.state = 'closed';
      this.timer?.cancel();
      this.committed.close();
      await this.database.close();
    }
  }

  private writable(): Batch {
    if (this.state !== 'open') throw this.stateError();
    return this.current;
  }

  private checkReadable(): void {
    if (this.state === 'closed') throw this.stateError();
  }

  private stateError(): CodedError<BackendErrorCode> {
    if (this.state === 'closed') return new CodedError('backend/closed', 'the backend is closed');
    const cause = hasCode(this.failure, 'bbolt/failed') ? (this.failure as Error).cause : this.failure;
    return new CodedError('backend/failed', `a commit to ${this.path} failed: ${String(cause)}`, { cause });
  }
}
