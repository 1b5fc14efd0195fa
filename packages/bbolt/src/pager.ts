import { type DiskFile, emptyBytes, isUnreadable, readUint16LE, readUint32LE } from '@quorate/base';
import { pageBytes } from './bytes.ts';
import { bboltError } from './errors.ts';
import { corruptPage, type Page, PageFlag, parsePage } from './page.ts';
import { PageCache } from './page-cache.ts';
import { type PageChecksums, wrongChecksum } from './page-checksums.ts';
import type { Pages } from './tree.ts';

/** Reads pages from the file through the cache. */
export class Pager implements Pages {
  readonly file: DiskFile;
  readonly pageSize: number;
  readonly cache: PageCache;
  /** The high-water mark of the last commit, or of the pages that the write transaction has spilled. */
  highWaterMark: number;
  isClosed = false;
  /** With checksums, each page that is read from the file is checked. */
  checksums: PageChecksums | undefined;
  onDamage: ((error: Error) => void) | undefined;
  /** With this callback, a read restores a flipped bit in its own bytes. The callback must mend the file. */
  onFlippedBit: ((id: number) => void) | undefined;
  /** The callback gets each slot that was written again with its right content. */
  onMended: ((id: number) => void) | undefined;
  /** The slots in which a read has found damage that it could not mend. */
  readonly damagedSlots = new Set<number>();
  private partBuffer: Uint8Array = emptyBytes;

  constructor(file: DiskFile, pageSize: number, highWaterMark: number, cacheBytesMax: number) {
    this.file = file;
    this.pageSize = pageSize;
    this.highWaterMark = highWaterMark;
    this.cache = new PageCache(cacheBytesMax);
  }

  page(id: number): Page {
    return this.cache.get(id) ?? this.load(id);
  }

  /**
   * Reads a page without adding a leaf to the cache. If a leaf is not cached, it is read into memory that `allocate`
   * provides and the caller owns. Branches are read through the cache.
   */
  pageInto(id: number, allocate: (size: number) => Uint8Array): Page {
    const cached = this.cache.get(id);
    if (cached !== undefined) return cached;
    if (this.isClosed) throw bboltError('bbolt/closed', 'the database is closed');
    let bytes = allocate(this.pageSize);
    this.fill(id, bytes);
    if (readUint16LE(bytes, 8) !== PageFlag.leaf) return this.load(id);
    const overflow = readUint32LE(bytes, 12);
    if (overflow > 0) {
      this.checkOverflow(id, overflow);
      bytes = allocate(this.pageSize * (overflow + 1));
      this.fill(id, bytes);
    }
    return parsePage(id, bytes, this.highWaterMark);
  }

  /** Reads and checks only the slots that have these bytes of a page. The result is valid until the next call. */
  readPart(id: number, start: number, end: number): Uint8Array {
    if (this.isClosed) throw bboltError('bbolt/closed', 'the database is closed');
    const { pageSize } = this;
    const skipped = start - (start % pageSize);
    const size = Math.ceil(end / pageSize) * pageSize - skipped;
    if (size > this.partBuffer.length) this.partBuffer = pageBytes(size);
    this.fill(id + skipped / pageSize, this.partBuffer.subarray(0, size));
    return this.partBuffer.subarray(start - skipped, end - skipped);
  }

  /** Reads the pages from `id` on into `target`, without checking them. @returns the number of whole pages */
  readPages(id: number, target: Uint8Array): number {
    if (this.isClosed) throw bboltError('bbolt/closed', 'the database is closed');
    return Math.floor((this.read(target, id * this.pageSize) ?? 0) / this.pageSize);
  }

  /** Tells whether whole slots that were read from the file have their checksums. */
  isIntact(id: number, bytes: Uint8Array): boolean {
    return this.checksums?.findDamage(id, bytes) === undefined;
  }

  /** Checks whole slots that were read from the file. @throws CodedError bbolt/corrupt */
  private verify(id: number, bytes: Uint8Array): void {
    const { checksums, pageSize } = this;
    for (let at = 0, slot = id; checksums !== undefined && at < bytes.length; at += pageSize, slot++) {
      if (checksums.matches(slot, bytes, at)) continue;
      if (this.onFlippedBit === undefined || !checksums.flipBack(slot, bytes.subarray(at, at + pageSize)))
        throw this.damaged(slot);
      this.onFlippedBit(slot);
    }
  }

  /** Reports damage, and returns the error. */
  damaged(id: number, error = wrongChecksum(id)): Error {
    this.damagedSlots.add(id);
    this.onDamage?.(error);
    return error;
  }

  private checkOverflow(id: number, overflow: number): void {
    if (id + overflow >= this.highWaterMark) throw corruptPage(id, `overflows by ${overflow} pages behind the end`);
  }

  private load(id: number): Page {
    if (this.isClosed) throw bboltError('bbolt/closed', 'the database is closed');
    const { pageSize } = this;
    this.cache.misses += 1;
    let bytes = pageBytes(pageSize);
    this.fill(id, bytes);
    const overflow = readUint32LE(bytes, 12);
    if (overflow > 0) {
      this.checkOverflow(id, overflow);
      bytes = pageBytes(pageSize * (overflow + 1));
      this.fill(id, bytes);
    }
    const page = parsePage(id, bytes, this.highWaterMark);
    this.cache.put(page);
    return page;
  }

  /** @returns undefined if the device cannot read the bytes */
  private read(target: Uint8Array, position: number): number | undefined {
    try {
      return this.file.readSync(target, position);
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      return undefined;
    }
  }

  private fill(id: number, target: Uint8Array): void {
    const position = id * this.pageSize;
    for (let filled = 0; filled < target.length; ) {
      const remaining = filled === 0 ? target : target.subarray(filled);
      const count = this.read(remaining, position + filled);
      if (count === undefined) throw this.damaged(id, corruptPage(id, 'the device cannot read it'));
      if (count === 0) throw this.damaged(id, corruptPage(id, 'the file ends before it'));
      filled += count;
    }
    this.verify(id, target);
  }
}
