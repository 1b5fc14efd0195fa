import { latin1FromBytes, type MaybeSplit } from '@quorate/base';
import { type BucketPages, type ElementVisitor, type ReadableBucket, walk } from './bucket.ts';
import { bucketHeaderBytes, decodeBucketHeader, writeBucketHeader } from './bucket-header.ts';
import { viewOf } from './bytes.ts';
import { Cursor, type CursorSource } from './cursor.ts';
import { bboltError } from './errors.ts';
import { type Hole, unlessDamaged } from './holes.ts';
import { type DeletionPages, findDeletion } from './lone-leaves.ts';
import { Node } from './node.ts';
import {
  bucketElementFlag,
  childIndexOf,
  compareSpans,
  keyBytesMax,
  type Page,
  parseInlinePage,
  valueBytesMax,
} from './page.ts';
import { childOf, findLeaf, keyAt, type Tree, valueAt } from './tree.ts';

/** The part of a write transaction that its buckets use. */
export interface BucketOwner extends BucketPages {
  /** Provides leaves for a short look. Each is valid until the next one is read. */
  readonly transient: DeletionPages;
  /**
   * Reads a page that the transaction will change as an in-memory node. The content is valid until the end of the
   * transaction.
   */
  pageToChange(id: number): Page;
  /** Marks the pages as unused after the commit of this transaction. */
  free(id: number, count: number): void;
  /** @throws CodedError bbolt/transaction-over */
  checkOpen(): void;
}

/**
 * When a page is split, the new pages are filled up to this fraction, which leaves room for inserts. A value near 1 is
 * better when each new key is greater than all existing keys.
 */
export const defaultFillPercent = 0.5;

type PageSlots = Pick<Page, 'id' | 'overflow'>;

/** A bucket in a write transaction. */
export class WriteBucket implements ReadableBucket, CursorSource {
  readonly pages: BucketOwner;
  fillPercent = defaultFillPercent;
  changes = 0;
  /** True when the element that describes this bucket in its parent bucket must be rewritten. */
  headerChanged: boolean;
  /** The opened child buckets by name. */
  readonly opened = new Map<string, WriteBucket>();
  /** The page id of the root; 0 when the bucket is inline. Ignored when {@link node} is set. */
  rootId: number;
  /** The root as an in-memory node. The value is undefined until the bucket is changed. */
  node: Node | undefined;
  private inlinePage: Page | undefined;
  private sequenceNumber: number;
  /** The last leaf of the tree, when the last put changed it: growing keys need no search. */
  private lastLeaf: Node | undefined;

  private constructor(pages: BucketOwner, rootId: number, sequence: number, isNew: boolean) {
    this.pages = pages;
    this.rootId = rootId;
    this.sequenceNumber = sequence;
    this.headerChanged = isNew;
  }

  static create(pages: BucketOwner): WriteBucket {
    const bucket = new WriteBucket(pages, 0, 0, true);
    bucket.node = new Node(true);
    return bucket;
  }

  /** Opens the bucket with this root page. For the root of all buckets, the arguments come from the meta page. */
  static at(pages: BucketOwner, rootId: number, sequence: number): WriteBucket {
    return new WriteBucket(pages, rootId, sequence, false);
  }

  private static open(pages: BucketOwner, value: Uint8Array): WriteBucket {
    const { rootId, sequence } = decodeBucketHeader(value, pages.highWaterMark);
    const bucket = new WriteBucket(pages, rootId, sequence, false);
    if (rootId === 0)
      bucket.inlinePage = parseInlinePage(viewOf(value, bucketHeaderBytes, value.length - bucketHeaderBytes));
    return bucket;
  }

  get sequence(): number {
    return this.sequenceNumber;
  }

  setSequence(sequence: number): void {
    this.pages.checkOpen();
    if (!Number.isSafeInteger(sequence) || sequence < 0) throw new RangeError(`sequence ${sequence}`);
    this.sequenceNumber = sequence;
    this.headerChanged = true;
  }

