import type { KeyRecords } from './key-records.ts';
import type { KeySlab } from './key-slab.ts';

export const leafCapacity = 128;
export const branchCapacity = 64;

/**
 * Describes a node whose sorted keys can be searched fast. All keys begin with the same `prefixLength` bytes. `heads`
 * has the next four bytes of each key, big-endian, with zeros after the end of a short key.
 *
 * A search compares the prefix once and then reads only the heads, which are next to each other in memory. It compares
 * whole keys only where heads are equal.
 */
interface SearchableNode {
  count: number;
  prefixLength: number;
  readonly heads: Uint32Array;
}

export class Leaf implements SearchableNode {
  count = 0;
  prefixLength = 0;
  next: Leaf | undefined;
  previous: Leaf | undefined;
  readonly heads: Uint32Array;
  readonly ids: Int32Array;
  /** The element is 1 when the key is live at the current revision. */
  readonly live: Uint8Array;

  constructor() {
    const memory = new ArrayBuffer(leafCapacity * 9);
    this.heads = new Uint32Array(memory, 0, leafCapacity);
    this.ids = new Int32Array(memory, leafCapacity * 4, leafCapacity);
    this.live = new Uint8Array(memory, leafCapacity * 8, leafCapacity);
  }
}

export class Branch implements SearchableNode {
  count = 0;
  prefixLength = 0;
  readonly children: (Leaf | Branch)[] = [];
  readonly heads: Uint32Array;
  /** Counts the live keys in the subtree of each child, at the current revision. */
  readonly live: Int32Array;
  /** The keys of child i are at or above separator i, which is a key of its own in KeySlab. Separator 0 is not used. */
  readonly separatorRefs: Int32Array;
  readonly separatorLengths: Int32Array;

  constructor() {
    const memory = new ArrayBuffer(branchCapacity * 16);
    this.heads = new Uint32Array(memory, 0, branchCapacity);
    this.live = new Int32Array(memory, branchCapacity * 4, branchCapacity);
    this.separatorRefs = new Int32Array(memory, branchCapacity * 8, branchCapacity);
    this.separatorLengths = new Int32Array(memory, branchCapacity * 12, branchCapacity);
  }
}

export type TreeNode = Leaf | Branch;

/** Links two neighbouring leaves. */
export function linkLeaves(left: Leaf, right: Leaf | undefined): void {
  left.next = right;
  if (right !== undefined) right.previous = left;
}

/**
 * Returns the index of the first of the ascending `heads[from, to)` that is at least `head`, or `to` when there is
 * none.
 */
export function firstHeadAtLeast(heads: Uint32Array, from: number, to: number, head: number): number {
  let low = from;
  let high = to;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((heads[middle] as number) < head) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function sumLive(node: TreeNode): number {
  let live = 0;
  for (let i = 0; i < node.count; i++) live += node.live[i] as number;
  return live;
}

export function insertId(leaf: Leaf, position: number, id: number, head: number, isLive: boolean): void {
  const { count } = leaf;
  leaf.ids.copyWithin(position + 1, position, count);
  leaf.heads.copyWithin(position + 1, position, count);
  leaf.live.copyWithin(position + 1, position, count);
  leaf.ids[position] = id;
  leaf.heads[position] = head;
  leaf.live[position] = isLive ? 1 : 0;
  leaf.count = count + 1;
}

export function dropId(leaf: Leaf, position: number): void {
  const { count } = leaf;
  leaf.ids.copyWithin(position, position + 1, count);
  leaf.heads.copyWithin(position, position + 1, count);
  leaf.live.copyWithin(position, position + 1, count);
  leaf.count = count - 1;
}

/** Moves the ids `[from, to)` of one leaf to the end of another. The caller must refresh the heads of both. */
export function moveIds(source: Leaf, from: number, to: number, target: Leaf): void {
  target.ids.set(source.ids.subarray(from, to), target.count);
  target.live.set(source.live.subarray(from, to), target.count);
  target.count += to - from;
  source.ids.copyWithin(from, to, source.count);
  source.live.copyWithin(from, to, source.count);
  source.count -= to - from;
}

/** Inserts a child. The caller must refresh the heads. */
export function insertChild(
  branch: Branch,
  at: number,
  child: TreeNode,
  live: number,
  separator: number,
  length: number,
): void {
  const { count } = branch;
  branch.live.copyWithin(at + 1, at, count);
  branch.separatorRefs.copyWithin(at + 1, at, count);
  branch.separatorLengths.copyWithin(at + 1, at, count);
  branch.children.splice(at, 0, child);
  branch.live[at] = live;
  branch.separatorRefs[at] = separator;
  branch.separatorLengths[at] = length;
  branch.count = count + 1;
}

/** Removes a child. The caller must refresh the heads. */
export function dropChild(branch: Branch, at: number): void {
  const { count } = branch;
  branch.live.copyWithin(at, at + 1, count);
  branch.separatorRefs.copyWithin(at, at + 1, count);
  branch.separatorLengths.copyWithin(at, at + 1, count);
  branch.children.splice(at, 1);
  branch.count = count - 1;
}

/** Moves the children of `from` at and after `index` to the end of `to`. The caller must refresh the heads of both. */
export function moveChildren(from: Branch, index: number, to: Branch): void {
  const at = to.count;
  const { count } = from;
  to.live.set(from.live.subarray(index, count), at);
  to.separatorRefs.set(from.separatorRefs.subarray(index, count), at);
  to.separatorLengths.set(from.separatorLengths.subarray(index, count), at);
  for (let i = index; i < count; i++) to.children.push(from.children[i] as TreeNode);
  from.children.length = index;
  to.count = at + count - index;
  from.count = index;
}

/** Computes the prefix and the heads of a branch from its separators. */
export function refreshBranch(branch: Branch, slab: KeySlab): void {
  const { count, separatorRefs, separatorLengths } = branch;
  if (count < 2) return;
  branch.prefixLength = slab.sharedLength(
    separatorRefs[1] as number,
    separatorLengths[1] as number,
    separatorRefs[count - 1] as number,
    separatorLengths[count - 1] as number,
  );
  for (let i = 1; i < count; i++) {
    branch.heads[i] = slab.headOf(separatorRefs[i] as number, separatorLengths[i] as number, branch.prefixLength);
  }
}

/** Returns the number of bytes with which all keys of a leaf begin. The leaf must not be empty. */
export function sharedPrefixLength({ ids, count }: Leaf, records: KeyRecords): number {
  return records.sharedLength(ids[0] as number, ids[count - 1] as number);
}

/** Computes the prefix and the heads of a leaf from its keys. */
export function refreshLeaf(leaf: Leaf, records: KeyRecords): void {
  const { count, ids } = leaf;
  if (count === 0) {
    leaf.prefixLength = 0;
    return;
  }
  leaf.prefixLength = sharedPrefixLength(leaf, records);
  for (let i = 0; i < count; i++) leaf.heads[i] = records.headOf(ids[i] as number, leaf.prefixLength);
}
