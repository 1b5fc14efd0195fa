import { type BucketHeader, bucketHeaderBytes, decodeBucketHeader } from './bucket-header.ts';
import { viewOf } from './bytes.ts';
import { Cursor, type CursorSource } from './cursor.ts';
import { parseInlinePage } from './page.ts';
import { findLeaf, hasKeyAt, type Pages, type Tree, valueAt } from './tree.ts';

/** Receives elements in key order. For a nested bucket, `value` is undefined. Return `false` to end the iteration. */
export type ElementVisitor = (key: Uint8Array, value: Uint8Array | undefined) => boolean | undefined;

/**
 * The read operations of a bucket, in read and write transactions. In a read transaction, the returned bytes are views
 * of pages that never change. These views stay valid after the transaction ends, and each view keeps its page in
 * memory. In a write transaction, the bytes are valid until the transaction ends. Callers must not modify the bytes.
 */
export interface ReadableBucket {
  /** A counter that the application can use. The counter is 0 in a new bucket. */
  readonly sequence: number;
  /** Returns undefined when the key is missing or is the name of a nested bucket. */
  get(key: Uint8Array): Uint8Array | undefined;
  bucket(name: Uint8Array): ReadableBucket | undefined;
  cursor(): Cursor;
  forEach(visit: ElementVisitor): void;
}

/** The pages of a transaction, and the id that follows the last page (the high-water mark). */
export interface BucketPages extends Pages {
  readonly highWaterMark: number;
}

/** A bucket in a read transaction. */
export class Bucket implements ReadableBucket, CursorSource {
  readonly pages: BucketPages;
  readonly changes = 0;
  private readonly header: BucketHeader;
  private readonly tree: Tree;
  /** The position of the key that was found last. Pages never change, so it is valid as long as the bucket is. */
  private foundLeaf: Tree | undefined = undefined;
  private foundIndex = 0;

  constructor(pages: BucketPages, header: BucketHeader, inline: Uint8Array | undefined) {
    this.pages = pages;
    this.header = header;
    this.tree = inline === undefined ? pages.page(header.rootId) : parseInlinePage(inline);
  }

  /** Opens a bucket from the value that the parent bucket stores for it. */
  static open(pages: BucketPages, value: Uint8Array): Bucket {
    const header = decodeBucketHeader(value, pages.highWaterMark);
    return new Bucket(
      pages,
      header,
      header.rootId === 0 ? viewOf(value, bucketHeaderBytes, value.length - bucketHeaderBytes) : undefined,
    );
  }

  get sequence(): number {
    return this.header.sequence;
  }

  /** The id of the root page. The id is 0 for an inline bucket, which is stored inside a page of its parent. */
  get rootId(): number {
    return this.header.rootId;
  }

  root(): Tree {
    return this.tree;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.getSpan(key, 0, key.length);
  }

  /** Returns the same as {@link get}, for a key inside `source`. */
  getSpan(source: Uint8Array, start: number, length: number): Uint8Array | undefined {
    const { foundLeaf } = this;
    // When a caller reads keys in order, each key directly follows the previous one.
    const next = this.foundIndex + 1;
    if (foundLeaf !== undefined && next < foundLeaf.count && hasKeyAt(foundLeaf, next, source, start, length)) {
      this.foundIndex = next;
      return foundLeaf.isBucket(next) ? undefined : valueAt(foundLeaf, next);
    }
    const leaf = findLeaf(this.pages, this.tree, source, start, length);
    const index = leaf.search(source, start, length);
    if (index < 0) return undefined;
    this.foundLeaf = leaf;
    this.foundIndex = index;
    return leaf.isBucket(index) ? undefined : valueAt(leaf, index);
  }

  bucket(name: Uint8Array): Bucket | undefined {
    const leaf = findLeaf(this.pages, this.tree, name, 0, name.length);
    const index = leaf.search(name, 0, name.length);
    return index < 0 || !leaf.isBucket(index) ? undefined : Bucket.open(this.pages, valueAt(leaf, index));
  }

  cursor(): Cursor {
    return new Cursor(this);
  }

  forEach(visit: ElementVisitor): void {
    walk(this.cursor(), visit);
  }
}

export function walk(cursor: Cursor, visit: ElementVisitor): void {
  for (let found = cursor.first(); found; found = cursor.next()) {
    if (visit(cursor.key, cursor.value) === false) return;
  }
}
