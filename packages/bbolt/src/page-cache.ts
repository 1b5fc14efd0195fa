import type { Page } from './page.ts';

const missBits = 10;
const chunkShift = 10;
const chunkMask = (1 << chunkShift) - 1;
/** A page larger than this part of the cache is not cached, because it would evict too many others. */
const largestPageDivisor = 8;

/**
 * Caches pages by id, up to about `bytesMax` bytes, with the clock algorithm (second chance). Evicting a page only
 * drops the reference and never reuses the buffer: existing views of it stay valid.
 */
export class PageCache {
  private readonly bytesMax: number;
  /**
   * Two levels of plain arrays need no hashing. An access after their end would drop the optimized code of all reads.
   */
  private readonly chunks: ((Page | undefined)[] | undefined)[] = [];
  private readonly clock: Page[] = [];
  private hand = 0;
  /** Recent misses, each at the place that a hash of its id selects. */
  private readonly missedIds = new Uint32Array(2 ** missBits);
  bytes = 0;
  misses = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get(id: number): Page | undefined {
    const page = this.find(id);
    if (page !== undefined && !page.wasUsed) page.wasUsed = true;
    return page;
  }

  /** Tells whether a page of this size would be cached without evicting another one. */
  hasRoomFor(size: number): boolean {
    return size * largestPageDivisor <= this.bytesMax && this.bytes + size <= this.bytesMax;
  }

  /**
   * Remembers a miss, and tells whether about the last thousand misses include this page. Random reads also repeat some
   * pages by chance, and would slowly fill the cache. So when the cache forgets a miss, it also evicts that page,
   * unless the page has had a hit.
   */
  recordMiss(id: number): boolean {
    const place = Math.imul(id, 0x9e37_79b1) >>> (32 - missBits);
    const formerId = this.missedIds[place] as number;
    if (formerId === id) return true;
    this.missedIds[place] = id;
    if (this.find(formerId)?.wasUsed === false) this.remove(formerId);
    return false;
  }

  /** Adds the page and replaces the one with the same id, if any. */
  put(page: Page): void {
    this.remove(page.id);
    const size = page.bytes.length;
    if (size * largestPageDivisor > this.bytesMax) return;
    while (this.bytes + size > this.bytesMax) this.evictOne();
    while (this.chunks.length <= page.id >>> chunkShift) this.chunks.push(undefined);
    let chunk = this.chunks[page.id >>> chunkShift];
    if (chunk === undefined) {
      chunk = new Array(chunkMask + 1).fill(undefined);
      this.chunks[page.id >>> chunkShift] = chunk;
    }
    chunk[page.id & chunkMask] = page;
    page.clockPlace = this.clock.length;
    this.clock.push(page);
    this.bytes += size;
  }

  remove(id: number): void {
    const page = this.find(id);
    if (page !== undefined) this.drop(page);
  }

  clear(): void {
    this.chunks.length = 0;
    this.clock.length = 0;
    this.bytes = 0;
  }

  private find(id: number): Page | undefined {
    const { chunks } = this;
    return id >>> chunkShift < chunks.length ? chunks[id >>> chunkShift]?.[id & chunkMask] : undefined;
  }

  private evictOne(): void {
    for (;;) {
      if (this.hand >= this.clock.length) this.hand = 0;
      const page = this.clock[this.hand] as Page;
      if (!page.wasUsed) {
        this.drop(page);
        // The last page of the clock has moved to this position. It is checked again only after a whole round.
        this.hand += 1;
        return;
      }
      page.wasUsed = false;
      this.hand += 1;
    }
  }

  private drop(page: Page): void {
    (this.chunks[page.id >>> chunkShift] as (Page | undefined)[])[page.id & chunkMask] = undefined;
    const last = this.clock.pop() as Page;
    if (last !== page) {
      this.clock[page.clockPlace] = last;
      last.clockPlace = page.clockPlace;
    }
    this.bytes -= page.bytes.length;
  }
}
