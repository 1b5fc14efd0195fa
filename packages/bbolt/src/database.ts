import {
  allocateUnsafe,
  assert,
  type Clock,
  copyBytes,
  type Disk,
  isFileAt,
  parentOf,
  readUint16LE,
  timeIo,
} from '@quorate/base';
import { type CheckReport, checkPages } from './check.ts';
import type { CheckedCommits } from './checked-commits.ts';
import { compactInto } from './compact.ts';
import type { CommitTimes, DatabaseDeps, DatabaseOptions, DatabaseStats } from './database-options.ts';
import { bboltError } from './errors.ts';
import { findUsedSlots } from './find-free-pages.ts';
import type { FreePages } from './free-pages.ts';
import { encodeFreelist, freelistBytes } from './freelist.ts';
import { findHoles, type Hole } from './holes.ts';
import { DatabaseImage, type ImageSource } from './image.ts';
import type { KeepOptions } from './kept-commits.ts';
import { type CommitMark, encodeMeta, type Meta, noMark } from './meta.ts';
import { type OpenPages, openPages } from './open-pages.ts';
import { Page, PageFlag } from './page.ts';
import { PageBuffers } from './page-buffers.ts';
import type { Pager } from './pager.ts';
import { ReadTransaction } from './read-transaction.ts';
import { mendSlots, rewrite, type ScrubStep, scrubPages } from './scrub-pages.ts';
import { ShrinkPass, type ShrinkSteps, shrinkSlackBytesDefault } from './shrink.ts';
import { Slice } from './slice.ts';
import { Spill } from './spill.ts';
import { freeInSteps, truncateStep } from './truncate-in-steps.ts';
import { writePages } from './write-pages.ts';
import { type TransactionOwner, WriteTransaction } from './write-transaction.ts';

/**
 * A database in one file of bbolt's format. The database allows any number of read transactions, and one write
 * transaction at a time. A read transaction sees the last commit before its start. Reads are synchronous and use a
 * bounded page cache; commits are asynchronous.
 */
export class Database {
  readonly path: string;
  readonly isReadOnly: boolean;
  private readonly disk: Disk;
  private readonly clock: Clock;
  private readonly pager: Pager;
  private readonly pageBuffers = new PageBuffers();
  /**
   * Memory for the leaves that a write transaction changes. They do not enter the cache, because their old version is
   * free after the commit.
   */
  private readonly leafBuffers = new PageBuffers();
  private readonly allocateLeaf = (size: number): Uint8Array => this.leafBuffers.take(size);
  private readonly freePages: FreePages;
  private readonly storeFreelist: boolean;
  private readonly owner: TransactionOwner;
  private readonly checked: CheckedCommits | undefined;
  /** A tool that has not asked for checksums may change the content in a way that the last mark does not describe. */
  private readonly inheritsMark: boolean;
  private meta: Meta;
  /** The number of pages that the stored list of free pages occupies; {@link meta} has its page id. */
  private freelistSlots: number;
  private writer: WriteTransaction | undefined;
  private committing: Promise<void> | undefined;
  private lastCommitTimes: CommitTimes = { rebalanceMs: 0, spillMs: 0, writeMs: 0 };
  private failure: unknown;
  private isReplaced = false;
  private isShrinking = false;
  /** Counts the commits that have lowered the high-water mark. */
  private shrinkCount = 0;
  private onLastRead: (() => void) | undefined;
  /** The running writes of slots in which a read has restored a bit. */
  private readonly mendings = new Map<number, Promise<unknown>>();

