import { CodedError, latin1ToBytes, readUint64BE } from '@quorate/base';
import type { Bucket, Cursor, Database, ReadTransaction, StoredValue } from '@quorate/bbolt';
import type {
  BackendErrorCode,
  BackendView,
  PairVisitor,
  RevisionPair,
  RevisionSpanVisitor,
  RevisionVisitor,
} from './backend.ts';
import { BucketId, bucketNameBytes, MetaKey, type PlainBucketId } from './bucket-id.ts';
import {
  confirmedUnsafeRevision,
  encodeRevisionKey,
  hasRevisionShape,
  isRevisionKey,
  subMax,
  tombstoneKeyBytes,
  writeRevisionKey,
} from './revision-key.ts';
import { revisionCode } from './revision-run.ts';

const consistentIndexKey = latin1ToBytes(MetaKey.consistentIndex);
const termKey = latin1ToBytes(MetaKey.term);

/** Reads the content of one commit. A bucket that is missing in the file counts as empty. */
export class CommittedReader implements BackendView {
  private readonly transaction: ReadTransaction;
  private readonly buckets: (Bucket | undefined)[] = [];
  private readonly keyBucket: Bucket | undefined;
  /** One scan after the other uses this bucket, so that the pages that it has read ahead are not lost. */
  private scannedBucket: Pick<Bucket, 'cursor'> | undefined;
  private readonly scratch = new Uint8Array(tombstoneKeyBytes);
  private readonly scratchPutKey = this.scratch.subarray(0, tombstoneKeyBytes - 1);
  /** A reader needs several parts of one record in a row. */
  private located: { readonly main: number; readonly sub: number; readonly value: StoredValue | undefined } | undefined;

  constructor(transaction: ReadTransaction) {
    this.transaction = transaction;
    this.keyBucket = transaction.bucket(bucketNameBytes[BucketId.key] as Uint8Array);
  }

  get consistentIndex(): number {
    return this.metaNumber(consistentIndexKey);
  }

  get consistentTerm(): number {
    return this.metaNumber(termKey);
  }

  unsafeRevision(): bigint | undefined {
    // Only Quorate stamps a commit, and its own writes may pass the limit.
    if (this.transaction.meta.stamp !== undefined) return undefined;
    const compactions = [MetaKey.scheduledCompactRevision, MetaKey.finishedCompactRevision];
    const keys = compactions.map((name) => this.get(BucketId.meta, latin1ToBytes(name)));
    const cursor = this.keyBucket?.cursor();
    if (cursor?.last()) {
      keys.push(cursor.key);
      if (cursor.prev()) keys.push(cursor.key);
    }
    return confirmedUnsafeRevision(keys.filter((key) => key !== undefined));
  }

  get(bucket: PlainBucketId, key: Uint8Array): Uint8Array | undefined {
    return this.bucket(bucket)?.get(key);
  }

  range(
    bucket: PlainBucketId,
    start: Uint8Array,
    end: Uint8Array | undefined,
    limit: number,
    visit: PairVisitor,
  ): void {
    const cursor = this.bucket(bucket)?.cursor();
    if (cursor === undefined) return;
    let remaining = limit;
    for (let found = cursor.seek(start); found && remaining > 0; found = cursor.next(), remaining--) {
      const { key, value } = cursor;
      if (end !== undefined && isAtOrAfter(key, end)) return;
      if (value !== undefined && visit(key, value) === false) return;
    }
  }

  getRevision(main: number, sub: number, tombstone = false): Uint8Array | undefined {
    if (this.keyBucket === undefined) return undefined;
    const length = writeRevisionKey(this.scratch, 0, main, sub, tombstone);
    return this.keyBucket.getSpan(this.scratch, 0, length);
  }

  /** See {@link Backend.locateRevision}. */
  locateRevision(main: number, sub: number): StoredValue | undefined {
    if (this.located?.main === main && this.located.sub === sub) return this.located.value;
    const value = this.keyBucket && this.transaction.locate(this.keyBucket, this.putKey(main, sub));
    // The next read may overwrite bytes.
    if (!ArrayBuffer.isView(value)) this.located = { main, sub, value };
    return value;
  }

  checkRevision(main: number, sub: number): void {
    if (this.keyBucket !== undefined) this.transaction.checkLeaf(this.keyBucket, this.putKey(main, sub));
  }

  get isCold(): boolean {
    return this.transaction.isCold;
  }

  /** See {@link Backend.prefetch}. */
  async prefetch(revisions: readonly RevisionPair[], isScan?: boolean): Promise<RevisionPair | undefined> {
    const keys = revisions.map(([main, sub]) => encodeRevisionKey(main, sub, false));
    const next = this.keyBucket && (await this.transaction.prefetch(this.keyBucket, keys, isScan));
    return next && [readUint64BE(next, 0), readUint64BE(next, 9)];
  }

  private putKey(main: number, sub: number): Uint8Array {
    writeRevisionKey(this.scratch, 0, main, sub, false);
    return this.scratchPutKey;
  }

  rangeRevisions(fromMain: number, fromSub: number, toMain: number, visit: RevisionVisitor): void {
    this.visit(this.walkRevisions(fromMain, fromSub), toMain, visit);
  }

