import { attempt, concatBytes, copyBytes, equalBytes, readUint64LE } from '@quorate/base';
import { bucketHeaderBytes } from './bucket-header.ts';
import { decodeMeta, metaBytes } from './meta.ts';
import { elementBytes, Page, pageHeaderBytes, parseInlinePage } from './page.ts';

/** The search skips a leaf with a longer value. */
const leafBytesMax = 1 << 20;

/**
 * Finds the values of a key of a top-level bucket in a database that is read only once, from its beginning. It cannot
 * follow the tree, so it also finds former values in free pages, and the values of that key in other buckets.
 */
export class StreamSearch {
  readonly values: Uint8Array[] = [];
  private readonly bucket: Uint8Array;
  private readonly key: Uint8Array;
  private pageSize = 0;
  private id = 0;
  /** These bytes begin with the page {@link id}. */
  private rest: Uint8Array = new Uint8Array(0);

  constructor(bucket: Uint8Array, key: Uint8Array) {
    this.bucket = bucket;
    this.key = key;
  }

  add(chunk: Uint8Array): void {
    let bytes = this.rest.length === 0 ? chunk : concatBytes([this.rest, chunk]);
    if (this.pageSize === 0 && bytes.length >= metaBytes) {
      const meta = attempt(() => decodeMeta(bytes, 0));
      this.pageSize = typeof meta === 'object' ? meta.pageSize : 4096;
    }
    for (; this.pageSize > 0 && bytes.length >= this.pageSize; this.id++) {
      const page = new Page(this.id, bytes.subarray(0, this.pageSize));
      const size = (page.overflow + 1) * this.pageSize;
      if (readUint64LE(bytes, 0) === this.id && size <= leafBytesMax && this.isWanted(page)) {
        if (bytes.length < size) break;
        // A free page may have any content.
        attempt(() => this.collect(bytes.subarray(0, size)));
      }
      bytes = bytes.subarray(this.pageSize);
    }
    this.rest = copyBytes(bytes);
  }

  private isWanted(page: Page): boolean {
    if (!page.isLeaf || pageHeaderBytes + page.count * elementBytes > this.pageSize) return false;
    for (let i = 0; i < page.count; i++)
      if (page.keyLength(i) === (page.isBucket(i) ? this.bucket : this.key).length) return true;
    return false;
  }

  private collect(leaf: Uint8Array): void {
    parseInlinePage(leaf).visitSpans(0, (bytes, _view, keyStart, valueStart, valueEnd, isBucket) => {
      if (!equalBytes(bytes.subarray(keyStart, valueStart), isBucket ? this.bucket : this.key)) return true;
      if (!isBucket) this.values.push(copyBytes(bytes.subarray(valueStart, valueEnd)));
      else if (valueEnd > valueStart + bucketHeaderBytes)
        this.collect(bytes.subarray(valueStart + bucketHeaderBytes, valueEnd));
      return false;
    });
  }
}