  /** Increments the counter of the bucket and returns it. The first result is 1. */
  nextSequence(): number {
    this.setSequence(this.sequenceNumber + 1);
    return this.sequenceNumber;
  }

  root(): Tree {
    return this.node ?? this.inlinePage ?? this.pages.page(this.rootId);
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.pages.checkOpen();
    const leaf = findLeaf(this.pages, this.root(), key, 0, key.length);
    const index = leaf.search(key, 0, key.length);
    return index < 0 || leaf.isBucket(index) ? undefined : valueAt(leaf, index);
  }

  cursor(): Cursor {
    return new Cursor(this);
  }

  forEach(visit: ElementVisitor): void {
    walk(this.cursor(), visit);
  }

  /**
   * Takes ownership of `key` and `value`: the caller must not change them afterwards.
   * @throws CodedError bbolt/key-required, bbolt/key-too-large, bbolt/value-too-large, bbolt/incompatible
   */
  put(key: Uint8Array, value: Uint8Array): void {
    this.putSpan(key, 0, key.length, value);
  }

  /** Does the same as {@link put}, for a key inside `source`, which must not change afterwards. */
  putSpan(source: Uint8Array, start: number, length: number, value: MaybeSplit): void {
    this.pages.checkOpen();
    if (length === 0) throw bboltError('bbolt/key-required', 'key required');
    if (length > keyBytesMax) throw bboltError('bbolt/key-too-large', 'key too large');
    if (value.length > valueBytesMax) throw bboltError('bbolt/value-too-large', 'value too large');
    this.putElement(source, start, length, value, 0);
  }

  /**
   * @returns whether the key existed.
   * @throws CodedError bbolt/incompatible when the key is the name of a nested bucket
   */
  delete(key: Uint8Array): boolean {
    return this.deleteSpan(key, 0, key.length);
  }

  deleteSpan(source: Uint8Array, start: number, length: number): boolean {
    this.pages.checkOpen();
    const { transient } = this.pages;
    const { tree, index } = findDeletion(transient, this.root(), source, start, length);
    if (index < 0) return false;
    if (tree.isLeaf) {
      if (tree.isBucket(index)) throw bboltError('bbolt/incompatible', 'incompatible value');
      // A leaf that becomes empty needs no copy.
      const node =
        tree instanceof Node ? tree : this.leafNode(source, start, length, tree.count === 1 ? tree : undefined);
      if (node.count > 0) node.remove(index);
    } else {
      const id = tree.childId(index);
      const leaf = { id, overflow: transient.knownSlots(id) - 1 };
      if (tree instanceof Node) tree.children[index] = emptyNodeFor(this.pages, leaf);
      else this.leafNode(source, start, length, leaf);
    }
    this.changes += 1;
    return true;
  }

  bucket(name: Uint8Array): WriteBucket | undefined {
    this.pages.checkOpen();
    const text = latin1FromBytes(name);
    const known = this.opened.get(text);
    if (known !== undefined) return known;
    const leaf = findLeaf(this.pages, this.root(), name, 0, name.length);
    const index = leaf.search(name, 0, name.length);
    if (index < 0 || !leaf.isBucket(index)) return undefined;
    const bucket = WriteBucket.open(this.pages, valueAt(leaf, index));
    this.opened.set(text, bucket);
    return bucket;
  }

  /**
   * @throws CodedError bbolt/bucket-exists, bbolt/incompatible when a value has this key, bbolt/key-required,
   * bbolt/key-too-large
   */
  createBucket(name: Uint8Array): WriteBucket {
    if (this.bucket(name) !== undefined) throw bboltError('bbolt/bucket-exists', 'bucket already exists');
    if (name.length === 0) throw bboltError('bbolt/key-required', 'bucket name required');
    if (name.length > keyBytesMax) throw bboltError('bbolt/key-too-large', 'bucket name too large');
    if (this.get(name) !== undefined) throw bboltError('bbolt/incompatible', 'incompatible value');
    const bucket = WriteBucket.create(this.pages);
    this.opened.set(latin1FromBytes(name), bucket);
    // This is a placeholder. The commit writes the final value.
    this.putElement(name, 0, name.length, new Uint8Array(bucketHeaderBytes * 2), bucketElementFlag);
    return bucket;
  }