  private constructor(deps: DatabaseDeps, options: DatabaseOptions, opened: OpenPages) {
    const { pager, meta, free, freelistSlots, checked } = opened;
    this.checked = checked;
    this.inheritsMark = options.checksums === true;
    this.path = pager.file.path;
    this.isReadOnly = options.readOnly === true;
    this.disk = deps.disk;
    this.clock = deps.clock;
    this.pager = pager;
    this.storeFreelist = options.storeFreelist === true;
    this.meta = meta;
    this.freePages = free;
    this.freelistSlots = freelistSlots;
    if (!this.isReadOnly && options.restoresBits !== false) pager.onFlippedBit = (id) => this.mend(id);
    this.owner = {
      pageSize: pager.pageSize,
      page: (id) => pager.page(id),
      transient: pager.transient,
      pageToChange: (id) => pager.pageInto(id, this.allocateLeaf),
      allocate: (count, txid) => free.allocate(count, txid) || undefined,
      noteAllocation: (id, txid) => free.recordAllocation(id, txid),
      commit: (transaction) => this.finishWrite(transaction, () => this.writeCommit(transaction)),
      spill: (transaction) => this.runWrite(transaction, () => this.writeSpill(transaction)),
      rollback: ({ reused }) => {
        this.writer = undefined;
        for (let i = 0; i < reused.length; i += 2) free.add(reused[i] as number, reused[i + 1] as number);
        pager.highWaterMark = this.meta.highWaterMark;
        this.leafBuffers.release();
      },
    };
  }

  /**
   * Opens the file. Creates a missing file, unless `readOnly` or `mustExist` is set.
   * @throws CodedError bbolt/timeout, bbolt/invalid, bbolt/version, bbolt/checksum, bbolt/corrupt, and errors of the
   * disk
   */
  static async open(deps: DatabaseDeps, path: string, options: DatabaseOptions = {}): Promise<Database> {
    return new Database(deps, options, await openPages(deps, path, options));
  }

  get pageSize(): number {
    return this.meta.pageSize;
  }

  /** The size of the database. The file may be longer. */
  get sizeBytes(): number {
    return this.meta.highWaterMark * this.meta.pageSize;
  }

  /** The size without the free pages. */
  get inUseBytes(): number {
    return this.sizeBytes - (this.freePages.freeCount + this.freePages.heldCount) * this.meta.pageSize;
  }

  /** Begins a read transaction on the last commit. @throws CodedError bbolt/closed */
  beginRead(): ReadTransaction {
    if (this.pager.isClosed) throw bboltError('bbolt/closed', 'the database is closed');
    this.freePages.openReader(this.meta.txid);
    return new ReadTransaction(this.pager, this.meta, (transaction) => this.readClosed(transaction));
  }

  /**
   * Begins the write transaction.
   * @throws CodedError bbolt/transaction-open while another write transaction is open, bbolt/read-only, bbolt/failed,
   * bbolt/closed
   */
  beginWrite(): WriteTransaction {
    if (this.pager.isClosed) throw bboltError('bbolt/closed', 'the database is closed');
    if (this.isReadOnly) throw bboltError('bbolt/read-only', 'the database is open for reading only');
    if (this.failure !== undefined) throw this.failedError();
    if (this.writer !== undefined) throw bboltError('bbolt/transaction-open', 'there is a write transaction already');
    this.freePages.releasePending();
    this.checked?.writeBegins(this.isShrinking);
    this.writer = new WriteTransaction(this.owner, this.meta);
    if (this.inheritsMark) this.writer.mark = this.marks.last;
    return this.writer;
  }

  /**
   * The marks of the oldest kept commit, of the last commit, and of two commits in the checksum file at the opening.
   * `newestSaved` can be newer than the last commit after a crash. `newestCompleted` is newer only if the file has lost
   * commits.
   */
  get marks(): Readonly<Record<'oldest' | 'last' | 'newestSaved' | 'newestCompleted', CommitMark>> {
    const { checked } = this;
    return {
      oldest: checked?.oldestMark ?? noMark,
      last: checked?.mark ?? noMark,
      newestSaved: checked?.newestSavedMark ?? noMark,
      newestCompleted: checked?.newestCompletedMark ?? noMark,
    };
  }

