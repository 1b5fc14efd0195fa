import { emptyBytes } from '@quorate/base';
import { compactFillPercent } from './compact.ts';
import { leafAccepts, Node } from './node.ts';
import { childIndexOf, type Page } from './page.ts';
import type { Slice } from './slice.ts';
import { depthMax, keyAt } from './tree.ts';
import type { WriteBucket } from './write-bucket.ts';
import type { WriteTransaction } from './write-transaction.ts';

/** The leaves of a branch are examined when a sample of them is filled less than this. */
const sparseFillPercent = 0.7;
/** Leaves are merged when they then need at most this part of their pages. */
const mergedShareMax = 0.8;
/** Limits the pages of the leaves that are merged at a time. */
const groupPagesMax = 64;

/** A sweep over a bucket either merges sparse leaves, or rewrites every page from a page id on. */
export type Sweep = { readonly kind: 'merge' } | { readonly kind: 'move'; readonly fromId: number };

/**
 * Does the part of a sweep that fits into one transaction. It walks the committed pages, and changes the bucket by key.
 */
export class SweepStep {
  private readonly transaction: WriteTransaction;
  private readonly bucket: WriteBucket;
  private readonly sweep: Sweep;
  private readonly slice: Slice;
  private remainingPages: number;

  /** @param pagesMax limits the pages that the step reads. */
  constructor(transaction: WriteTransaction, bucket: WriteBucket, sweep: Sweep, pagesMax: number, slice: Slice) {
    this.transaction = transaction;
    this.bucket = bucket;
    this.sweep = sweep;
    this.remainingPages = pagesMax;
    this.slice = slice;
  }

  /** Begins at the leaf of `start`. @returns the start of the next step, or undefined at the end of the bucket. */
  async run(start: Uint8Array): Promise<Uint8Array | undefined> {
    const { rootId } = this.bucket;
    if (rootId === 0) return undefined;
    this.bucket.fillPercent = compactFillPercent;
    const root = this.transaction.page(rootId);
    let height = 0;
    for (let page = root; !page.isLeaf && height < depthMax; height++) page = this.transaction.page(page.childId(0));
    if (root.isLeaf) this.maybeMove(rootId, emptyBytes);
    return await this.visitBranch(root, height, start);
  }

  private async visitBranch(branch: Page, height: number, start: Uint8Array): Promise<Uint8Array | undefined> {
    if (branch.isLeaf) return undefined;
    let index = childIndexOf(branch.search(start, 0, start.length));
    this.remainingPages -= 1;
    this.maybeMove(branch.id, keyAt(branch, index));
    const merges = this.sweep.kind === 'merge';
    if (merges && height === 1 && !this.isSparse(this.read(branch.childId(branch.count >>> 1)))) return undefined;
    while (index < branch.count) {
      if (height > 1) {
        const next = await this.visitBranch(this.transaction.page(branch.childId(index++)), height - 1, start);
        if (next !== undefined) return next;
      } else if (merges) {
        index += this.maybeMerge(branch, index);
        await this.slice.rest();
      } else {
        this.maybeMove(branch.childId(index), keyAt(branch, index++));
      }
      if (this.remainingPages <= 0 && index < branch.count) return keyAt(branch, index);
      if (this.slice.spent()) await this.slice.rest();
    }
    return undefined;
  }

  /** Rewrites the pages from the root to the leaf of `key`, if page `id` among them must move. */
  private maybeMove(id: number, key: Uint8Array): void {
    if (this.sweep.kind !== 'move' || id < this.sweep.fromId) return;
    this.remainingPages -= Math.ceil(this.bucket.rewriteLeaf(key) / this.transaction.pageSize);
  }

  /**
   * Merges a group of leaves from child `first` on, if that saves enough pages.
   * @returns the number of leaves in the group.
   */
  private maybeMerge(branch: Page, first: number): number {
    const { pageSize } = this.transaction;
    const merged = new Node(true);
    let pages = 0;
    let count = 0;
    while (first + count < branch.count && pages < groupPagesMax) {
      const leaf = this.read(branch.childId(first + count++));
      if (!leaf.isLeaf) return count;
      pages += leaf.overflow + 1;
      merged.append(Node.fromPage(leaf));
    }
    let mergedPages = 0;
    let begin = 0;
    for (const end of merged.cuts(pageSize, compactFillPercent)) {
      mergedPages += Math.ceil(merged.sizeOf(begin, end) / pageSize);
      begin = end;
    }
    if (mergedPages <= pages * mergedShareMax) this.bucket.mergeLeaves(keyAt(branch, first), count);
    return count;
  }

  /** A leaf that has no room for another element like its own is as full as it can be. */
  private isSparse(leaf: Page): boolean {
    const { bytes, count } = Node.fromPage(leaf);
    const fill = { pageSize: this.transaction.pageSize, fillPercent: compactFillPercent };
    return bytes < leaf.bytes.length * sparseFillPercent && leafAccepts(bytes, count, bytes / count, fill);
  }

  /** Reads a leaf without filling the cache. */
  private read(id: number): Page {
    const page = this.transaction.pageToChange(id);
    this.remainingPages -= page.overflow + 1;
    return page;
  }
}
