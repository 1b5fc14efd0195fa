import { compareBytes } from '@quorate/base';
import type { Interval } from './interval.ts';

interface Node {
  readonly interval: Interval;
  isRed: boolean;
  left: Node | undefined;
  right: Node | undefined;
}

/**
 * Decides whether a request with an inverted interval, which contains no key, is permitted. etcd permits it if its
 * search for the start key finds a grant, but this search can stop early, depending on the shape of etcd's tree.
 *
 * All members must decide the same way. Otherwise a transaction with such a compare would change only some of them. So
 * this is the same red-black tree as in etcd (Cormen et al., Introduction to Algorithms, 13.3). It is ordered by start,
 * and the grants are inserted one after the other. Invalid grants permit nothing, but they change the shape too.
 */
export class GrantTree {
  private root: Node | undefined = undefined;
  private readonly ordersByEnd: boolean;

  /** @param ordersByEnd whether grants with the same start are ordered by their ends, as they are since etcd 3.7 */
  constructor(intervals: readonly Interval[], ordersByEnd = true) {
    this.ordersByEnd = ordersByEnd;
    for (const interval of intervals) this.insert(interval);
  }

  /**
   * Returns whether the search for `key` finds a grant. The search does not go below a node that starts at or above
   * `rangeEnd`.
   */
  findsGrant(key: Uint8Array, rangeEnd: Uint8Array): boolean {
    return reaches(this.root, key, rangeEnd);
  }

  private insert(interval: Interval): void {
    const path: Node[] = [];
    for (let at = this.root; at !== undefined;) {
      path.push(at);
      at = at[this.sideOf(interval, at.interval)];
    }
    const node: Node = { interval, isRed: true, left: undefined, right: undefined };
    const parent = path.at(-1);
    if (parent === undefined) this.root = node;
    else parent[this.sideOf(interval, parent.interval)] = node;
    path.push(node);
    this.balance(path);
    if (this.root !== undefined) this.root.isRed = false;
  }

  private sideOf(interval: Interval, at: Interval): 'left' | 'right' {
    const order =
      compareBounds(interval.start, at.start) || (this.ordersByEnd ? compareBounds(interval.end, at.end) : 0);
    return order < 0 ? 'left' : 'right';
  }

  /** Restores the rule that a red node has no red child. `path` leads from the root to the new node. */
  private balance(path: readonly Node[]): void {
    for (let i = path.length - 1; i >= 2; i -= 2) {
      const [grandparent, parent, node] = path.slice(i - 2, i + 1) as [Node, Node, Node];
      if (!parent.isRed) return;
      const side = grandparent.left === parent ? 'left' : 'right';
      const other = side === 'left' ? 'right' : 'left';
      const uncle = grandparent[other];
      if (uncle?.isRed !== true) {
        const top = parent[other] === node ? rotateUp(parent, other) : parent;
        grandparent[side] = top;
        top.isRed = false;
        grandparent.isRed = true;
        this.replace(path[i - 3], grandparent, rotateUp(grandparent, side));
        return;
      }
      uncle.isRed = false;
      parent.isRed = false;
      grandparent.isRed = true;
    }
  }

  private replace(above: Node | undefined, old: Node, by: Node): void {
    if (above === undefined) this.root = by;
    else if (above.left === old) above.left = by;
    else above.right = by;
  }
}

function reaches(node: Node | undefined, key: Uint8Array, rangeEnd: Uint8Array): boolean {
  if (node === undefined) return false;
  const { start, end } = node.interval;
  if (compareBounds(key, start) < 0) return reaches(node.left, key, rangeEnd);
  if (end === undefined || compareBytes(key, end) < 0) return true;
  if (compareBytes(start, rangeEnd) >= 0) return false;
  return reaches(node.left, key, rangeEnd) || reaches(node.right, key, rangeEnd);
}

/**
 * Rotates the child on the given side above its parent.
 * @returns the child
 */
function rotateUp(parent: Node, side: 'left' | 'right'): Node {
  const other = side === 'left' ? 'right' : 'left';
  const child = parent[side] as Node;
  parent[side] = child[other];
  child[other] = parent;
  return child;
}

/** As in etcd, a missing end and an empty start come after all keys. */
function compareBounds(a: Uint8Array | undefined, b: Uint8Array | undefined): number {
  if (!a?.length || !b?.length) return Number(!a?.length) - Number(!b?.length);
  return compareBytes(a, b);
}