  /**
   * Makes later commits write the checksum file, and keep older commits.
   * @param path the name that the database file has by now
   * @returns false if the checksum file needs a commit to become current
   */
  saveChecksums(path: string, keep: KeepOptions): boolean {
    this.checked?.startSaving(path, keep);
    return this.checked?.isSaved !== false;
  }

  /** Makes a commit that keeps no older commit. Call it in place of {@link saveChecksums}. */
  async dropKeptCommits(path: string): Promise<void> {
    this.saveChecksums(path, { ageMs: 0, bytesMax: 0 });
    const transaction = this.beginWrite();
    this.checked?.writeBegins(true);
    await transaction.commit();
  }

  /**
   * Checks about 1 MiB of the device from page `fromId` on. A damaged page is written again if the memory has a good
   * copy. Writes may continue.
   * @param skipsDamage only adds other damaged pages to {@link damagedPages}
   * @param restoresBits also mends a page that has only one flipped bit. The default is the option of the database.
   * @throws CodedError bbolt/corrupt, bbolt/closed, and errors of the disk
   */
  async scrub(fromId = 0, skipsDamage = false, restoresBits?: boolean): Promise<ScrubStep> {
    assert(this.checked !== undefined && !this.isReadOnly, 'a scrub needs checksums and a writable file');
    const transaction = this.beginRead();
    const options = { skipsDamage, restoresBits };
    return scrubPages(this.pager, this.checked.checksums, fromId, transaction.highWaterMark, options).finally(() =>
      transaction.close(),
    );
  }

  private mend(id: number): void {
    const { pager, mendings } = this;
    if (mendings.has(id) || pager.checksums?.used.has(id) !== true) return;
    const transaction = this.beginRead();
    // After a failure, the next read restores the bit again.
    const done = rewrite(pager, pager.checksums, id).catch(() => undefined);
    mendings.set(
      id,
      done.then(() => {
        mendings.delete(id);
        transaction.close();
      }),
    );
  }

  /** The pages of the last commit in which reads have found damage that they could not mend. */
  get damagedPages(): number[] {
    const { damagedSlots, checksums } = this.pager;
    return [...damagedSlots].filter((id) => checksums?.used.has(id) !== false);
  }

  /** The number of damaged pages that were written again since the database was opened. */
  get mendedCount(): number {
    return this.pager.mendedCount;
  }

  /** Reads all pages, and returns the parts of a bucket that are damaged. Writes may continue. */
  async findHoles(bucketName: Uint8Array): Promise<Hole[]> {
    assert(this.checked !== undefined, 'only checksums show a hole');
    const [transaction, used] = [this.beginRead(), this.checked.checksums.used.copy()];
    const slice = new Slice(this.clock);
    return findHoles(this.pager, transaction, used, bucketName, slice).finally(() => transaction.close());
  }

  /** While the kept commits are held, no newer commit takes their place. */
  holdKeptCommits(isHeld: boolean): void {
    this.checked?.holdKept(isHeld);
  }

  /** The duration of the newest commit by this process. */
  get commitTimes(): CommitTimes {
    return this.lastCommitTimes;
  }

  stats(): DatabaseStats {
    const { pageSize, highWaterMark, txid } = this.meta;
    return {
      pageSize,
      pages: highWaterMark,
      freePages: this.freePages.freeCount,
      pendingPages: this.freePages.pendingCount,
      heldPages: this.freePages.heldCount,
      sizeBytes: highWaterMark * pageSize,
      inUseBytes: this.inUseBytes,
      cacheBytes: this.pager.cache.bytes,
      cacheMisses: this.pager.cache.misses,
      openReads: this.freePages.readerCount,
      txid,
    };
  }

