import { latin1ToBytes } from '@quorate/base';
import { inlinePageDivisor } from './bucket-header.ts';
import { unlessDamaged } from './holes.ts';
import { Node } from './node.ts';
import { pageHeaderBytes } from './page.ts';
import type { PageBuffers } from './page-buffers.ts';
import type { Slice } from './slice.ts';
import { type BucketOwner, childNode, type WriteBucket } from './write-bucket.ts';
import type { NewPage } from './write-pages.ts';

/** A page is merged with a neighbour when its node is smaller than a fourth of the page. */
const mergePageDivisor = 4;
/** The smallest value that is cheaper to write from its own memory than to copy into its page. */
const sharedBytesMin = 16 * 1024;

export interface SpillOwner extends BucketOwner {
  /** Allocates this many adjacent pages and returns the id of the first one. */
  allocate(count: number): number;
}

/** Writes the changed nodes of a transaction as pages, from the leaves up. */
export class Spill {
  /** The new pages. */
  readonly pages: NewPage[] = [];
  /** The time spent on merging. */
  rebalanceMs = 0;
  private readonly owner: SpillOwner;
  private readonly slice: Slice;
  private readonly pageBuffers: PageBuffers;

  /** @param pageBuffers provides the memory for the new pages; it must not be released while they are needed. */
  constructor(owner: SpillOwner, slice: Slice, pageBuffers: PageBuffers) {
    this.owner = owner;
    this.slice = slice;
    this.pageBuffers = pageBuffers;
  }

  /** Writes the bucket that contains all buckets. Afterwards its {@link WriteBucket.rootId} is the new page id. */
  async root(bucket: WriteBucket): Promise<void> {
    await this.openedBuckets(bucket);
    if (bucket.node !== undefined) await this.tree(bucket, bucket.node);
  }

  private async openedBuckets(bucket: WriteBucket): Promise<void> {
    for (const [name, inner] of bucket.opened) {
      await this.openedBuckets(inner);
      const changed = inner.node !== undefined || inner.headerChanged;
      if (!changed) continue;
      bucket.putHeader(latin1ToBytes(name), inner.encodeHeader(await this.innerBucket(inner)));
    }
  }

  /** @returns the length of the inline page, or 0 when the bucket has pages of its own. */
  private async innerBucket(bucket: WriteBucket): Promise<number> {
    const { node } = bucket;
    if (node === undefined) return bucket.inlineBytes;
    const root = await this.rebalanceRoot(node);
    bucket.node = root;
    if (root.isLeaf && root.bytes * inlinePageDivisor <= this.owner.pageSize && !root.flags.includes(1))
      return root.bytes;
    bucket.rootId = await this.pagesOf(root, bucket.fillPercent);
    return 0;
  }

  private async tree(bucket: WriteBucket, node: Node): Promise<void> {
    bucket.rootId = await this.pagesOf(await this.rebalanceRoot(node), bucket.fillPercent);
  }

  // Merging

  private async rebalanceRoot(node: Node): Promise<Node> {
    if (node.isLeaf) return node;
    const startMs = this.slice.clock.nowMs();
    await this.rebalance(node);
    this.rebalanceMs += this.slice.clock.nowMs() - startMs;
    let root = node;
    while (!root.isLeaf && root.count === 1 && this.isReadable(root, 0)) root = childNode(this.owner, root, 0);
    return root.count === 0 ? new Node(true) : root;
  }

  private async rebalance(branch: Node): Promise<void> {
    for (let i = 0; i < branch.count; i++) {
      const child = branch.children[i];
      if (child !== undefined && !child.isLeaf) await this.rebalance(child);
    }
    this.mergeChildren(branch);
    if (this.slice.spent()) await this.slice.rest();
  }

