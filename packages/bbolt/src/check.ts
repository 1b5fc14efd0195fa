import { copyBytes, type DiskFile, messageOf, readUint16LE, readUint32LE } from '@quorate/base';
import { bucketHeaderBytes, decodeBucketHeader } from './bucket-header.ts';
import { bytesToLoad, FileWindow } from './file-window.ts';
import { compareSpans, type Page, PageFlag, parseInlinePage, parsePage } from './page.ts';
import type { PageChecksums } from './page-checksums.ts';
import { PageSet } from './page-set.ts';
import type { Slice } from './slice.ts';

/** The result of checking a database file. */
export interface CheckReport {
  /**
   * The problems that make the file invalid. The list has at least all problems that `bbolt check` reports. The list is
   * empty when the file is valid.
   */
  readonly errors: readonly string[];
  /** The problems that do not affect readers, but that a correct writer does not cause. */
  readonly warnings: readonly string[];
  readonly reachablePages: number;
  readonly buckets: number;
  /** Counts the key-value pairs in all buckets. */
  readonly pairs: number;
}

export interface CheckSource {
  readonly file: DiskFile;
  readonly pageSize: number;
  readonly rootId: number;
  readonly highWaterMark: number;
  /** The ids of the free pages in ascending order; undefined when the file does not list them. */
  readonly freeIds: readonly number[] | undefined;
  /** The stored list of free pages. */
  readonly freelist: { readonly id: number; readonly slots: number } | undefined;
  readonly checksums?: PageChecksums | undefined;
}

/** A page to check, with the bounds that its parent sets for its keys. */
interface Visit {
  readonly id: number;
  readonly isRoot: boolean;
  readonly depth: number;
  /** Must equal the first key; undefined in a root. */
  readonly low: Uint8Array | undefined;
  /** Must be greater than all keys. */
  readonly high: Uint8Array | undefined;
  /** The number of the bucket; unused in a root. */
  readonly bucket: number;
}

const errorsMax = 1000;

/** Checks every page in use, in slices. It does not use the page cache. */
export async function checkPages(source: CheckSource, slice: Slice): Promise<CheckReport> {
  return await new Check(source, slice).run();
}

class Check {
  private readonly source: CheckSource;
  private readonly slice: Slice;
  private readonly errors: string[] = [];
  private readonly warnings: string[] = [];
  private readonly used: PageSet;
  private readonly free: PageSet;
  /** The depth of the leaves of each bucket. */
  private readonly leafDepths: number[] = [];
  private next: Visit[] = [];
  private buckets = 0;
  private pairs = 0;

  constructor(source: CheckSource, slice: Slice) {
    this.source = source;
    this.slice = slice;
    this.used = new PageSet(source.highWaterMark);
    this.free = new PageSet(source.highWaterMark);
  }

  async run(): Promise<CheckReport> {
    const { rootId, freeIds, freelist, highWaterMark, pageSize } = this.source;
    for (const id of freeIds ?? []) if (!this.free.add(id)) this.error(`page ${id}: already freed`);
    if (freelist !== undefined) this.markUsed(freelist.id, freelist.slots);
    this.next.push({ id: rootId, isRoot: true, depth: 0, low: undefined, high: undefined, bucket: 0 });
    const window = new FileWindow(this.source.file);
    while (this.next.length > 0) {
      const level = this.next.sort((a, b) => a.id - b.id);
      this.next = [];
      const ids = new PageSet(highWaterMark);
      for (const { id } of level) if (id < highWaterMark) ids.add(id);
      for (const visit of level) {
        const position = visit.id * pageSize;
        const head =
          window.view(position, pageSize) ??
          (await window.load(position, pageSize, bytesToLoad(ids, visit.id, pageSize)));
        const slots = head.length < pageSize ? 1 : readUint32LE(head, 12) + 1;
        if (this.markUsed(visit.id, slots)) {
          const size = slots * pageSize;
          this.visitPage(visit, window.view(position, size) ?? (await window.load(position, size)), size);
        }
        if (this.slice.spent()) await this.slice.rest();
      }
    }
    if (freeIds !== undefined) {
      for (let id = 2; id < highWaterMark; id++) {
        if (!this.used.has(id) && !this.free.has(id)) this.error(`page ${id}: unreachable unfreed`);
      }
    }
    const { errors, warnings, buckets, pairs } = this;
    return { errors, warnings, buckets: buckets - 1, pairs, reachablePages: this.used.size };
  }

