import { bboltError } from './errors.ts';
import type { DeletionPages } from './lone-leaves.ts';
import { type CommitMark, type Meta, noMark } from './meta.ts';
import type { Page } from './page.ts';
import type { SpillOwner } from './spill.ts';
import { WriteBucket } from './write-bucket.ts';

/** An element of a changed page takes this much memory besides its key and its value. */
export const nodeElementBytes = 80;

/** The part of the database that a write transaction uses. */
export interface TransactionOwner {
  readonly pageSize: number;
  readonly transient: DeletionPages;
  page(id: number): Page;
  /** Reads a page that the transaction will change. It is valid until the end of the transaction. */
  pageToChange(id: number): Page;
  allocate(count: number, txid: number): number | undefined;
  noteAllocation(id: number, txid: number): void;
  spill(transaction: WriteTransaction): Promise<void>;
  commit(transaction: WriteTransaction): Promise<void>;
  rollback(transaction: WriteTransaction): void;
}

/**
 * The only transaction that changes the database. No reader sees a change before {@link commit}. Reads inside the
 * transaction see its changes, and their results are valid until the transaction ends or spills.
 */
export class WriteTransaction implements SpillOwner {
  readonly txid: number;
  readonly pageSize: number;
  /** The id that follows the last page. The id grows when the commit adds pages at the end of the database. */
  highWaterMark: number;
  /** The pages that the transaction no longer uses, as pairs of id and count. */
  readonly freed: number[] = [];
  /** The free pages that the transaction has taken, as pairs of id and count. */
  readonly reused: number[] = [];
  /** Estimates the memory of the pages that the transaction has read to change them, since the last spill. */
  loadedBytes = 0;
  /** A database with checksums stores it with the commit. */
  mark: CommitMark = noMark;
  private readonly owner: TransactionOwner;
  private rootBucket: WriteBucket;
  private state: 'open' | 'committing' | 'over' = 'open';

  constructor(owner: TransactionOwner, meta: Meta) {
    this.owner = owner;
    this.txid = meta.txid + 1;
    this.pageSize = owner.pageSize;
    this.highWaterMark = meta.highWaterMark;
    this.rootBucket = WriteBucket.at(this, meta.rootId, meta.rootSequence);
  }

  /** Returns the bucket that contains all buckets. This root bucket contains no key-value pairs. */
  root(): WriteBucket {
    return this.rootBucket;
  }

  bucket(name: Uint8Array): WriteBucket | undefined {
    return this.rootBucket.bucket(name);
  }

  createBucket(name: Uint8Array): WriteBucket {
    return this.rootBucket.createBucket(name);
  }

  createBucketIfMissing(name: Uint8Array): WriteBucket {
    return this.rootBucket.createBucketIfMissing(name);
  }

  deleteBucket(name: Uint8Array): void {
    this.rootBucket.deleteBucket(name);
  }

  /**
   * Writes the changed pages to free places of the file, so that they take no memory. The transaction stays open and
   * atomic. The caller must open its buckets again.
   * @throws CodedError bbolt/failed
   */
  async spill(): Promise<void> {
    this.checkOpen();
    this.state = 'committing';
    try {
      await this.owner.spill(this);
    } catch (error) {
      this.state = 'over';
      throw error;
    }
    this.state = 'open';
    this.rootBucket = WriteBucket.at(this, this.rootBucket.rootId, this.rootBucket.sequence);
    this.loadedBytes = 0;
  }

  /**
   * Writes all changes in time slices, so that the event loop is not blocked for long. The changes are durable when
   * this resolves. The transaction must not be used after the call.
   * @throws CodedError bbolt/failed. After this error, it is unknown whether the changes exist after the file is opened
   * again.
   */
  async commit(): Promise<void> {
    this.checkOpen();
    this.state = 'committing';
    try {
      await this.owner.commit(this);
    } finally {
      this.state = 'over';
    }
  }

  /** Discards all changes. After the end of the transaction, this method does nothing. */
  rollback(): void {
    if (this.state !== 'open') return;
    this.state = 'over';
    this.owner.rollback(this);
  }

  // Called by the buckets and the commit

  get transient(): DeletionPages {
    return this.owner.transient;
  }

  page(id: number): Page {
    return this.owner.page(id);
  }

  pageToChange(id: number): Page {
    const page = this.owner.pageToChange(id);
    this.loadedBytes += page.bytes.length + page.count * nodeElementBytes;
    return page;
  }

  free(id: number, count: number): void {
    this.freed.push(id, count);
  }

  allocate(count: number): number {
    const free = this.owner.allocate(count, this.txid);
    if (free !== undefined) {
      this.reused.push(free, count);
      return free;
    }
    const id = this.highWaterMark;
    this.highWaterMark += count;
    this.owner.noteAllocation(id, this.txid);
    return id;
  }

  checkOpen(): void {
    if (this.state !== 'open') throw bboltError('bbolt/transaction-over', 'the transaction is over');
  }
}