  /**
   * Returns an image of the whole file at the last commit. Writes may continue. Close the image after use.
   * @throws CodedError bbolt/closed
   */
  image(): DatabaseImage {
    const { shrinkCount, pager } = this;
    const transaction = this.beginRead();
    const known = pager.checksums?.used.copy();
    const source: ImageSource = {
      file: pager.file,
      usedSlots: () => known ?? findUsedSlots(pager.file, transaction.meta, new Slice(this.clock)),
      verify: (id, slots, used) => mendSlots(pager, id, slots, used),
      hasShrunk: () => this.shrinkCount > shrinkCount,
    };
    return new DatabaseImage(source, transaction);
  }

  /**
   * Writes a copy without free pages to a new file at `path`. The copy has the content of `source`, or by default of
   * the last commit. The file and its directory entry are durable when this resolves. Writes may continue; the copy
   * does not include them.
   * @throws CodedError disk/exists, bbolt/closed, bbolt/corrupt, and errors of the disk. After an error, the unfinished
   * file is removed
   */
  async compactTo(path: string, source?: ReadTransaction): Promise<void> {
    const transaction = source ?? this.beginRead();
    try {
      const file = await this.disk.open(path, { write: true, create: true, exclusive: true });
      try {
        await compactInto(file, transaction, new Slice(this.clock));
      } catch (error) {
        await freeInSteps(file);
        await file.close();
        await this.disk.remove(path).catch(() => undefined);
        throw error;
      }
      await file.close();
      await this.disk.syncDirectory(parentOf(this.disk, path));
    } finally {
      if (source === undefined) transaction.close();
    }
  }

  /**
   * Returns the steps of one pass that shrinks the file in place. A step counts as a write transaction. Other write
   * transactions may run between two steps. The pass needs at most about `slackBytes` of additional space. The pass
   * ends early if old read transactions keep more than `slackBytes` of freed pages from being reused.
   * @throws CodedError bbolt/transaction-open, bbolt/failed, bbolt/corrupt, bbolt/closed, bbolt/read-only
   */
  async *shrink(slackBytes = shrinkSlackBytesDefault): ShrinkSteps {
    const { file } = this.pager;
    const owner = {
      beginWrite: () => this.beginWrite(),
      stats: () => this.stats(),
      endsWithFreePage: () => this.freePages.has(this.meta.highWaterMark - 1),
      isFileTooLong: () => file.size() > this.sizeBytes,
      // No commit may append pages meanwhile, so this takes the place of the write transaction.
      truncateStep: () => this.finishWrite(this.beginWrite(), () => truncateStep(file, this.sizeBytes)),
    };
    this.isShrinking = true;
    this.freePages.preferFront(true);
    try {
      yield* new ShrinkPass(owner, slackBytes, new Slice(this.clock)).steps();
    } finally {
      this.isShrinking = false;
      this.freePages.preferFront(false);
    }
  }

  /**
   * Checks every page of the last commit. Writes may continue.
   * @throws CodedError bbolt/closed, and errors of the disk
   */
  async check(): Promise<CheckReport> {
    // While a commit is running, its new pages are neither free nor reachable.
    while (this.committing !== undefined) await this.committing.catch(() => undefined);
    using transaction = this.beginRead();
    const { file, checksums } = this.pager;
    const { meta } = transaction;
    const isListed = meta.freelistId !== undefined;
    const freelist = meta.freelistId === undefined ? undefined : { id: meta.freelistId, slots: this.freelistSlots };
    const freeIds = this.isReadOnly && !isListed ? undefined : this.freePages.ids(this.writer?.reused);
    return await checkPages({ ...meta, file, freeIds, freelist, checksums }, new Slice(this.clock));
  }

  /** Tells whether `path` names the open file now. */
  isAt(path: string): Promise<boolean> {
    return isFileAt(this.pager.file, path);
  }