  /** Removes empty children and merges small ones with a neighbour. */
  private mergeChildren(branch: Node): void {
    const bytesMin = Math.floor(this.owner.pageSize / mergePageDivisor);
    for (let i = 0; i < branch.count;) {
      const child = branch.children[i];
      if (child?.shrunk !== true) {
        i += 1;
      } else if (child.count === 0) {
        branch.remove(i);
      } else if ((child.bytes > bytesMin && (child.isLeaf || child.count > 1)) || branch.count === 1) {
        i += 1;
      } else if (child.isLeaf && !this.isWorthMerging(branch, i > 0 ? i - 1 : 1)) {
        i += 1;
      } else {
        const left = i > 0 ? i - 1 : 0;
        this.mergeInto(branch, left);
        i = left;
      }
    }
  }

  /** A merge only saves space, so a damaged neighbour must not fail the commit. */
  private isReadable(branch: Node, index: number): boolean {
    return unlessDamaged(() => childNode(this.owner, branch, index)) !== undefined;
  }

  /** An unchanged leaf with overflow slots would only be split off again, and written to another place. */
  private isWorthMerging(branch: Node, index: number): boolean {
    if (branch.children[index] !== undefined) return true;
    if (this.owner.transient.knownSlots(branch.childId(index)) > 1) return false;
    const page = unlessDamaged(() => this.owner.transient.page(branch.childId(index)));
    return page?.overflow === 0 && this.isReadable(branch, index);
  }

  /** Appends the elements of child `left + 1` to child `left`. */
  private mergeInto(branch: Node, left: number): void {
    const target = childNode(this.owner, branch, left);
    target.append(childNode(this.owner, branch, left + 1));
    branch.remove(left + 1);
    target.shrunk = true;
    // The target may have had only one child, which could not be merged before.
    if (!target.isLeaf) this.mergeChildren(target);
  }

  // Splitting and writing

  /** Writes the tree. @returns the page id of its root. */
  private async pagesOf(root: Node, fillPercent: number): Promise<number> {
    let node = root.isLeaf ? root : await this.branchOf(root, fillPercent);
    for (;;) {
      if (node.count === 0) return this.write(node, 0, 0);
      const parent = new Node(false);
      await this.splitNode(node, fillPercent, parent);
      if (parent.count === 1) return parent.childId(0);
      node = parent;
    }
  }

  /** Writes the changed children. @returns a branch with the ids and first keys of their pages. */
  private async branchOf(branch: Node, fillPercent: number): Promise<Node> {
    // After a compaction, most branches have only lost children.
    if (branch.children.every((child) => child === undefined)) return branch;
    const result = new Node(false);
    for (let i = 0; i < branch.count; i++) {
      const child = branch.children[i];
      if (child === undefined) result.pushFrom(branch, i);
      else await this.splitNode(child.isLeaf ? child : await this.branchOf(child, fillPercent), fillPercent, result);
    }
    return result;
  }

  /**
   * Writes the node as one or more pages, very many after a large append, and adds their first keys and ids to
   * `parent`.
   */
  private async splitNode(node: Node, fillPercent: number, parent: Node): Promise<void> {
    let begin = 0;
    for (const end of node.cuts(this.owner.pageSize, fillPercent)) {
      const id = this.write(node, begin, end);
      parent.pushBranch(node.keySource(begin), node.keyStart(begin), node.keyLength(begin), id, undefined);
      begin = end;
      if (this.slice.spent()) await this.slice.rest();
    }
  }

  private write(node: Node, begin: number, end: number): number {
    const { pageSize } = this.owner;
    const slots = Math.max(1, Math.ceil((begin === end ? pageHeaderBytes : node.sizeOf(begin, end)) / pageSize));
    const id = this.owner.allocate(slots);
    if (node.isLeaf && end - begin === 1 && node.valueLength(begin) >= sharedBytesMin) {
      const value = node.valueBody(begin);
      const bytes = this.pageBuffers.take(node.sizeOf(begin, end) - value.length);
      node.encodeWithoutBody(begin, id, slots - 1, bytes);
      this.pages.push({ id, bytes, value });
      return id;
    }
    const bytes = this.pageBuffers.take(slots * pageSize);
    node.encode(begin, end, id, slots - 1, bytes, 0, bytes.length);
    this.pages.push({ id, bytes });
    return id;
  }
}
