import { assert } from '@quorate/base';
import { Node } from './node.ts';
import { childIndexOf, corruptPage, Page, type SpanVisitor } from './page.ts';
import { childOf, depthMax, keyAt, type Pages, type Tree, valueAt } from './tree.ts';

/** The part of a bucket that a cursor uses. */
export interface CursorSource {
  readonly pages: Pages;
  root(): Tree;
  /** A counter that increases with every change of the bucket. */
  readonly changes: number;
}

/**
 * Iterates over a bucket in key order. While {@link isValid} is true, `key`, `value` and the other getters return the
 * current element. In a write transaction the bucket may change during the iteration. The getters then still return the
 * element as the cursor has found it, and the next step continues from its key.
 */
export class Cursor {
  private readonly source: CursorSource;
  /** The branches on the path from the root to the leaf, and the index of the child taken in each. */
  private readonly branches: Tree[] = [];
  private readonly indexes: number[] = [];
  private changes = 0;
  private leaf: Tree | undefined;
  private index = 0;
  /** The current element if its leaf is being changed, because a change may move or remove the element at `index`. */
  private held: { readonly key: Uint8Array; readonly value: Uint8Array | undefined } | undefined;

  constructor(source: CursorSource) {
    this.source = source;
  }

  /** Tells whether the cursor is at an element. */
  get isValid(): boolean {
    return this.leaf !== undefined;
  }

  /** Returns the current key, as a view that never changes. */
  get key(): Uint8Array {
    return this.held?.key ?? keyAt(this.currentLeaf(), this.index);
  }

  /** Returns the current value, as a view that never changes. Returns undefined when the element is a bucket. */
  get value(): Uint8Array | undefined {
    if (this.held !== undefined) return this.held.value;
    const leaf = this.currentLeaf();
    return leaf.isBucket(this.index) ? undefined : valueAt(leaf, this.index);
  }

  get isBucket(): boolean {
    return this.held === undefined ? this.currentLeaf().isBucket(this.index) : this.held.value === undefined;
  }

  /** The buffer that contains the key. Use the buffer to avoid creating a view of the key. */
  get keySource(): Uint8Array {
    return this.held?.key ?? this.currentLeaf().keySource(this.index);
  }

  get keyStart(): number {
    return this.held === undefined ? this.currentLeaf().keyStart(this.index) : 0;
  }

  get keyLength(): number {
    return this.held?.key.length ?? this.currentLeaf().keyLength(this.index);
  }

  /** Estimates the share of the bucket that precedes the current element, from 0 to 1. The estimate reads no page. */
  get shareBefore(): number {
    return this.branches.reduceRight(
      (share, branch, depth) => ((this.indexes[depth] as number) + share) / branch.count,
      this.index / this.currentLeaf().count,
    );
  }

  /** Moves to the first element. @returns false when there is none. */
  first(): boolean {
    this.reset();
    this.descend(this.source.root(), false);
    return this.skipToNextElement();
  }

  last(): boolean {
    this.reset();
    this.descend(this.source.root(), true);
    return this.skipToPreviousElement();
  }

  /** Moves to the first element whose key is not less than `key`. @returns false when there is none. */
  seek(key: Uint8Array): boolean {
    return this.seekSpan(key, 0, key.length);
  }

  next(): boolean {
    if (this.leaf === undefined) return false;
    if (this.changes !== this.source.changes) {
      const previous = this.key;
      if (!this.seek(previous)) return false;
      if (compareKey(this, previous) !== 0) return true;
    }
    this.index += 1;
    return this.skipToNextElement();
  }

  /**
   * Visits the elements from the current one on. This is much faster than {@link next} and the
   * getters, and works only in a read transaction. The cursor stops at the element for which `visit` returns false.
   */
  visitSpans(visit: SpanVisitor): void {
    while (this.skipToNextElement()) {
      const { leaf } = this;
      assert(leaf instanceof Page, 'only the elements of a page can be visited as spans');
      this.index = leaf.visitSpans(this.index, visit);
      if (this.index < leaf.count) return;
    }
  }

  prev(): boolean {
    if (this.leaf === undefined) return false;
    if (this.changes !== this.source.changes && !this.seek(this.key)) return this.last();
    this.index -= 1;
    return this.skipToPreviousElement();
  }

  private seekSpan(source: Uint8Array, start: number, length: number): boolean {
    this.reset();
    let tree = this.source.root();
    while (!tree.isLeaf) {
      const index = childIndexOf(tree.search(source, start, length));
      this.enter(tree, index);
      tree = childOf(this.source.pages, tree, index);
    }
    const found = tree.search(source, start, length);
    this.leaf = tree;
    this.index = found < 0 ? ~found : found;
    return this.skipToNextElement();
  }

  private currentLeaf(): Tree {
    if (this.leaf === undefined) throw new RangeError('the cursor does not stand on an element');
    return this.leaf;
  }

  private reset(): void {
    this.branches.length = 0;
    this.indexes.length = 0;
    this.leaf = undefined;
    this.held = undefined;
    this.changes = this.source.changes;
  }

  private enter(tree: Tree, index: number): void {
    if (this.branches.length === depthMax) throw corruptPage(tree.childId(index), 'the tree is too deep');
    this.branches.push(tree);
    this.indexes.push(index);
  }

  /** Moves down to the first or last leaf below `from`. */
  private descend(from: Tree, toLast: boolean): void {
    let tree = from;
    while (!tree.isLeaf) {
      const index = toLast ? tree.count - 1 : 0;
      this.enter(tree, index);
      tree = childOf(this.source.pages, tree, index);
    }
    this.leaf = tree;
    this.index = toLast ? tree.count - 1 : 0;
  }

  /** Moves to the next element when the cursor is after the last element of a leaf. Leaves can be empty. */
  private skipToNextElement(): boolean {
    while (this.leaf !== undefined && this.index >= this.leaf.count) this.moveToLeaf(1);
    return this.notePosition();
  }

  private skipToPreviousElement(): boolean {
    while (this.leaf !== undefined && this.index < 0) this.moveToLeaf(-1);
    return this.notePosition();
  }

  /** Ends a move. @returns whether the cursor is at an element */
  private notePosition(): boolean {
    this.held = undefined;
    if (this.leaf instanceof Node) this.held = { key: this.key, value: this.value };
    return this.leaf !== undefined;
  }

  private moveToLeaf(direction: 1 | -1): void {
    const { branches, indexes } = this;
    this.leaf = undefined;
    while (branches.length > 0) {
      const top = branches.length - 1;
      const tree = branches[top] as Tree;
      const index = (indexes[top] as number) + direction;
      if (index >= 0 && index < tree.count) {
        indexes[top] = index;
        this.descend(childOf(this.source.pages, tree, index), direction < 0);
        return;
      }
      branches.pop();
      indexes.pop();
    }
  }
}

function compareKey(cursor: Cursor, key: Uint8Array): number {
  if (cursor.keyLength !== key.length) return 1;
  const { keySource, keyStart } = cursor;
  for (let i = 0; i < key.length; i++) if (keySource[keyStart + i] !== key[i]) return 1;
  return 0;
}
