import { type DiskFile, readUint16LE, readUint32LE } from '@quorate/base';
import { bucketHeaderBytes, decodeBucketHeader } from './bucket-header.ts';
import { bytesToLoad, FileWindow } from './file-window.ts';
import {
  bucketElementFlag,
  corruptPage,
  elementBytes,
  type Page,
  PageFlag,
  pageHeaderBytes,
  parseInlinePage,
  parsePage,
} from './page.ts';
import { PageSet } from './page-set.ts';
import type { Slice } from './slice.ts';

export interface ScanSource {
  readonly file: DiskFile;
  readonly pageSize: number;
  readonly rootId: number;
  readonly highWaterMark: number;
}

/**
 * Finds all pages in use from the root, level by level in file order, so that the file is read about once. This is how
 * the free pages are found when the file does not list them. Without `visit`, leaves without buckets are not checked.
 * @param onProgress receives the share of the file's pages that were found
 * @param visit borrows each page
 * @throws CodedError bbolt/corrupt
 */
export async function reachablePages(
  source: ScanSource,
  slice: Slice,
  onProgress?: (share: number) => void,
  visit?: (page: Page) => void,
): Promise<PageSet> {
  const pages = new PageSet(source.highWaterMark);
  const window = new FileWindow(source.file);
  // A set orders the ids without a sort, which would block the event loop for the leaves of a large file.
  let level = new PageSet(source.highWaterMark);
  addReference(level, source.rootId, source.highWaterMark);
  while (level.size > 0) {
    const next = new PageSet(source.highWaterMark);
    for (const id of level.ids()) {
      const { pageSize } = source;
      let head = window.view(id * pageSize, pageSize);
      if (head === undefined) {
        onProgress?.(pages.size / source.highWaterMark);
        head = await window.load(id * pageSize, pageSize, bytesToLoad(level, id, pageSize));
      }
      if (head.length < pageSize) throw corruptPage(id, 'the file ends before it');
      const slots = 1 + readUint32LE(head, 12);
      markUsed(pages, id, slots, source.highWaterMark);
      const wanted = visit === undefined ? bytesToParse(head, slots * pageSize) : slots * pageSize;
      if (wanted > 0) {
        const bytes = window.view(id * pageSize, wanted) ?? (await window.load(id * pageSize, wanted));
        if (bytes.length < wanted) throw corruptPage(id, 'the file ends before it');
        const page = parsePage(id, bytes, source.highWaterMark);
        collect(page, next, source.highWaterMark);
        visit?.(page);
      }
      if (slice.spent()) await slice.rest();
    }
    level = next;
  }
  return pages;
}

function addReference(level: PageSet, id: number, highWaterMark: number): void {
  if (id >= highWaterMark) throw corruptPage(id, 'it ends behind the last page');
  if (!level.add(id)) throw corruptPage(id, 'it is used twice');
}

function markUsed(pages: PageSet, id: number, slots: number, highWaterMark: number): void {
  if (id + slots > highWaterMark) throw corruptPage(id, 'it ends behind the last page');
  for (let i = id; i < id + slots; i++) if (!pages.add(i)) throw corruptPage(i, 'it is used twice');
}

/** Returns how many bytes of the page must be parsed: none for a leaf without buckets. */
function bytesToParse(head: Uint8Array, pageBytes: number): number {
  if (readUint16LE(head, 8) !== PageFlag.leaf) return pageBytes;
  const elementsEnd = pageHeaderBytes + readUint16LE(head, 10) * elementBytes;
  if (elementsEnd > head.length) return pageBytes;
  for (let element = pageHeaderBytes; element < elementsEnd; element += elementBytes) {
    if (((head[element] as number) & bucketElementFlag) !== 0) return pageBytes;
  }
  return 0;
}

/** Adds the page ids to which the page refers to `ids`: children, and the roots of buckets. */
function collect(page: Page, ids: PageSet, highWaterMark: number): void {
  for (let i = 0; i < page.count; i++) {
    if (!page.isLeaf) {
      addReference(ids, page.childId(i), highWaterMark);
    } else if (page.isBucket(i)) {
      const start = page.valueStart(i);
      const value = page.bytes.subarray(start, start + page.valueLength(i));
      const { rootId } = decodeBucketHeader(value, highWaterMark);
      if (rootId === 0) collect(parseInlinePage(value.subarray(bucketHeaderBytes)), ids, highWaterMark);
      else addReference(ids, rootId, highWaterMark);
    }
  }
}
