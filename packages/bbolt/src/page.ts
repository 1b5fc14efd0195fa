import { readUint16LE, readUint32LE, readUint64LE } from '@quorate/base';
import { bboltError } from './errors.ts';

/*
 * A page. It occupies several slots of `pageSize` bytes when overflow > 0; only the first slot has a header.
 *
 *     0    8       10      12         16
 *     | id | flags | count | overflow | elements, 16 bytes each | keys and values
 *
 * Element of a branch:  | u32 pos   | u32 key size | u64 child page id         |
 * Element of a leaf:    | u32 flags | u32 pos      | u32 key size | u32 value size |
 *
 * `pos` is relative to the start of its own element. A value follows its key.
 */
export const pageHeaderBytes = 16;
export const elementBytes = 16;
export const keyBytesMax = 32768;
export const valueBytesMax = 2 ** 31 - 2;
export const elementsMax = 0xfffe;

export const PageFlag = { branch: 0x01, leaf: 0x02, meta: 0x04, freelist: 0x10 } as const;

/** The flag of a leaf element whose value is a bucket. */
export const bucketElementFlag = 0x01;

/**
 * Receives an element of a leaf, and returns false to end the iteration. The key is `bytes[keyStart, valueStart)`, and
 * the value is `bytes[valueStart, valueEnd)`. `view` shows the same memory as `bytes`.
 */
export type SpanVisitor = (
  bytes: Uint8Array,
  view: DataView,
  keyStart: number,
  valueStart: number,
  valueEnd: number,
  isBucket: boolean,
) => boolean;

/**
 * A branch or leaf page with the bytes of the file. It is immutable: when the page id is written again, it gets a new
 * object, and views of the old one do not change. All positions inside were checked when the object was made.
 */
export class Page {
  // The fields that a search reads come first, to be adjacent in memory.
  readonly bytes: Uint8Array;
  readonly count: number;
  readonly isLeaf: boolean;
  /** Used by the page cache: the page was read since the clock hand last passed it. */
  wasUsed = false;
  /**
   * Used by {@link search} for its first guess: the length of the common prefix, and the next four bytes of the first
   * and the last key.
   */
  private sharedLength = 0;
  private firstWord = 0;
  private lastWord = 0;
  readonly id: number;
  /** The number of slots after the first one. */
  readonly overflow: number;
  /** Used by the page cache: the position on the clock. */
  clockPlace = -1;

  constructor(id: number, bytes: Uint8Array) {
    this.bytes = bytes;
    this.count = readUint16LE(bytes, 10);
    this.isLeaf = readUint16LE(bytes, 8) === PageFlag.leaf;
    this.id = id;
    this.overflow = readUint32LE(bytes, 12);
  }

  /** Prepares {@link search}. The elements must have been checked before. */
  prepareSearch(): void {
    const last = this.count - 1;
    if (last < 3) return;
    const { bytes } = this;
    const a = this.keyStart(0);
    const b = this.keyStart(last);
    const length = Math.min(this.keyLength(0), this.keyLength(last));
    let shared = 0;
    while (shared < length && bytes[a + shared] === bytes[b + shared]) shared += 1;
    this.sharedLength = shared;
    this.firstWord = wordAt(bytes, a + shared, a + this.keyLength(0));
    this.lastWord = wordAt(bytes, b + shared, b + this.keyLength(last));
  }

  keyStart(index: number): number {
    const element = pageHeaderBytes + index * elementBytes;
    return element + readUint32LE(this.bytes, this.isLeaf ? element + 4 : element);
  }

  keyLength(index: number): number {
    return readUint32LE(this.bytes, pageHeaderBytes + index * elementBytes + (this.isLeaf ? 8 : 4));
  }

  keySource(_index: number): Uint8Array {
    return this.bytes;
  }

  valueSource(_index: number): Uint8Array {
    return this.bytes;
  }

  valueStart(index: number): number {
    return this.keyStart(index) + this.keyLength(index);
  }

  valueLength(index: number): number {
    return readUint32LE(this.bytes, pageHeaderBytes + index * elementBytes + 12);
  }

  isBucket(index: number): boolean {
    return ((this.bytes[pageHeaderBytes + index * elementBytes] as number) & bucketElementFlag) !== 0;
  }

  childId(index: number): number {
    return readUint64LE(this.bytes, pageHeaderBytes + index * elementBytes + 8);
  }

  /**
   * Visits the elements of a leaf from `index` on.
   * @returns the index at which `visit` has stopped, or {@link count}
   */
  visitSpans(index: number, visit: SpanVisitor): number {
    const { bytes, count } = this;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    for (let i = index; i < count; i++) {
      const element = pageHeaderBytes + i * elementBytes;
      const isBucket = (view.getUint8(element) & bucketElementFlag) !== 0;
      const keyStart = element + view.getUint32(element + 4, true);
      const valueStart = keyStart + view.getUint32(element + 8, true);
      if (!visit(bytes, view, keyStart, valueStart, valueStart + view.getUint32(element + 12, true), isBucket))
        return i;
    }
    return count;
  }