  private visitPage(visit: Visit, bytes: Uint8Array, size: number): void {
    const { highWaterMark } = this.source;
    const { id } = visit;
    if (bytes.length < size) {
      this.error(`page ${id}: the file ends before it`);
      return;
    }
    const damage = this.source.checksums?.findDamage(id, bytes);
    if (damage !== undefined) this.error(damage.message);
    try {
      // The keys of a branch are kept, and the next load overwrites the window.
      const isLeaf = readUint16LE(bytes, 8) === PageFlag.leaf;
      this.visitElements(parsePage(id, isLeaf ? bytes : copyBytes(bytes), highWaterMark), visit);
    } catch (error) {
      this.error(messageOf(error));
    }
  }

  private visitElements(page: Page, visit: Visit): void {
    this.checkOrder(page, visit);
    const bucket = visit.isRoot ? this.buckets++ : visit.bucket;
    if (!page.isLeaf) {
      if (page.count < 2) this.warnings.push(`page ${page.id}: a branch with one child`);
      for (let i = 0; i < page.count; i++) {
        const high = i + 1 < page.count ? keyBytes(page, i + 1) : visit.high;
        this.next.push({
          id: page.childId(i),
          isRoot: false,
          depth: visit.depth + 1,
          low: keyBytes(page, i),
          high,
          bucket,
        });
      }
      return;
    }
    this.leafDepths[bucket] ??= visit.depth;
    if (this.leafDepths[bucket] !== visit.depth)
      this.warnings.push(`page ${page.id}: leaves of one bucket lie at different depths`);
    if (page.count === 0 && !visit.isRoot) this.warnings.push(`page ${page.id}: an empty leaf`);
    // The first bucket is the root, which contains the other buckets.
    this.visitLeaf(page, bucket === 0);
  }

  private visitLeaf(page: Page, isTop: boolean): void {
    for (let i = 0; i < page.count; i++) {
      if (!page.isBucket(i)) {
        this.pairs += 1;
        if (isTop) this.error(`page ${page.id}: a value among the buckets`);
        continue;
      }
      const start = page.valueStart(i);
      const value = page.bytes.subarray(start, start + page.valueLength(i));
      const { rootId } = decodeBucketHeader(value, this.source.highWaterMark);
      if (rootId !== 0) {
        this.next.push({ id: rootId, isRoot: true, depth: 0, low: undefined, high: undefined, bucket: 0 });
        continue;
      }
      const inline = parseInlinePage(value.subarray(bucketHeaderBytes));
      this.buckets += 1;
      this.checkOrder(inline, { id: 0, isRoot: true, depth: 0, low: undefined, high: undefined, bucket: 0 });
      this.visitLeaf(inline, false);
    }
  }

  private checkOrder(page: Page, { low, high }: Visit): void {
    const { bytes } = page;
    for (let i = 0; i + 1 < page.count; i++) {
      if (
        compareSpans(bytes, page.keyStart(i), page.keyLength(i), bytes, page.keyStart(i + 1), page.keyLength(i + 1)) >=
        0
      )
        this.error(`page ${page.id}: key ${i + 1} is not behind key ${i}`);
    }
    if (page.count === 0) return;
    const first = low === undefined ? 0 : compareKeys(page, 0, low);
    if (first < 0) this.error(`page ${page.id}: the first key lies before the parent's`);
    if (first > 0) this.warnings.push(`page ${page.id}: the parent's key is not the first key`);
    if (high !== undefined && compareKeys(page, page.count - 1, high) >= 0) {
      this.error(`page ${page.id}: the last key lies behind the next page's first`);
    }
  }

  /** Marks the slots of a page as used. @returns false when the page must not be read. */
  private markUsed(id: number, slots: number): boolean {
    if (id + slots > this.source.highWaterMark) {
      this.error(`page ${id}: out of bounds: ${this.source.highWaterMark} (overflow ${slots - 1})`);
      return false;
    }
    let isNew = true;
    for (let i = id; i < id + slots; i++) {
      if (!this.used.add(i)) {
        this.error(`page ${i}: multiple references`);
        isNew = false;
      }
      if (this.free.has(i)) this.error(`page ${i}: reachable freed`);
    }
    return isNew;
  }

  private error(what: string): void {
    if (this.errors.length < errorsMax) this.errors.push(what);
  }
}

function keyBytes(page: Page, index: number): Uint8Array {
  const start = page.keyStart(index);
  return page.bytes.subarray(start, start + page.keyLength(index));
}

function compareKeys(page: Page, index: number, key: Uint8Array): number {
  return compareSpans(page.bytes, page.keyStart(index), page.keyLength(index), key, 0, key.length);
}
