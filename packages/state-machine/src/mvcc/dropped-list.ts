import type { DroppedRevisions } from './key-index/index.ts';

const bucketMains = 128;
/** A smaller sub revision fits into one exact float together with the main revision. */
const packedSubs = 1024;
const packedMainMax = 2 ** 42;

/** Receives the revisions to delete. */
export type RevisionVisitor = (main: number, sub: number, isTombstone: boolean) => void;

class Bucket {
  codes = new Float64Array(64);
  count = 0;

  push(code: number): void {
    if (this.count === this.codes.length) {
      const larger = new Float64Array(this.count * 2);
      larger.set(this.codes);
      this.codes = larger;
    }
    this.codes[this.count++] = code;
  }
}

/**
 * Collects compacted revisions in key order and returns them in revision order, which is the order of the records in
 * the database's pages. Each revision needs 8 bytes.
 *
 * The list sorts small buckets of revisions one by one, because sorting everything at once would block the event loop.
 */
export class DroppedList implements DroppedRevisions {
  private readonly buckets = new Map<number, Bucket>();
  private order: number[] | undefined;
  private current: Bucket | undefined;
  private position = 0;
  // Holds the revisions of transactions with very many changes, not sorted. Each has three elements: main, sub, and 1
  // for a tombstone.
  private readonly unpacked: number[] = [];
  private unpackedPosition = 0;
  count = 0;

  drop(main: number, sub: number, isTombstone: boolean): void {
    this.count += 1;
    if (sub >= packedSubs || main >= packedMainMax) {
      this.unpacked.push(main, sub, isTombstone ? 1 : 0);
      return;
    }
    const name = Math.floor(main / bucketMains);
    let bucket = this.buckets.get(name);
    if (bucket === undefined) {
      bucket = new Bucket();
      this.buckets.set(name, bucket);
    }
    bucket.push(main * packedSubs * 2 + sub * 2 + (isTombstone ? 1 : 0));
  }

  /**
   * Removes the next `limit` revisions and returns how many there were. After the first call no revision may be added.
   */
  removeNext(limit: number, visit: RevisionVisitor): number {
    this.order ??= [...this.buckets.keys()].sort((a, b) => b - a);
    let removed = 0;
    while (removed < limit) {
      const bucket = this.current ?? this.openBucket(this.order);
      if (bucket === undefined) break;
      for (; removed < limit && this.position < bucket.count; this.position++, removed++) {
        const code = bucket.codes[this.position] as number;
        const main = Math.floor(code / (packedSubs * 2));
        const rest = code - main * packedSubs * 2;
        visit(main, rest >>> 1, (rest & 1) === 1);
      }
      if (this.position === bucket.count) this.current = undefined;
    }
    for (; removed < limit && this.unpackedPosition < this.unpacked.length; this.unpackedPosition += 3, removed++) {
      const at = this.unpackedPosition;
      visit(this.unpacked[at] as number, this.unpacked[at + 1] as number, this.unpacked[at + 2] === 1);
    }
    return removed;
  }

  private openBucket(order: number[]): Bucket | undefined {
    const name = order.pop();
    if (name === undefined) return undefined;
    const bucket = this.buckets.get(name);
    this.buckets.delete(name);
    bucket?.codes.subarray(0, bucket.count).sort();
    this.current = bucket;
    this.position = 0;
    return bucket;
  }
}
