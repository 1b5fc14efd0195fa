import type { DroppedRevisions } from './key-index/index.ts';

/** A bucket has the revisions of this many main revisions, or this many sub-revisions of one long transaction. */
const bucketMains = 128;
const bucketSubs = 8192;
/** In a bucket of main revisions, this sub-revision stands for all sub-revisions from there on. */
const longSub = 1023;
const codesPerMain = (longSub + 1) * 2;

/** Receives the revisions to delete. */
export type RevisionVisitor = (main: number, sub: number, isTombstone: boolean) => void;

type Revision = readonly [main: number, code: number];

class Bucket {
  private codes = new Uint32Array(64);
  private count = 0;

  push(code: number): void {
    if (this.count === this.codes.length) {
      const larger = new Uint32Array(this.count * 2);
      larger.set(this.codes);
      this.codes = larger;
    }
    this.codes[this.count++] = code;
  }

  sorted(): Uint32Array {
    return this.codes.subarray(0, this.count).sort();
  }
}

/** Sorts small buckets one by one, because sorting everything at once would block the event loop. */
class Buckets {
  private readonly byName = new Map<number, Bucket>();

  push(name: number, code: number): void {
    const bucket = this.byName.getOrInsertComputed(name, () => new Bucket());
    bucket.push(code);
  }

  /** Removes the buckets in the order of their names. */
  *drain(): Generator<readonly [name: number, codes: Uint32Array]> {
    for (const name of Float64Array.from(this.byName.keys()).sort()) {
      const bucket = this.byName.get(name) as Bucket;
      this.byName.delete(name);
      yield [name, bucket.sorted()];
    }
  }
}

/**
 * Collects compacted revisions in any order and returns them in ascending order. That is the order of the records in
 * the database's pages, and a compaction that is interrupted must not leave a value without its later tombstone. Each
 * revision needs 4 bytes.
 */
export class DroppedList implements DroppedRevisions {
  private readonly mains = new Buckets();
  /** Has the sub-revisions from {@link longSub} on, by main revision. */
  private readonly long = new Map<number, Buckets>();
  private readonly remaining = this.ascending();
  count = 0;

  drop(main: number, sub: number, isTombstone: boolean): void {
    this.count += 1;
    const code = sub * 2 + (isTombstone ? 1 : 0);
    if (sub < longSub) {
      this.pushMain(main, code);
      return;
    }
    let subs = this.long.get(main);
    if (subs === undefined) {
      subs = new Buckets();
      this.long.set(main, subs);
      this.pushMain(main, longSub * 2);
    }
    subs.push(Math.floor(sub / bucketSubs), code);
  }

  /**
   * Removes the next `limit` revisions and returns how many there were. After the first call no revision may be added.
   */
  removeNext(limit: number, visit: RevisionVisitor): number {
    for (let removed = 0; removed < limit; removed++) {
      const next = this.remaining.next();
      if (next.done === true) return removed;
      const [main, code] = next.value;
      visit(main, code >>> 1, (code & 1) === 1);
    }
    return limit;
  }

  private pushMain(main: number, code: number): void {
    this.mains.push(Math.floor(main / bucketMains), (main % bucketMains) * codesPerMain + code);
  }

  private *ascending(): Generator<Revision> {
    for (const [name, codes] of this.mains.drain()) {
      for (const packed of codes) {
        const main = name * bucketMains + Math.floor(packed / codesPerMain);
        if (packed % codesPerMain < longSub * 2) yield [main, packed % codesPerMain];
        else
          for (const [, subs] of (this.long.get(main) as Buckets).drain()) for (const code of subs) yield [main, code];
      }
    }
  }
}
