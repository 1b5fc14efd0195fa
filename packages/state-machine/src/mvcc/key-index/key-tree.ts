import { assert } from '@quorate/base';
import { type KeyRecords, RecordInt } from './key-records.ts';
import { headOf } from './key-slab.ts';
import type { BuiltTree, TreeBuilder } from './tree-builder.ts';
import {
  Branch,
  branchCapacity,
  dropChild,
  dropId,
  firstHeadAtLeast,
  insertChild,
  insertId,
  Leaf,
  leafCapacity,
  linkLeaves,
  moveChildren,
  moveIds,
  refreshBranch,
  refreshLeaf,
  sumLive,
  type TreeNode,
} from './tree-node.ts';

const leafMinimum = leafCapacity >> 2;
const branchMinimum = branchCapacity >> 2;
const depthMax = 12;

/**
 * Stores record ids in a B+tree, in the byte order of their keys. Each branch counts the live keys of its subtrees, so
 * that the keys of an interval can be counted in O(log n). Deleted keys stay in the tree, but are not counted, until a
 * compaction removes them.
 */
export class KeyTree {
  private readonly records: KeyRecords;
  private root: TreeNode = new Leaf();
  private height = 0;
  /** Counts the keys that exist at the current revision. */
  live = 0;
  /** Holds the branches from the root to the leaf of the last descent. */
  private readonly path: Branch[] = [];
  private readonly pathIndexes = new Int32Array(depthMax);
  /** Holds the leaf and the position of the key that {@link seek} or a similar method found. */
  leaf: Leaf = this.root as Leaf;
  position = 0;
  // The last search in a leaf sets these fields: whether the leaf contains the key, and whether the key begins with the
  // leaf's prefix.
  private exact = false;
  private sharesPrefix = false;

  constructor(records: KeyRecords) {
    this.records = records;
  }

  /** Adds a key that is not in the tree. Its record tells whether it is live. */
  insert(id: number, key: Uint8Array, start: number, end: number): void {
    this.descend(key, start, end);
    assert(!this.exact, 'key is in the tree already');
    const isLive = this.records.isLive(id);
    if (isLive) this.addLive(1);
    const { leaf, position, sharesPrefix } = this;
    if (leaf.count === leafCapacity) {
      this.splitLeaf(leaf, position, id, isLive);
      return;
    }
    insertId(leaf, position, id, headOf(key, start, end, leaf.prefixLength), isLive);
    if (!sharesPrefix) refreshLeaf(leaf, this.records);
  }

  /** Replaces the content with a tree from {@link TreeBuilder}. */
  load(built: BuiltTree): void {
    this.root = built.root;
    this.height = built.height;
    this.live = built.live;
    this.seekLast();
  }

  /** Marks a key of the tree as live (+1) or deleted (-1). */
  adjustLive(key: Uint8Array, start: number, end: number, delta: 1 | -1): void {
    this.descend(key, start, end);
    assert(this.exact, 'key is not in the tree');
    this.leaf.live[this.position] = delta > 0 ? 1 : 0;
    this.addLive(delta);
  }

  /** Removes a key that is not live. */
  remove(key: Uint8Array, start: number, end: number): void {
    this.descend(key, start, end);
    assert(this.exact, 'key is not in the tree');
    const { leaf } = this;
    dropId(leaf, this.position);
    if (leaf.count < leafMinimum && this.height > 0) this.rebalanceLeaf(leaf);
  }

  /** Returns the number of live keys below `key`. */
  liveBelow(key: Uint8Array, start: number, end: number): number {
    this.descend(key, start, end);
    let below = 0;
    for (let depth = 0; depth < this.height; depth++) {
      const { live } = this.path[depth] as Branch;
      const index = this.pathIndexes[depth] as number;
      for (let i = 0; i < index; i++) below += live[i] as number;
    }
    const { live } = this.leaf;
    for (let i = 0; i < this.position; i++) below += live[i] as number;
    return below;
  }