  scanRevisions(fromMain: number, fromSub: number, toMain: number, visit: RevisionVisitor): void {
    this.visit(this.walkRevisions(fromMain, fromSub, true), toMain, visit);
  }

  /** See {@link Backend.scanCommitted}. */
  scanSpans(fromMain: number, fromSub: number, visit: RevisionSpanVisitor): number {
    this.scannedBucket ??= this.transaction.scan(bucketNameBytes[BucketId.key] as Uint8Array, true);
    const cursor = this.scannedBucket?.cursor();
    if (cursor === undefined) return 1;
    cursor.seek(encodeRevisionKey(fromMain, fromSub, false));
    let lastMain = fromMain;
    cursor.visitSpans((bytes, view, keyStart, valueStart, valueEnd, isBucket) => {
      const length = valueStart - keyStart;
      if (!hasRevisionShape(bytes, keyStart, length)) throw notRevision();
      const main = safeUint64At(view, keyStart);
      const sub = safeUint64At(view, keyStart + 9);
      if (main < 0 || sub < 0 || sub > subMax) throw notRevision();
      if (main < lastMain) throw invalidRecord('the revisions in bucket key are out of order');
      lastMain = main;
      return isBucket || visit(main, sub, length === tombstoneKeyBytes, bytes, valueStart, valueEnd);
    });
    return cursor.isValid ? cursor.shareBefore : 1;
  }

  private visit(walk: RevisionWalk, toMain: number, visit: RevisionVisitor): void {
    while (walk.isValid && walk.main < toMain) {
      if (visit(walk.main, walk.code >>> 1, (walk.code & 1) === 1, walk.value) === false) return;
      walk.next();
    }
  }

  /**
   * @param isScan see {@link BackendReader.scanRevisions}: the value of the current record is valid until the walk
   * moves on.
   */
  walkRevisions(fromMain: number, fromSub: number, isScan = false): RevisionWalk {
    const length = writeRevisionKey(this.scratch, 0, fromMain, fromSub, false);
    const name = bucketNameBytes[BucketId.key] as Uint8Array;
    const bucket = isScan ? this.transaction.scan(name) : this.keyBucket;
    return new RevisionWalk(bucket?.cursor(), this.scratch.subarray(0, length));
  }

  cursor(bucket: PlainBucketId): Cursor | undefined {
    return this.bucket(bucket)?.cursor();
  }

  close(): void {
    this.transaction.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  private bucket(id: PlainBucketId): Bucket | undefined {
    this.buckets[id] ??= this.transaction.bucket(bucketNameBytes[id] as Uint8Array);
    return this.buckets[id];
  }

  private metaNumber(key: Uint8Array): number {
    const value = this.get(BucketId.meta, key);
    if (value === undefined) return 0;
    const number = value.length === 8 ? readUint64BE(value, 0) : Number.NaN;
    if (Number.isNaN(number))
      throw invalidRecord('a number in bucket meta is not an unsigned 64-bit integer in bounds');
    return number;
  }
}

/** Calls `read` with the content of the last commit. */
export function readCommitted<Result>(database: Database, read: (content: BackendView) => Result): Result {
  using content = new CommittedReader(database.beginRead());
  return read(content);
}

/** Iterates over the records of bucket `key`. */
export class RevisionWalk {
  private readonly cursor: Cursor | undefined;
  isValid = false;
  main = 0;
  /** See {@link revisionCode}. */
  code = 0;

  constructor(cursor: Cursor | undefined, from: Uint8Array) {
    this.cursor = cursor;
    if (cursor !== undefined) this.readRecord(cursor, cursor.seek(from));
  }

  get value(): Uint8Array {
    return this.cursor?.value as Uint8Array;
  }

  next(): void {
    const { cursor } = this;
    if (cursor !== undefined) this.readRecord(cursor, cursor.next());
  }

  private readRecord(cursor: Cursor, found: boolean): void {
    this.isValid = found;
    if (!found) return;
    const { keySource, keyStart, keyLength } = cursor;
    if (!isRevisionKey(keySource, keyStart, keyLength)) throw notRevision();
    this.main = readUint64BE(keySource, keyStart);
    this.code = revisionCode(readUint64BE(keySource, keyStart + 9), keyLength === tombstoneKeyBytes);
  }
}

/** Reads a big-endian number. @returns -1 if the number is not a safe integer */
function safeUint64At(view: DataView, position: number): number {
  const high = view.getUint32(position);
  const low = view.getUint32(position + 4);
  if (high === 0) return low;
  return high > 0x1f_ffff ? -1 : high * 0x1_0000_0000 + low;
}

function notRevision(): Error {
  return invalidRecord('a key of bucket key is not a revision');
}

/** Returns the error for a record that no member can have written. */
export function invalidRecord(what: string, cause?: unknown): Error {
  const damage = { kind: 'unusable', place: 'database' } as const;
  return new CodedError<BackendErrorCode>('backend/corrupt', what, { cause, damage });
}

function isAtOrAfter(key: Uint8Array, bound: Uint8Array): boolean {
  const length = Math.min(key.length, bound.length);
  for (let i = 0; i < length; i++) {
    const difference = (key[i] as number) - (bound[i] as number);
    if (difference !== 0) return difference > 0;
  }
  return key.length >= bound.length;
}
