import { BufferPool, type Clock, type DiskFile, isUnreadable, readUint32LE } from '@quorate/base';
import { pageBytes } from './bytes.ts';
import { bboltError } from './errors.ts';
import { type DeletionPages, hasOneValue } from './lone-leaves.ts';
import type { Meta } from './meta.ts';
import { corruptPage, type Page, parsePage } from './page.ts';
import { PageCache } from './page-cache.ts';
import { type PageChecksums, wrongChecksum } from './page-checksums.ts';
import { PageSet } from './page-set.ts';
import { Prefetcher } from './prefetcher.ts';
import type { Pages } from './tree.ts';

/** A shorter leaf is always read whole. */
export const longLeafBytes = 64 * 1024;
const scratchBytesMax = 2 * 1024 * 1024;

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
  mendedCount = 0;
  /** The slots in which a read has found damage that it could not mend. */
  readonly damagedSlots = new Set<number>();
  private readonly parts = new BufferPool(scratchBytesMax);
  readonly prefetcher: Prefetcher;
  /** The number of slots of each page, so that one call can read it. It is 0 if it is unknown or above 255. */
  private slotCounts = new Uint8Array(0);
  private readonly loneLeaves = new PageSet();
  private readonly scratch = new BufferPool(scratchBytesMax);
  private scratchPage: Page | undefined;
  private readonly takeScratch = (size: number): Uint8Array => {
    this.scratchPage = undefined;
    return this.scratch.lend(size).subarray(0, size);
  };
  /** Lends leaves that do not enter the cache. */
  readonly transient: DeletionPages;

  constructor(clock: Clock, file: DiskFile, { pageSize, highWaterMark }: Meta, cacheBytesMax: number) {
    this.prefetcher = new Prefetcher(clock, file, pageSize);
    this.transient = {
      pageSize,
      page: (id) => this.cache.get(id) ?? this.intoScratch(id),
      knownSlots: (id) => this.slotCounts[id] ?? 0,
      isLoneLeaf: (id) => this.loneLeaves.has(id),
    };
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
    if (this.scratchPage?.id === id) return this.copyOf(this.scratchPage, allocate);
    const page = this.readPage(id, allocate);
    return page.isLeaf ? page : this.cacheCopy(page);
  }

  /** Does the same as {@link transient}, but caches a leaf that is read again soon. */
  peek(id: number): Page {
    const known = this.scratchPage?.id === id ? this.scratchPage : this.cache.get(id);
    if (known !== undefined) return known;
    const page = this.intoScratch(id);
    return page.isLeaf && this.cache.recordMiss(id) ? this.cacheCopy(page) : page;
  }

  /** Returns the size of a page, or 0 if only a read can tell it. */
  knownBytes(id: number): number {
    return (this.slotCounts[id] ?? 0) * this.pageSize;
  }

  /** Forgets the former content of a page that has been written. */
  pageWritten(id: number, bytes: Uint8Array): void {
    this.cache.remove(id);
    this.scratchPage = undefined;
    this.countSlots(id, bytes);
    if (hasOneValue(bytes) && this.knownBytes(id) > 0) this.loneLeaves.add(id);
    else this.loneLeaves.delete(id);
  }

  close(): void {
    this.isClosed = true;
    this.cache.clear();
    this.prefetcher.close();
    this.scratchPage = undefined;
    this.onDamage = undefined;
  }

  /** Reads and checks only the slots that have these bytes of a page. The result is borrowed. */
  readPart(id: number, start: number, end: number): Uint8Array {
    if (this.isClosed) throw bboltError('bbolt/closed', 'the database is closed');
    const { pageSize } = this;
    const skipped = start - (start % pageSize);
    const size = Math.ceil(end / pageSize) * pageSize - skipped;
    const buffer = this.parts.lend(size);
    this.fill(id + skipped / pageSize, buffer.subarray(0, size));
    return buffer.subarray(start - skipped, end - skipped);
  }

  /** Reads the pages from `id` on into `target`, without checking them. @returns the number of whole pages */
  readPages(id: number, target: Uint8Array): number {
    if (this.isClosed) throw bboltError('bbolt/closed', 'the database is closed');
    return Math.floor((this.read(target, id * this.pageSize) ?? 0) / this.pageSize);
  }

  /** Tells whether whole slots that were read from the file have their checksums. */
  isIntact(id: number, bytes: Uint8Array): boolean {
    return this.checksums?.matchesAll(id, bytes) ?? true;
  }

  /** Checks whole slots that were read from the file. @throws CodedError bbolt/corrupt */
  private verify(id: number, bytes: Uint8Array): void {
    const { checksums, pageSize } = this;
    if (checksums === undefined || checksums.matchesAll(id, bytes)) return;
    for (let at = 0, slot = id; at < bytes.length; at += pageSize, slot++) {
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

  /** A leaf with overflow slots has only one or two values, so one read of it does not predict another. */
  private load(id: number): Page {
    this.cache.misses += 1;
    const page = this.readPage(id, pageBytes);
    const isMedium = page.isLeaf && page.overflow > 0 && page.bytes.length < longLeafBytes;
    if (!isMedium || this.cache.recordMiss(id)) this.cache.put(page);
    return page;
  }

  private intoScratch(id: number): Page {
    if (this.scratchPage?.id === id) return this.scratchPage;
    const page = this.pageInto(id, this.takeScratch);
    if (page.isLeaf) this.scratchPage = page;
    return page;
  }

  private copyOf({ id, bytes }: Page, allocate: (size: number) => Uint8Array): Page {
    const copy = allocate(bytes.length);
    copy.set(bytes);
    return parsePage(id, copy, this.highWaterMark);
  }

  private cacheCopy(page: Page): Page {
    const copy = this.copyOf(page, pageBytes);
    this.cache.misses += 1;
    this.cache.put(copy);
    return copy;
  }

  private readPage(id: number, allocate: (size: number) => Uint8Array): Page {
    if (this.isClosed) throw bboltError('bbolt/closed', 'the database is closed');
    let bytes = allocate(this.knownBytes(id) || this.pageSize);
    this.fill(id, bytes);
    const overflow = readUint32LE(bytes, 12);
    if (bytes.length !== this.pageSize * (overflow + 1)) {
      this.checkOverflow(id, overflow);
      bytes = allocate(this.pageSize * (overflow + 1));
      this.fill(id, bytes);
    }
    const page = parsePage(id, bytes, this.highWaterMark);
    // A deletion frees this number of slots, so a damaged header must not replace the number that was written.
    if (this.knownBytes(id) === 0) this.countSlots(id, bytes);
    return page;
  }

  private countSlots(id: number, header: Uint8Array): void {
    if (id >= this.slotCounts.length) {
      const longer = new Uint8Array(id + (id >>> 2) + 64);
      longer.set(this.slotCounts);
      this.slotCounts = longer;
    }
    const slots = readUint32LE(header, 12) + 1;
    this.slotCounts[id] = slots > 0xff ? 0 : slots;
  }

  /** @returns undefined if the device cannot read the bytes */
  private read(target: Uint8Array, position: number): number | undefined {
    try {
      return this.prefetcher.timedRead(target, position);
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      return undefined;
    }
  }

  private fill(id: number, target: Uint8Array): void {
    const position = id * this.pageSize;
    for (let filled = 0; filled < target.length;) {
      const remaining = filled === 0 ? target : target.subarray(filled);
      const count = this.read(remaining, position + filled);
      if (count === undefined) throw this.damaged(id, corruptPage(id, 'the device cannot read it'));
      if (count === 0) throw this.damaged(id, corruptPage(id, 'the file ends before it'));
      filled += count;
    }
    this.verify(id, target);
  }
}