  /** Sets {@link leaf} and {@link position} to the first key at or above `key`. Returns false when there is none. */
  seek(key: Uint8Array, start: number, end: number): boolean {
    this.descend(key, start, end);
    if (this.position < this.leaf.count) return true;
    const { next } = this.leaf;
    if (next === undefined) return false;
    this.leaf = next;
    this.position = 0;
    return true;
  }

  /** Sets {@link leaf} and {@link position} to the last key below `key`. Returns false when there is none. */
  seekBelow(key: Uint8Array, start: number, end: number): boolean {
    this.descend(key, start, end);
    if (this.position > 0) {
      this.position -= 1;
      return true;
    }
    const { previous } = this.leaf;
    if (previous === undefined) return false;
    this.leaf = previous;
    this.position = previous.count - 1;
    return true;
  }

  /** Sets {@link leaf} and {@link position} to the last key of the tree. Returns false when the tree is empty. */
  seekLast(): boolean {
    let node = this.root;
    while (node instanceof Branch) node = node.children[node.count - 1] as TreeNode;
    this.leaf = node;
    this.position = node.count - 1;
    return node.count > 0;
  }

  /** Checks the order, the heads, the counts and the shape of the whole tree. */
  verify(): void {
    let previous = 0;
    let leaves: Leaf | undefined;
    const visit = (node: TreeNode, depth: number): number => {
      if (node instanceof Branch) {
        assert(node.count >= 2 && node.count <= branchCapacity && node.count === node.children.length, 'branch size');
        for (let i = 0; i < node.count; i++) {
          assert(visit(node.children[i] as TreeNode, depth + 1) === node.live[i], 'live count');
        }
        return sumLive(node);
      }
      assert(depth === this.height, 'leaf depth');
      assert(node.count > 0 || this.height === 0, 'empty leaf');
      assert(leaves === node.previous && (leaves === undefined || leaves.next === node), 'leaf chain');
      leaves = node;
      for (let i = 0; i < node.count; i++) {
        const id = node.ids[i] as number;
        assert(previous === 0 || this.records.compareIds(previous, id) < 0, 'key order');
        previous = id;
        assert(this.records.isLive(id) === (node.live[i] === 1), 'live mark');
        assert(node.heads[i] === this.records.headOf(id, node.prefixLength), 'head');
      }
      return sumLive(node);
    };
    assert(visit(this.root, 0) === this.live, 'total live count');
  }

  /** Finds the leaf of the key and the position of the key in it. */
  private descend(key: Uint8Array, start: number, end: number): void {
    let node = this.root;
    for (let depth = 0; depth < this.height; depth++) {
      const branch = node as Branch;
      const at = this.searchBranch(branch, key, start, end);
      this.path[depth] = branch;
      this.pathIndexes[depth] = at;
      node = branch.children[at] as TreeNode;
    }
    this.leaf = node as Leaf;
    this.position = this.searchLeaf(node as Leaf, key, start, end);
  }