  createBucketIfMissing(name: Uint8Array): WriteBucket {
    return this.bucket(name) ?? this.createBucket(name);
  }

  /** Removes the bucket and all its content. @throws CodedError bbolt/bucket-not-found */
  deleteBucket(name: Uint8Array): void {
    const bucket = this.bucket(name);
    if (bucket === undefined) throw bboltError('bbolt/bucket-not-found', 'bucket not found');
    bucket.freeAll();
    this.opened.delete(latin1FromBytes(name));
    const node = this.leafNode(name, 0, name.length);
    node.remove(node.search(name, 0, name.length));
    this.changes += 1;
  }

  /**
   * Makes the commit move the leaf that contains the key, and the branch pages above that leaf, to other pages. Only
   * `shrink` calls this method.
   * @returns the size of the leaf in bytes
   */
  rewriteLeaf(key: Uint8Array): number {
    return this.leafNode(key, 0, key.length).bytes;
  }

  /**
   * Merges `count` leaves of one branch page, starting with the leaf that contains the key. The commit splits the
   * merged leaf again. Only `shrink` calls this method.
   */
  mergeLeaves(key: Uint8Array, count: number): void {
    let branch = this.rootNode();
    for (;;) {
      const index = childIndexOf(branch.search(key, 0, key.length));
      const child = childNode(this.pages, branch, index);
      if (child.isLeaf) {
        for (let i = 1; i < count; i++) {
          child.append(childNode(this.pages, branch, index + 1));
          branch.remove(index + 1);
        }
        break;
      }
      branch = child;
    }
    this.lastLeaf = undefined;
    this.changes += 1;
  }

  /**
   * Removes a damaged leaf with all its keys, without reading it.
   * @returns false if the page is not that leaf any more, or if its length is unknown
   */
  dropHole({ pageId, firstKey, slots }: Hole): boolean {
    if (slots === undefined || unlessDamaged(() => this.pages.pageToChange(pageId)) !== undefined) return false;
    for (let node: Node | undefined = this.rootNode(); node?.isLeaf === false;) {
      const branch: Node = node;
      const index = childIndexOf(branch.search(firstKey, 0, firstKey.length));
      if (branch.children[index] === undefined && branch.childId(index) === pageId) {
        branch.remove(index);
        this.pages.free(pageId, slots);
        this.changes += 1;
        return true;
      }
      node = unlessDamaged(() => childNode(this.pages, branch, index));
    }
    return false;
  }

  /**
   * Begins a new last leaf if the last one is damaged, so that puts need not read it. The caller knows that the key is
   * greater than all keys of the bucket, and puts it next.
   * @throws CodedError bbolt/corrupt if no neighbour shows that the damaged page is a leaf
   */
  appendLeaf(key: Uint8Array): void {
    for (let node = this.rootNode(); !node.isLeaf;) {
      const [branch, last] = [node, node.count - 1];
      const child = unlessDamaged(() => childNode(this.pages, branch, last));
      if (child === undefined && last > 0 && childOf(this.pages, branch, last - 1).isLeaf)
        branch.pushBranch(key, 0, key.length, 0, new Node(true));
      node = child ?? childNode(this.pages, branch, branch.count - 1);
    }
  }

  /** Writes the element of a child bucket. Only the commit calls this. */
  putHeader(name: Uint8Array, value: Uint8Array): void {
    this.putElement(name, 0, name.length, value, bucketElementFlag);
  }