  /**
   * Destroys the meta pages of this file. Call this method after another file has durably replaced this file, so that
   * this file has no name left. A Go program that waits for the file lock has already opened this file. With valid meta
   * pages, that program would write to the replaced file and lose its writes. Reads continue to work.
   */
  async markReplaced(): Promise<void> {
    const { file, pageSize } = this.pager;
    this.isReplaced = file.isUnlinked?.() === true;
    // The checksum file now belongs to the other database.
    await Promise.all([this.checked?.stopSaving(), this.committing?.catch(() => undefined)]);
    if (this.isReplaced) await file.write([new Uint8Array(2 * pageSize).fill(0xff)], 0);
  }

  /** Closes the database as soon as all read transactions are closed. New read transactions must not begin. */
  async closeAfterReads(): Promise<void> {
    if (this.freePages.readerCount > 0) {
      await new Promise<void>((resolve) => {
        this.onLastRead = resolve;
      });
    }
    await this.close();
  }

  /**
   * Waits for a running commit, then closes the file. Views of pages stay valid.
   * @throws CodedError bbolt/transaction-open
   */
  async close(): Promise<void> {
    this.pager.onFlippedBit = undefined;
    if (this.mendings.size > 0) await Promise.all(this.mendings.values());
    if (this.committing !== undefined) await this.committing.catch(() => undefined);
    if (this.pager.isClosed) return;
    if (this.writer !== undefined) throw bboltError('bbolt/transaction-open', 'a write transaction is open');
    this.pager.close();
    await this.checked?.stopSaving();
    // A replaced file is not truncated, because a backup program may still read it.
    await this.pager.file.close();
  }

  /** Ends the write transaction with `write`. */
  private finishWrite(transaction: WriteTransaction, write: () => Promise<void>): Promise<void> {
    return this.runWrite(transaction, write, true);
  }

  /** If `write` fails, the transaction ends and the content of the file is unknown. */
  private async runWrite(transaction: WriteTransaction, write: () => Promise<void>, isLast = false): Promise<void> {
    assert(transaction === this.writer, 'a transaction commits that is not the writer');
    this.committing = write();
    try {
      await this.committing;
    } catch (error) {
      this.failure = error;
      throw this.failedError();
    } finally {
      this.committing = undefined;
      if (isLast || this.failure !== undefined) this.writer = undefined;
    }
  }

  private async writeSpill(transaction: WriteTransaction): Promise<void> {
    const slice = new Slice(this.clock);
    const spill = new Spill(transaction, slice, this.pageBuffers);
    await spill.root(transaction.root());
    await this.checked?.addPages(spill.pages, slice);
    await writePages(this.clock, this.pager.file, this.pageSize, spill.pages);
    this.pagesWritten(spill, transaction.highWaterMark);
  }

  /**
   * Writes the new pages and their checksums and syncs them, then writes the meta page that makes them valid and syncs
   * it.
   */
  private async writeCommit(transaction: WriteTransaction): Promise<void> {
    const { file, pageSize } = this.pager;
    const startMs = this.clock.nowMs();
    const { checked } = this;
    const slice = new Slice(this.clock);
    const spill = new Spill(transaction, slice, this.pageBuffers);
    const root = transaction.root();
    await spill.root(root);
    const freelist = this.replaceFreelist(transaction, spill);
    await checked?.addPages(spill.pages, slice);
    const plain: Meta = {
      pageSize,
      rootId: root.rootId,
      rootSequence: root.sequence,
      freelistId: freelist?.id,
      highWaterMark: this.highWaterMarkAfter(transaction),
      txid: transaction.txid,
    };
    const change = checked?.stamp(plain, transaction.freed, transaction.mark);
    const meta = change?.meta ?? plain;
    const spilledMs = this.clock.nowMs();
    const saved = change && checked?.save(change);
    let writeMs = await writePages(this.clock, file, pageSize, spill.pages).finally(() => saved);
    const which = (transaction.txid % 2) as 0 | 1;
    const bytes = allocateUnsafe(pageSize);
    encodeMeta(meta, which, bytes, 0);
    // Write and sync are separate calls: a combined one may run on the event loop and block it while the disk is busy.
    if (!this.isReplaced) writeMs += await timeIo(this.clock, file.write([bytes], which * pageSize));
    writeMs += await timeIo(this.clock, file.datasync());
    await checked?.confirm();
    const { rebalanceMs } = spill;
    const spillMs = spilledMs - startMs - rebalanceMs;
    this.lastCommitTimes = { rebalanceMs, spillMs, writeMs };
    if (change !== undefined) checked?.committed(change);
    this.publish(transaction, meta, freelist?.slots ?? 0, spill);
  }