  /** Returns the child of the key, which is the last one whose separator is at or below the key. */
  private searchBranch(branch: Branch, key: Uint8Array, start: number, end: number): number {
    const { slab } = this.records;
    const { count, heads, prefixLength, separatorRefs, separatorLengths } = branch;
    const order = slab.comparePrefix(separatorRefs[1] as number, prefixLength, key, start, end);
    if (order !== 0) return order > 0 ? 0 : count - 1;
    const head = headOf(key, start, end, prefixLength);
    let low = firstHeadAtLeast(heads, 1, count, head);
    let high = low;
    while (high < count && heads[high] === head) high++;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const ref = separatorRefs[middle] as number;
      if (slab.compare(ref, separatorLengths[middle] as number, key, start, end, prefixLength) <= 0) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** Returns the first position whose key is at or above the given key. */
  private searchLeaf(leaf: Leaf, key: Uint8Array, start: number, end: number): number {
    const { records } = this;
    const { count, heads, prefixLength, ids } = leaf;
    this.exact = false;
    this.sharesPrefix = count === 0;
    if (count === 0) return 0;
    const ref = records.int(ids[0] as number, RecordInt.keyRef);
    const prefixOrder = records.slab.comparePrefix(ref, prefixLength, key, start, end);
    if (prefixOrder !== 0) return prefixOrder > 0 ? 0 : count;
    this.sharesPrefix = true;
    const head = headOf(key, start, end, prefixLength);
    let low = firstHeadAtLeast(heads, 0, count, head);
    let high = low;
    while (high < count && heads[high] === head) high++;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order = records.compare(ids[middle] as number, key, start, end, prefixLength);
      if (order === 0) {
        this.exact = true;
        return middle;
      }
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  private addLive(delta: number): void {
    this.live += delta;
    for (let depth = 0; depth < this.height; depth++) {
      const { live } = this.path[depth] as Branch;
      const index = this.pathIndexes[depth] as number;
      live[index] = (live[index] as number) + delta;
    }
  }

  private splitLeaf(leaf: Leaf, position: number, id: number, isLive: boolean): void {
    const right = new Leaf();
    linkLeaves(right, leaf.next);
    linkLeaves(leaf, right);
    // Keys often arrive in ascending order. The left leaf then stays full.
    const from = position === leafCapacity && right.next === undefined ? leafCapacity : leafCapacity >> 1;
    moveIds(leaf, from, leafCapacity, right);
    if (position > from || from === leafCapacity) insertId(right, position - from, id, 0, isLive);
    else insertId(leaf, position, id, 0, isLive);
    refreshLeaf(leaf, this.records);
    refreshLeaf(right, this.records);
    const first = right.ids[0] as number;
    const length = this.records.int(first, RecordInt.keyLength);
    const separator = this.records.slab.duplicate(this.records.int(first, RecordInt.keyRef), length);
    this.addChild(this.height - 1, leaf, right, sumLive(right), separator, length);
  }

  /** Inserts `right` after `left` into the branch at `depth` of the path. */
  private addChild(
    depth: number,
    left: TreeNode,
    right: TreeNode,
    rightLive: number,
    separator: number,
    length: number,
  ): void {
    const { slab } = this.records;
    if (depth < 0) {
      const root = new Branch();
      insertChild(root, 0, left, this.live - rightLive, 0, 0);
      insertChild(root, 1, right, rightLive, separator, length);
      refreshBranch(root, slab);
      this.root = root;
      this.height += 1;
      assert(this.height < depthMax, 'tree too deep');
      return;
    }
    const branch = this.path[depth] as Branch;
    const at = (this.pathIndexes[depth] as number) + 1;
    branch.live[at - 1] = (branch.live[at - 1] as number) - rightLive;
    if (branch.count < branchCapacity) {
      insertChild(branch, at, right, rightLive, separator, length);
      refreshBranch(branch, slab);
      return;
    }
    const other = new Branch();
    const from = at === branchCapacity && this.isLastOnPath(depth) ? branchCapacity - 1 : branchCapacity >> 1;
    const otherSeparator = branch.separatorRefs[from] as number;
    const otherLength = branch.separatorLengths[from] as number;
    moveChildren(branch, from, other);
    if (at > from) insertChild(other, at - from, right, rightLive, separator, length);
    else insertChild(branch, at, right, rightLive, separator, length);
    refreshBranch(branch, slab);
    refreshBranch(other, slab);
    this.addChild(depth - 1, branch, other, sumLive(other), otherSeparator, otherLength);
  }

  private isLastOnPath(depth: number): boolean {
    for (let i = 0; i < depth; i++) {
      if ((this.pathIndexes[i] as number) !== (this.path[i] as Branch).count - 1) return false;
    }
    return true;
  }

  /** Merges a small leaf with a neighbour under the same branch, or moves keys between the two. */
  private rebalanceLeaf(small: Leaf): void {
    const depth = this.height - 1;
    const branch = this.path[depth] as Branch;
    const index = this.pathIndexes[depth] as number;
    const leftIndex = index > 0 ? index - 1 : 0;
    const left = branch.children[leftIndex] as Leaf;
    const right = branch.children[leftIndex + 1] as Leaf;
    assert(left === small || right === small, 'path is stale');
    const total = left.count + right.count;
    if (total <= leafCapacity - leafMinimum) {
      moveIds(right, 0, right.count, left);
      linkLeaves(left, right.next);
      refreshLeaf(left, this.records);
      this.removeChild(depth, leftIndex + 1);
      return;
    }
    const half = total >> 1;
    if (left.count < half) moveIds(right, 0, half - left.count, left);
    else {
      const spare = new Leaf();
      moveIds(left, half, left.count, spare);
      moveIds(right, 0, right.count, spare);
      moveIds(spare, 0, spare.count, right);
    }
    refreshLeaf(left, this.records);
    refreshLeaf(right, this.records);
    branch.live[leftIndex] = sumLive(left);
    branch.live[leftIndex + 1] = sumLive(right);
    this.replaceSeparator(branch, leftIndex + 1, right.ids[0] as number);
  }

  private replaceSeparator(branch: Branch, index: number, id: number): void {
    const { slab } = this.records;
    slab.release(branch.separatorRefs[index] as number, branch.separatorLengths[index] as number);
    const length = this.records.int(id, RecordInt.keyLength);
    branch.separatorRefs[index] = slab.duplicate(this.records.int(id, RecordInt.keyRef), length);
    branch.separatorLengths[index] = length;
    refreshBranch(branch, slab);
  }

  /** Removes the child `index`, which must be above 0. Its content has been moved to the child before it. */
  private removeChild(depth: number, index: number): void {
    const branch = this.path[depth] as Branch;
    const { slab } = this.records;
    slab.release(branch.separatorRefs[index] as number, branch.separatorLengths[index] as number);
    branch.live[index - 1] = (branch.live[index - 1] as number) + (branch.live[index] as number);
    dropChild(branch, index);
    refreshBranch(branch, slab);
    if (depth === 0) {
      if (branch.count === 1) {
        this.root = branch.children[0] as TreeNode;
        this.height -= 1;
      }
      return;
    }
    if (branch.count < branchMinimum) this.rebalanceBranch(depth);
  }

  private rebalanceBranch(depth: number): void {
    const { slab } = this.records;
    const parent = this.path[depth - 1] as Branch;
    const index = this.pathIndexes[depth - 1] as number;
    const leftIndex = index > 0 ? index - 1 : 0;
    const left = parent.children[leftIndex] as Branch;
    const right = parent.children[leftIndex + 1] as Branch;
    const total = left.count + right.count;
    // The separator of the right branch moves down, because it becomes the lower bound of that branch's first child.
    right.separatorRefs[0] = parent.separatorRefs[leftIndex + 1] as number;
    right.separatorLengths[0] = parent.separatorLengths[leftIndex + 1] as number;
    if (total <= branchCapacity - branchMinimum) {
      moveChildren(right, 0, left);
      refreshBranch(left, slab);
      // removeChild releases this separator, which the merged branch needs. So it gets a copy to release.
      parent.separatorRefs[leftIndex + 1] = slab.duplicate(
        parent.separatorRefs[leftIndex + 1] as number,
        parent.separatorLengths[leftIndex + 1] as number,
      );
      this.removeChild(depth - 1, leftIndex + 1);
      return;
    }
    const spare = new Branch();
    const half = total >> 1;
    if (left.count > half) {
      moveChildren(right, 0, spare);
      moveChildren(left, half, right);
    } else {
      moveChildren(right, half - left.count, spare);
      moveChildren(right, 0, left);
    }
    moveChildren(spare, 0, right);
    refreshBranch(left, slab);
    refreshBranch(right, slab);
    parent.separatorRefs[leftIndex + 1] = right.separatorRefs[0] as number;
    parent.separatorLengths[leftIndex + 1] = right.separatorLengths[0] as number;
    parent.live[leftIndex] = sumLive(left);
    parent.live[leftIndex + 1] = sumLive(right);
    refreshBranch(parent, slab);
  }
}