  /**
   * Encodes the value of the bucket's element. `inline` is the length of the inline page, or 0 when the bucket has the
   * root page {@link rootId}. Only the commit calls this.
   */
  encodeHeader(inline: number): Uint8Array {
    const value = new Uint8Array(bucketHeaderBytes + inline);
    writeBucketHeader({ rootId: inline > 0 ? 0 : this.rootId, sequence: this.sequenceNumber }, value);
    if (inline === 0) return value;
    const { node, inlinePage } = this;
    if (node !== undefined) node.encode(0, node.count, 0, 0, value, bucketHeaderBytes, value.length);
    else if (inlinePage !== undefined) value.set(inlinePage.bytes, bucketHeaderBytes);
    return value;
  }

  /** The size of the bucket's inline page. The value is 0 if the bucket is not inline or has been changed. */
  get inlineBytes(): number {
    return this.node === undefined && this.inlinePage !== undefined ? this.inlinePage.bytes.length : 0;
  }

  private putElement(source: Uint8Array, start: number, length: number, value: MaybeSplit, flags: number): void {
    const last = this.lastLeaf;
    if (last !== undefined && isAfterLastKey(last, source, start, length)) {
      last.pushLeaf(source, start, length, value, 0, value.length, flags);
      this.changes += 1;
      return;
    }
    const node = this.leafNode(source, start, length);
    const index = node.search(source, start, length);
    if (index < 0) {
      node.insert(~index, source, start, length, value, flags);
    } else {
      if (node.isBucket(index) !== (flags === bucketElementFlag))
        throw bboltError('bbolt/incompatible', 'incompatible value');
      node.setValue(index, value, flags);
    }
    this.changes += 1;
  }

  /**
   * Returns the leaf for the key, and converts all pages from the root to this leaf into nodes.
   * @param emptied this leaf becomes an empty node, unless it is the root
   */
  private leafNode(source: Uint8Array, start: number, length: number, emptied?: PageSlots): Node {
    let node = this.rootNode();
    let isLast = true;
    while (!node.isLeaf) {
      const index = childIndexOf(node.search(source, start, length));
      if (index !== node.count - 1) isLast = false;
      if (node.childId(index) === emptied?.id) node.children[index] ??= emptyNodeFor(this.pages, emptied);
      node = childNode(this.pages, node, index);
    }
    if (isLast) this.lastLeaf = node;
    return node;
  }

  private rootNode(): Node {
    if (this.node !== undefined) return this.node;
    if (this.inlinePage !== undefined) this.node = Node.fromPage(this.inlinePage);
    else this.node = nodeOf(this.pages, this.pages.pageToChange(this.rootId));
    this.changes += 1;
    return this.node;
  }

  private freeAll(): void {
    this.freeTree(this.root());
    this.pages.checkOpen();
  }

  private freeTree(tree: Tree): void {
    if (!(tree instanceof Node) && tree.id !== 0) this.pages.free(tree.id, tree.overflow + 1);
    for (let i = 0; i < tree.count; i++) {
      if (!tree.isLeaf) this.freeTree(childOf(this.pages, tree, i));
      else if (tree.isBucket(i)) this.bucket(keyAt(tree, i))?.freeAll();
    }
  }
}

/** Frees a leaf, and returns an empty node for its place. */
function emptyNodeFor(owner: BucketOwner, leaf: PageSlots): Node {
  owner.free(leaf.id, leaf.overflow + 1);
  const node = new Node(true);
  node.shrunk = true;
  return node;
}

/** Converts the page into a node and frees the page. */
function nodeOf(pages: BucketOwner, page: Page): Node {
  pages.free(page.id, page.overflow + 1);
  return Node.fromPage(page);
}

/** Returns child `index` as a node, which can be changed. */
export function childNode(pages: BucketOwner, parent: Node, index: number): Node {
  const child = parent.children[index];
  if (child !== undefined) return child;
  const node = nodeOf(pages, pages.pageToChange(parent.childId(index)));
  parent.children[index] = node;
  return node;
}

function isAfterLastKey(leaf: Node, source: Uint8Array, start: number, length: number): boolean {
  const last = leaf.count - 1;
  return (
    last >= 0 &&
    compareSpans(leaf.keySource(last), leaf.keyStart(last), leaf.keyLength(last), source, start, length) < 0
  );
}
