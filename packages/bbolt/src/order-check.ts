import { crc32c } from '@quorate/base';
import { compareSpans, type Page } from './page.ts';

/**
 * Looks for keys out of order, with four bytes of memory for each page. It receives each branch before its children.
 * `checkPages` needs far more memory, and decides about a file that is suspicious here.
 */
export class OrderCheck {
  isSuspicious = false;
  /** The hash of the key that the parent has for each page; 0 for a root. */
  private readonly firstKeys: Uint32Array;

  constructor(highWaterMark: number) {
    this.firstKeys = new Uint32Array(highWaterMark);
  }

  add(page: Page): void {
    const { id, bytes, count, isLeaf } = page;
    const expected = this.firstKeys[id];
    if (expected !== 0 && (count === 0 || hashOfKey(page, 0) !== expected)) this.isSuspicious = true;
    let [lastStart, lastLength] = [0, 0];
    for (let i = 0; i < count; i++) {
      const start = page.keyStart(i);
      const length = page.keyLength(i);
      if (i > 0 && compareSpans(bytes, lastStart, lastLength, bytes, start, length) >= 0) this.isSuspicious = true;
      if (!isLeaf) this.firstKeys[page.childId(i)] = hashOfKey(page, i);
      lastStart = start;
      lastLength = length;
    }
  }
}

function hashOfKey(page: Page, index: number): number {
  const start = page.keyStart(index);
  return crc32c(0, page.bytes, start, start + page.keyLength(index)) || 1;
}
