import { BufferPool } from '@quorate/base';
import type { BucketPages } from './bucket.ts';
import type { Page } from './page.ts';
import type { Pager } from './pager.ts';

const scratchBytesMax = 4 * 1024 * 1024;

/**
 * Provides the pages of one walk from leaf to leaf. A leaf that is not cached is read into memory that the next leaf
 * overwrites.
 */
export class ScanPages implements BucketPages {
  readonly pageSize: number;
  readonly highWaterMark: number;
  private readonly pager: Pager;
  private readonly checkOpen: () => void;
  private readonly scratch = new BufferPool(scratchBytesMax);
  private readonly allocate = this.takeScratch.bind(this);

  constructor(pager: Pager, highWaterMark: number, checkOpen: () => void) {
    this.pager = pager;
    this.pageSize = pager.pageSize;
    this.highWaterMark = highWaterMark;
    this.checkOpen = checkOpen;
  }

  page(id: number): Page {
    this.checkOpen();
    return this.pager.pageInto(id, this.allocate);
  }

  private takeScratch(size: number): Uint8Array {
    const buffer = this.scratch.lend(size);
    return size === buffer.length ? buffer : buffer.subarray(0, size);
  }
}
