import { compareBytes, emptyBytes, equalBytes } from '@quorate/base';
import { Bucket } from './bucket.ts';
import { compactFillPercent } from './compact.ts';
import { corruptPage, elementBytes } from './page.ts';
import type { ReadTransaction } from './read-transaction.ts';
import type { Slice } from './slice.ts';
import { depthMax, keyAt, type Tree, valueAt } from './tree.ts';
import type { WriteBucket } from './write-bucket.ts';
import type { WriteTransaction } from './write-transaction.ts';

/** Limits the memory of one transaction of the target, and the data of one sync. */
const commitBytesMax = 4 * 1024 * 1024;

interface Target {
  beginWrite(): WriteTransaction;
}

/**
 * Applies the differences between `from` and `to` to `target`, which must have the content of `from`. `from` and `to`
 * are open transactions of another database. The function reads only the pages in which the two transactions differ. It
 * commits several times, so after an error or a crash `target` has a mixture of the old and the new content.
 * @returns an estimate of the number of changed bytes.
 */
export function copyChanges(from: ReadTransaction, to: ReadTransaction, target: Target, slice: Slice): Promise<number> {
  return new ChangeCopier(target, slice).run(from.root(), to.root());
}

/** Walks a tree in key order. It stands either at an element or before a page, which it may skip without reading it. */
class Walk {
  private readonly bucket: Bucket | undefined;
  private readonly parents: { tree: Tree; index: number }[] = [];
  private tree: Tree | undefined;
  private index = -1;

  constructor(bucket: Bucket | undefined) {
    this.bucket = bucket;
    this.tree = bucket?.root();
    this.skip();
  }

  get isDone(): boolean {
    return this.tree === undefined;
  }

  /** The id of the next page; undefined at an element and at the end. */
  get pageId(): number | undefined {
    return this.tree?.isLeaf === false ? this.tree.childId(this.index) : undefined;
  }

  /**
   * The key of the element, or a lower bound of the keys in the page. A search takes the first child for any smaller
   * key.
   */
  get key(): Uint8Array {
    const tree = this.tree as Tree;
    return !tree.isLeaf && this.index === 0 ? emptyBytes : keyAt(tree, this.index);
  }

  get value(): Uint8Array {
    return valueAt(this.tree as Tree, this.index);
  }

  get isBucket(): boolean {
    return (this.tree as Tree).isBucket(this.index);
  }

  openBucket(): Bucket {
    return Bucket.open((this.bucket as Bucket).pages, this.value);
  }

  enterPage(): void {
    const id = this.pageId as number;
    if (this.parents.length === depthMax) throw corruptPage(id, 'the tree is too deep');
    this.parents.push({ tree: this.tree as Tree, index: this.index });
    this.tree = (this.bucket as Bucket).pages.page(id);
    this.index = -1;
    this.skip();
  }

  skip(): void {
    while (this.tree !== undefined && ++this.index >= this.tree.count) {
      const parent = this.parents.pop();
      this.tree = parent?.tree;
      this.index = parent?.index ?? 0;
    }
  }
}

/** The names of the buckets from the root down to a bucket. */
type BucketPath = readonly Uint8Array[];

class ChangeCopier {
  private readonly target: Target;
  private readonly slice: Slice;
  private transaction: WriteTransaction | undefined;
  private elementsBytes = 0;
  private committedBytes = 0;

  constructor(target: Target, slice: Slice) {
    this.target = target;
    this.slice = slice;
  }

  async run(from: Bucket, to: Bucket): Promise<number> {
    try {
      await this.copyBucket([], from, to);
      await this.commit();
      return this.committedBytes;
    } finally {
      this.transaction?.rollback();
    }
  }

  private async copyBucket(path: BucketPath, from: Bucket | undefined, to: Bucket): Promise<void> {
    if (to.sequence !== (from?.sequence ?? 0)) this.bucket(path).setSequence(to.sequence);
    const [old, next] = [new Walk(from), new Walk(to)];
    while (!old.isDone || !next.isDone) {
      if (old.pageId !== undefined && old.pageId === next.pageId) {
        // No page of an open transaction is reused, so the same id means the same content.
        old.skip();
        next.skip();
        continue;
      }
      const order = old.isDone ? 1 : next.isDone ? -1 : compareBytes(old.key, next.key);
      const first = order < 0 ? [old] : order > 0 ? [next] : [old, next];
      const beforePage = first.filter((walk) => walk.pageId !== undefined);
      for (const walk of beforePage) walk.enterPage();
      if (beforePage.length === 0) {
        await this.copyElement(path, order <= 0 ? old : undefined, order >= 0 ? next : undefined);
        for (const walk of first) walk.skip();
      }
      if (this.uncommittedBytes() >= commitBytesMax) await this.commit();
      if (this.slice.spent()) await this.slice.rest();
    }
  }

  /** Copies the change of one key. A walk is undefined when its tree lacks the key. */
  private async copyElement(path: BucketPath, old: Walk | undefined, next: Walk | undefined): Promise<void> {
    const kept = old?.isBucket === next?.isBucket ? old : undefined;
    if (kept !== undefined && next !== undefined && equalBytes(kept.value, next.value)) return;
    const { key } = (old ?? next) as Walk;
    const bucket = this.bucket(path);
    this.elementsBytes += elementBytes + key.length + (old?.value.length ?? 0) + (next?.value.length ?? 0);
    if (old !== undefined && kept === undefined) {
      if (old.isBucket) bucket.deleteBucket(key);
      else bucket.delete(key);
    }
    if (next === undefined) return;
    if (next.isBucket) {
      bucket.createBucketIfMissing(key);
      await this.copyBucket([...path, key], kept?.openBucket(), next.openBucket());
    } else {
      bucket.put(key, next.value);
    }
  }

  private bucket(path: BucketPath): WriteBucket {
    this.transaction ??= this.target.beginWrite();
    let bucket = this.transaction.root();
    for (const name of path) bucket = bucket.bucket(name) as WriteBucket;
    bucket.fillPercent = compactFillPercent;
    return bucket;
  }

  /** Counts the changed elements, and a page for each page that they have replaced. */
  private uncommittedBytes(): number {
    const { transaction } = this;
    return transaction === undefined ? 0 : this.elementsBytes + (transaction.freed.length / 2) * transaction.pageSize;
  }

  private async commit(): Promise<void> {
    this.committedBytes += this.uncommittedBytes();
    this.elementsBytes = 0;
    await this.transaction?.commit();
    this.transaction = undefined;
  }
}
