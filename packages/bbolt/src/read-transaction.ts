/// <reference lib="esnext.disposable" preserve="true" />

import { Bucket, type BucketPages, type ReadableBucket } from './bucket.ts';
import { bboltError } from './errors.ts';
import { locateValue, type StoredValue } from './locate-value.ts';
import { findDeletion } from './lone-leaves.ts';
import type { Meta } from './meta.ts';
import type { Page } from './page.ts';
import type { Pager } from './pager.ts';
import { prefetchLeaves } from './prefetch-leaves.ts';
import { ReadAheadPages } from './read-ahead-pages.ts';
import { ScanPages } from './scan-pages.ts';

/**
 * Reads the content of one commit. Close the transaction after use. While it is open, the database cannot reuse the
 * pages of that commit.
 */
export class ReadTransaction implements BucketPages {
  readonly pageSize: number;
  readonly meta: Meta;
  private readonly pager: Pager;
  private readonly onClose: (transaction: ReadTransaction) => void;
  private isOpen = true;
  private rootBucket: Bucket | undefined;

  constructor(pager: Pager, meta: Meta, onClose: (transaction: ReadTransaction) => void) {
    this.pager = pager;
    this.meta = meta;
    this.pageSize = pager.pageSize;
    this.onClose = onClose;
  }

  get txid(): number {
    return this.meta.txid;
  }

  get highWaterMark(): number {
    return this.meta.highWaterMark;
  }

  /** @throws CodedError bbolt/transaction-over, bbolt/corrupt */
  page(id: number): Page {
    this.checkOpen();
    return this.pager.page(id);
  }

  private readonly checkOpen = (): void => {
    if (!this.isOpen) throw bboltError('bbolt/transaction-over', 'the transaction is closed');
  };

  /** Returns the bucket that contains all buckets. */
  root(): Bucket {
    this.rootBucket ??= new Bucket(this, { rootId: this.meta.rootId, sequence: this.meta.rootSequence }, undefined);
    return this.rootBucket;
  }

  bucket(name: Uint8Array): Bucket | undefined {
    return this.root().bucket(name);
  }

  /**
   * Returns the bucket for an iteration over a large part of its keys. The iteration does not fill the page cache, and
   * creates no work for the garbage collector. Only one cursor of the result may be used at a time, and the current
   * element is valid only until the cursor moves.
   * @param readsAhead reads many pages at once. This needs a buffer, so use it for a result that you keep for long.
   */
  scan(name: Uint8Array, readsAhead = false): Pick<ReadableBucket, 'cursor'> | undefined {
    const bucket = this.bucket(name);
    return bucket === undefined ? undefined : this.scanOf(bucket, readsAhead);
  }

  /** Does the same as {@link scan} for a bucket of this transaction at any depth. */
  scanOf(bucket: Bucket, readsAhead = false): Pick<ReadableBucket, 'cursor'> {
    if (bucket.rootId === 0) return bucket;
    const single = new ScanPages(this.pager, this.highWaterMark, this.checkOpen);
    const pages = readsAhead ? new ReadAheadPages(this.pager, single, this.checkOpen) : single;
    return new Bucket(pages, { rootId: bucket.rootId, sequence: bucket.sequence }, undefined);
  }

  /**
   * Finds a value of a bucket of this transaction, so that the caller can read parts of the value while the transaction
   * is open. A long value does not enter the page cache.
   */
  locate(bucket: Bucket, key: Uint8Array): StoredValue | undefined {
    this.checkOpen();
    return locateValue(this.pager, bucket, key);
  }

  /** Reads the pages that the deletion of a key needs, and caches no leaf. @throws CodedError bbolt/corrupt */
  checkLeaf(bucket: Bucket, key: Uint8Array): void {
    this.checkOpen();
    findDeletion(this.pager.transient, bucket.root(), key, 0, key.length);
  }

  /** True if the last reads have waited for the device. A long read should then call {@link prefetch}. */
  get isCold(): boolean {
    return this.pager.prefetcher.isCold;
  }

  /**
   * Loads the leaves of these keys into the system's cache. The transaction may be closed before this resolves.
   * @param isScan also loads the next leaves
   * @returns for a scan, the first key that is not loaded
   */
  prefetch(bucket: Bucket, keys: readonly Uint8Array[], isScan = false): Promise<Uint8Array | undefined> {
    this.checkOpen();
    // The read itself reports damage.
    return prefetchLeaves(this.pager, bucket.root(), keys, isScan).catch(() => undefined);
  }

  /** Closes the transaction. A second call does nothing. */
  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.onClose(this);
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