  /** Returns the high-water mark for a transaction that has allocated all its pages. */
  private highWaterMarkAfter({ highWaterMark }: WriteTransaction): number {
    return this.isShrinking ? this.freePages.endOfUsed(highWaterMark) : highWaterMark;
  }

  private publish(transaction: WriteTransaction, meta: Meta, freelistSlots: number, spill: Spill): void {
    if (meta.highWaterMark < transaction.highWaterMark) {
      this.freePages.removeEnd(meta.highWaterMark, transaction.highWaterMark);
      this.shrinkCount += 1;
    }
    this.meta = meta;
    this.freelistSlots = freelistSlots;
    this.pagesWritten(spill, meta.highWaterMark);
    for (let i = 0; i < transaction.freed.length; i += 2) this.pager.cache.remove(transaction.freed[i] as number);
    this.freePages.addPending(transaction.txid, transaction.freed);
  }

  private pagesWritten(spill: Spill, highWaterMark: number): void {
    const { cache, damagedSlots } = this.pager;
    this.pager.highWaterMark = highWaterMark;
    for (const { id, bytes, value } of spill.pages) {
      this.pager.pageWritten(id, bytes);
      for (let at = 0; damagedSlots.size > 0 && at < bytes.length + (value?.length ?? 0); at += this.pageSize)
        damagedSlots.delete(id + at / this.pageSize);
      // Every search reads the branches, so they are cached now. Leaves are cached when they are read: a bulk load
      // would evict others.
      if (readUint16LE(bytes, 8) === PageFlag.branch) cache.put(newPage(id, copyBytes(bytes)));
    }
    this.pageBuffers.release();
    this.leafBuffers.release();
  }

  /**
   * Frees the stored list of free pages and, if required, writes a new one with all pages that are free after the
   * commit.
   */
  private replaceFreelist(transaction: WriteTransaction, spill: Spill): { id: number; slots: number } | undefined {
    if (this.meta.freelistId !== undefined) transaction.free(this.meta.freelistId, this.freelistSlots);
    if (!this.storeFreelist) return undefined;
    let freedCount = 0;
    for (let i = 1; i < transaction.freed.length; i += 2) freedCount += transaction.freed[i] as number;
    const countMax = this.freePages.freeCount + this.freePages.pendingCount + this.freePages.heldCount + freedCount;
    const slots = Math.ceil(freelistBytes(countMax) / this.pageSize);
    const id = transaction.allocate(slots);
    const end = this.highWaterMarkAfter(transaction);
    const ids = this.freePages.ids(transaction.freed).filter((free) => free < end);
    const bytes = allocateUnsafe(slots * this.pageSize);
    encodeFreelist(ids, id, slots, bytes);
    spill.pages.push({ id, bytes });
    return { id, slots };
  }

  private readClosed(transaction: ReadTransaction): void {
    this.freePages.closeReader(transaction.txid);
    // Otherwise its pages would count as in use until the next commit.
    if (this.writer === undefined) this.freePages.releasePending();
    if (this.freePages.readerCount === 0) this.onLastRead?.();
  }

  private failedError(): Error {
    return bboltError(
      'bbolt/failed',
      `an earlier commit to ${this.path} failed: ${String(this.failure)}`,
      this.failure,
    );
  }
}

function newPage(id: number, bytes: Uint8Array): Page {
  const page = new Page(id, bytes);
  page.prepareSearch();
  return page;
}
