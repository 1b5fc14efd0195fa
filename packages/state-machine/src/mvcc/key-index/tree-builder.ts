import type { Steps } from '@quorate/base';
import type { KeyRecords } from './key-records.ts';
import {
  Branch,
  branchCapacity,
  insertChild,
  Leaf,
  leafCapacity,
  linkLeaves,
  refreshBranch,
  sharedPrefixLength,
  sumLive,
  type TreeNode,
} from './tree-node.ts';

/** A node gets this part of its capacity, so that not every later key splits one. */
const fill = 7 / 8;
const leafFill = leafCapacity * fill;
const branchFill = branchCapacity * fill;
/** A step does the work for this many leaves. */
const stepLeaves = 16;

export interface BuiltTree {
  readonly root: TreeNode;
  readonly height: number;
  readonly live: number;
}

/** A node with its lower bound, which is unused for the first node. */
interface Child {
  readonly node: TreeNode;
  readonly live: number;
  readonly separator: number;
  readonly length: number;
}

/**
 * Builds a tree from ids in the order of their keys. This is much faster than inserting them one after the other.
 *
 * The records of neighbouring keys may be far apart, and each read from a distant place misses the processor's caches.
 * Therefore the builder reads the records in the order of their ids, and passes the heads through one small array.
 */
export class TreeBuilder {
  private readonly records: KeyRecords;
  private readonly sorted: Int32Array;
  /** For each id, this array first holds the prefix length of its leaf, and then its head. */
  private readonly byId: Uint32Array;
  /** Has a bit for each id, which is set if the key is deleted. */
  private readonly deleted: Uint8Array;
  private readonly onProgress: (share: number) => void;

  /**
   * @param scratch is memory for `records.idEnd` numbers
   * @param onProgress receives the share of the work that is done
   */
  constructor(records: KeyRecords, sorted: Int32Array, scratch: Uint32Array, onProgress: (share: number) => void) {
    this.records = records;
    this.sorted = sorted;
    this.byId = scratch;
    this.deleted = new Uint8Array((records.idEnd >>> 3) + 1);
    this.onProgress = onProgress;
  }

  *build(): Steps<BuiltTree> {
    const { records, sorted } = this;
    const leaves: Leaf[] = [];
    yield* this.pass(0, sorted.length, leafFill, (from, to) => leaves.push(this.makeLeaf(from, to, leaves.at(-1))));
    if (leaves.length === 0) leaves.push(new Leaf());
    yield* this.pass(1, records.idEnd, leafFill, (from, to) => this.readRecords(Math.max(from, 1), to));
    let level: Child[] = [];
    yield* this.pass(2, leaves.length, 1, (i) => level.push(this.finishLeaf(leaves[i] as Leaf)));
    let height = 0;
    for (; level.length > 1; height++) {
      const above: Child[] = [];
      const count = Math.ceil(level.length / branchFill);
      for (let i = 0; i < count; i++) {
        yield;
        const from = Math.floor((i * level.length) / count);
        const to = Math.floor(((i + 1) * level.length) / count);
        above.push(this.branchOf(level.slice(from, to)));
      }
      level = above;
    }
    const { node, live } = level[0] as Child;
    return { root: node, height, live };
  }

  /**
   * Runs one of the three passes. It gives [0, end) to `work` in pieces, each of which has about the work of a leaf.
   */
  private *pass(number: number, end: number, piece: number, work: (from: number, to: number) => void): Steps<void> {
    for (let from = 0, pieces = 1; from < end; from += piece, pieces++) {
      work(from, Math.min(end, from + piece));
      if (pieces % stepLeaves !== 0) continue;
      this.onProgress((number + from / end) / 3);
      yield;
    }
  }

  private makeLeaf(from: number, to: number, previous: Leaf | undefined): Leaf {
    const { sorted, byId } = this;
    const leaf = new Leaf();
    if (previous !== undefined) linkLeaves(previous, leaf);
    leaf.ids.set(sorted.subarray(from, to));
    leaf.count = to - from;
    const prefixLength = sharedPrefixLength(leaf, this.records);
    leaf.prefixLength = prefixLength;
    for (let i = from; i < to; i++) byId[sorted[i] as number] = prefixLength;
    return leaf;
  }

  private readRecords(from: number, to: number): void {
    const { records, byId, deleted } = this;
    for (let id = from; id < to; id++) {
      if (!records.isUsed(id)) continue;
      byId[id] = records.headOf(id, byId[id] as number);
      if (!records.isLive(id)) deleted[id >>> 3] = (deleted[id >>> 3] as number) | (1 << (id & 7));
    }
  }

  private finishLeaf(leaf: Leaf): Child {
    const { records, byId, deleted } = this;
    const { ids, heads, live, count } = leaf;
    for (let i = 0; i < count; i++) heads[i] = byId[ids[i] as number] as number;
    for (let i = 0; i < count; i++) {
      const id = ids[i] as number;
      live[i] = ~((deleted[id >>> 3] as number) >>> (id & 7)) & 1;
    }
    const first = ids[0] as number;
    const length = leaf.previous === undefined ? 0 : records.keyLength(first);
    const separator = leaf.previous === undefined ? 0 : records.duplicateKey(first);
    return { node: leaf, live: sumLive(leaf), separator, length };
  }

  private branchOf(children: readonly Child[]): Child {
    const branch = new Branch();
    for (const { node, live, separator, length } of children) {
      insertChild(branch, branch.count, node, live, separator, length);
    }
    refreshBranch(branch, this.records.slab);
    const { separator, length } = children[0] as Child;
    return { node: branch, live: sumLive(branch), separator, length };
  }
}
