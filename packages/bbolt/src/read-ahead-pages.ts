import { allocateUnsafe, readUint16LE, readUint32LE } from '@quorate/base';
import type { BucketPages } from './bucket.ts';
import { type Page, PageFlag, parsePage } from './page.ts';
import type { Pager } from './pager.ts';

/** The processor's cache still holds the last page of a read of this size when the walk reaches that page. */
const readAheadBytesMax = 128 * 1024;

/**
 * Provides the pages of a long walk from leaf to leaf, with one read for many leaves. The size of the reads doubles
 * while the leaves follow each other in the file. The leaves are borrowed.
 *
 * The buffer may hold old bytes of free pages. The walk never asks for these pages, and the pages of its own
 * transaction do not change.
 */
export class ReadAheadPages implements BucketPages {
  readonly pageSize: number;
  readonly highWaterMark: number;
  private readonly pager: Pager;
  private readonly single: BucketPages;
  private readonly checkOpen: () => void;
  private readonly buffer = allocateUnsafe(readAheadBytesMax);
  /** The buffer holds the pages [firstId, endId). */
  private firstId = 0;
  private endId = 0;

  /** @param single provides the branches, and the leaves that do not fit into the buffer */
  constructor(pager: Pager, single: BucketPages, checkOpen: () => void) {
    this.pager = pager;
    this.pageSize = single.pageSize;
    this.highWaterMark = single.highWaterMark;
    this.single = single;
    this.checkOpen = checkOpen;
  }

  page(id: number): Page {
    this.checkOpen();
    const { pager, pageSize, buffer } = this;
    const cached = pager.cache.get(id);
    if (cached !== undefined) return cached;
    if (id < this.firstId || id >= this.endId) this.load(id, 1);
    if (id >= this.endId || readUint16LE(buffer, (id - this.firstId) * pageSize + 8) !== PageFlag.leaf) {
      return this.single.page(id);
    }
    const slots = 1 + readUint32LE(buffer, (id - this.firstId) * pageSize + 12);
    if (id + slots > this.endId && slots * pageSize <= buffer.length) this.load(id, slots);
    if (id + slots > this.endId) return this.single.page(id);
    const start = (id - this.firstId) * pageSize;
    const bytes = buffer.subarray(start, start + slots * pageSize);
    // The damage may be in the number of slots, so the page is read again from its first slot on.
    if (!pager.isIntact(id, bytes)) return this.single.page(id);
    return parsePage(id, bytes, this.highWaterMark);
  }

  /** Fills the buffer from page `id` on. It holds fewer than `slots` pages if the buffer or the database ends first. */
  private load(id: number, slots: number): void {
    const { pageSize, buffer } = this;
    const loaded = this.endId - this.firstId;
    // A few branches may stand between two leaves.
    const follows = id >= this.firstId && id <= this.endId + loaded;
    const count = Math.min(
      Math.max(slots, follows ? 2 * loaded : 1),
      buffer.length / pageSize,
      this.highWaterMark - id,
    );
    this.firstId = this.endId = id;
    if (count >= 1) this.endId += this.pager.readPages(id, buffer.subarray(0, count * pageSize));
  }
}
