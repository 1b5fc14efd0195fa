import { readUint16LE, readUint32LE, readUint64LE } from '@quorate/base';
import type { Bucket } from './bucket.ts';
import { childIndexOf, compareSpans, corruptPage, elementBytes, Page, PageFlag, pageHeaderBytes } from './page.ts';
import { longLeafBytes, type Pager } from './pager.ts';
import { depthMax, valueAt } from './tree.ts';

/** A value that may be read in parts. A part is valid until the next call of its database. */
export interface StoredValue {
  readonly length: number;
  subarray(start: number, end: number): Uint8Array;
}

/**
 * Finds a value without reading the other values of a long leaf, which may have several megabytes. Each slot has its
 * own checksum, so a part is checked like a whole page.
 */
export function locateValue(pager: Pager, bucket: Bucket, key: Uint8Array): StoredValue | undefined {
  let tree = bucket.root();
  for (let depth = 0; !tree.isLeaf && depth < depthMax; depth++) {
    const id = tree.childId(childIndexOf(tree.search(key, 0, key.length)));
    const mayBeLong = (pager.knownBytes(id) || longLeafBytes) >= longLeafBytes && pager.cache.get(id) === undefined;
    const head = mayBeLong ? readLongLeafHead(pager, id) : undefined;
    // A long leaf is read whole if the cache has room for it.
    if (head !== undefined && !pager.cache.hasRoomFor((head.overflow + 1) * pager.pageSize))
      return searchLeaf(pager, head, key);
    tree = head === undefined ? pager.peek(id) : pager.page(id);
  }
  if (!tree.isLeaf) return bucket.get(key);
  const index = tree.search(key, 0, key.length);
  return index < 0 || tree.isBucket(index) ? undefined : valueAt(tree, index);
}

/** Returns a page that has only the header and the elements, if it is a long leaf whose first slot has all of them. */
function readLongLeafHead(pager: Pager, id: number): Page | undefined {
  const slot = pager.readPart(id, 0, pager.pageSize);
  const [slots, headBytes] = [readUint32LE(slot, 12) + 1, pageHeaderBytes + readUint16LE(slot, 10) * elementBytes];
  const isLeaf = readUint64LE(slot, 0) === id && readUint16LE(slot, 8) === PageFlag.leaf;
  const isLong = slots * pager.pageSize >= longLeafBytes && id + slots <= pager.highWaterMark;
  return isLeaf && isLong && headBytes <= slot.length
    ? new Page(id, Uint8Array.from(slot.subarray(0, headBytes)))
    : undefined;
}

function searchLeaf(pager: Pager, head: Page, key: Uint8Array): StoredValue | undefined {
  const { id } = head;
  for (let low = 0, high = head.count - 1; low <= high;) {
    const index = (low + high) >>> 1;
    const [at, length] = [head.valueStart(index), head.valueLength(index)];
    if (at + length > (head.overflow + 1) * pager.pageSize)
      throw corruptPage(id, `element ${index} ends behind the page`);
    const found = pager.readPart(id, head.keyStart(index), at);
    const order = compareSpans(found, 0, found.length, key, 0, key.length);
    if (order < 0) low = index + 1;
    else if (order > 0) high = index - 1;
    else if (head.isBucket(index)) break;
    else return { length, subarray: (start, end) => pager.readPart(id, at + start, at + end) };
  }
  return undefined;
}