  /** Returns the index of the key, or `~index` of the first greater key. */
  search(source: Uint8Array, start: number, length: number): number {
    const { bytes } = this;
    const keyField = this.isLeaf ? 4 : 0;
    let low = 0;
    let high = this.count - 1;
    // Keys that grow evenly, such as revisions, are found with the first guess. Every further comparison costs cache
    // misses.
    let middle = this.guess(source, start, length);
    let step = 1;
    while (low <= high) {
      const element = pageHeaderBytes + middle * elementBytes;
      const order = compareSpans(
        bytes,
        element + readUint32LE(bytes, element + keyField),
        readUint32LE(bytes, element + keyField + 4),
        source,
        start,
        length,
      );
      if (order === 0) return middle;
      if (order < 0) {
        low = middle + 1;
        middle += step;
      } else {
        high = middle - 1;
        middle -= step;
      }
      step = step * 2;
      if (step > 8 || middle < low || middle > high) middle = (low + high) >>> 1;
    }
    return ~low;
  }

  /** Guesses the index of the key by linear interpolation between the first and the last key. */
  private guess(source: Uint8Array, start: number, length: number): number {
    const last = this.count - 1;
    const range = this.lastWord - this.firstWord;
    if (range <= 0) return last >>> 1;
    const offset = wordAt(source, start + this.sharedLength, start + length) - this.firstWord;
    if (offset <= 0) return 0;
    return offset >= range ? last : Math.floor((offset / range) * last);
  }
}

/** Returns four bytes as a signed number that sorts like the bytes. Bytes after `end` count as zero. */
function wordAt(bytes: Uint8Array, position: number, end: number): number {
  if (position + 4 <= end) {
    return (
      ((bytes[position] as number) << 24) ^
      0x8000_0000 ^
      ((bytes[position + 1] as number) << 16) ^
      ((bytes[position + 2] as number) << 8) ^
      (bytes[position + 3] as number)
    );
  }
  let word = 0;
  for (let i = position; i < position + 4; i++) word = (word << 8) | (i < end ? (bytes[i] as number) : 0);
  return word ^ 0x8000_0000;
}

/** Returns which child of a branch contains the key, from the result of {@link Page.search} in that branch. */
export function childIndexOf(found: number): number {
  if (found >= 0) return found;
  return ~found === 0 ? 0 : ~found - 1;
}

/** Compares two spans byte by byte, as compareBytes does. */
export function compareSpans(
  a: Uint8Array,
  aStart: number,
  aLength: number,
  b: Uint8Array,
  bStart: number,
  bLength: number,
): number {
  const length = Math.min(aLength, bLength);
  for (let i = 0; i < length; i++) {
    const difference = (a[aStart + i] as number) - (b[bStart + i] as number);
    if (difference !== 0) return difference;
  }
  return aLength - bLength;
}

/** Parses a page that was read from the file. @throws CodedError bbolt/corrupt */
export function parsePage(id: number, bytes: Uint8Array, highWaterMark: number): Page {
  const flags = readUint16LE(bytes, 8);
  if (readUint64LE(bytes, 0) !== id) {
    throw corruptPage(id, `it says to be page ${readUint64LE(bytes, 0)}`);
  }
  if (flags !== PageFlag.branch && flags !== PageFlag.leaf)
    throw corruptPage(id, `unexpected flags 0x${flags.toString(16)}`);
  const page = new Page(id, bytes);
  checkElements(page, highWaterMark);
  return page;
}

/** Parses the page inside the value of an inline bucket. @throws CodedError bbolt/corrupt */
export function parseInlinePage(bytes: Uint8Array): Page {
  if (bytes.length < pageHeaderBytes || readUint16LE(bytes, 8) !== PageFlag.leaf) {
    throw bboltError('bbolt/corrupt', 'an inline bucket is not a leaf');
  }
  const page = new Page(0, bytes);
  checkElements(page, 0);
  return page;
}

function checkElements(page: Page, highWaterMark: number): void {
  const { bytes, count } = page;
  if (pageHeaderBytes + count * elementBytes > bytes.length) throw corruptPage(page.id, `${count} elements do not fit`);
  if (!page.isLeaf && count === 0) throw corruptPage(page.id, 'a branch without children');
  for (let i = 0; i < count; i++) {
    const end = page.keyStart(i) + page.keyLength(i) + (page.isLeaf ? page.valueLength(i) : 0);
    if (end > bytes.length) throw corruptPage(page.id, `element ${i} ends behind the page`);
    if (page.isLeaf) continue;
    const child = page.childId(i);
    // This is also false when the id is NaN.
    if (!(child >= 2 && child < highWaterMark)) throw corruptPage(page.id, `element ${i} points to page ${child}`);
  }
  page.prepareSearch();
}

export function corruptPage(id: number, what: string): Error {
  return bboltError('bbolt/corrupt', `page ${id}: ${what}`);
}
