import { assert, finishSteps, latin1FromBytes, type Steps } from '@quorate/base';
import { batchKeys } from './key-batch.ts';
import { KeyHash } from './key-hash.ts';
import { idBits, idMask, KeyRecords, RecordFloat, RecordInt, recordFloats, recordInts } from './key-records.ts';
import { KeyTree } from './key-tree.ts';
import { type DroppedRevisions, RevisionHistory } from './revision-history.ts';
import { sortIds } from './sort-ids.ts';
import { TreeBuilder } from './tree-builder.ts';

/** Marks the end of an interval without an upper bound. */
export const openEnd: unique symbol = Symbol('open end');
/** Describes the exclusive upper bound of a key interval. */
export type KeyEnd = Uint8Array | typeof openEnd;

/** The number of records in a batch of {@link KeyIndex.restoreRecord}. */
export const restoreBatchMax = 1024;

/** The memory for a key in the records, the hash table and the tree, without its own bytes. */
const bytesPerKey = 72;

/** Receives ids in key order. It returns false to end the scan, and it must not change the index. */
export type IdVisitor = (id: number) => boolean | undefined;

/**
 * Stores all keys and their revisions in memory. A key has a small integer id as long as any of its revisions is kept.
 *
 * A key of 20 bytes needs about 80 bytes, and each older revision needs 12 to 20 bytes. They are in typed arrays, so
 * the garbage collector does not visit them.
 *
 * A revision is a pair (main, sub), as in etcd. The revisions of one key must be added in strictly ascending order.
 */
export class KeyIndex {
  private readonly records = new KeyRecords();
  private readonly hash: KeyHash;
  private readonly tree: KeyTree;
  private readonly history = new RevisionHistory();
  /** The records that {@link finishBatch} has to finish. */
  private readonly batch = new Int32Array(restoreBatchMax);
  private readonly batchHashes = new Int32Array(restoreBatchMax);
  private readonly batchFound = new Int32Array(restoreBatchMax);
  private batchCount = 0;
  /** The total length of the keys that are deleted and not yet compacted. */
  private deletedKeyBytes = 0;
  /** {@link findAt} sets these fields to the newest revision of the key at the requested revision. */
  foundMain = 0;
  foundSub = 0;

  /** @param seed a random 32-bit number, so that clients cannot choose keys whose hashes collide */
  constructor(seed: number) {
    this.hash = new KeyHash(this.records, seed);
    this.tree = new KeyTree(this.records);
  }

  /** Returns the number of keys that exist at the current revision. */
  get liveCount(): number {
    return this.tree.live;
  }

  /** Returns the number of keys that have any revision left. */
  get keyCount(): number {
    return this.hash.count;
  }

  /** Estimates the memory that is in use. */
  get bytes(): number {
    return this.keyCount * bytesPerKey + this.records.keyBytes + this.history.usedBytes;
  }

  /** Returns the part of {@link bytes} that older revisions and deleted keys take. */
  get historyBytes(): number {
    return (this.keyCount - this.liveCount) * bytesPerKey + this.deletedKeyBytes + this.history.usedBytes;
  }

  /** Returns a number that is greater than all ids. See {@link compactIds}. */
  get idEnd(): number {
    return this.records.idEnd;
  }

  /** Returns the id of the key `key[start, end)`, or 0 when the key has no revision left. */
  find(key: Uint8Array, start = 0, end: number = key.length): number {
    return this.hash.find(this.hash.hash(key, start, end), key, start, end);
  }

  /** Returns whether the key exists at the current revision. */
  isLive(id: number): boolean {
    return this.records.float(id, RecordFloat.version) !== 0;
  }

  /** Returns the main revision of the newest change. Together with {@link sub} it identifies the record. */
  main(id: number): number {
    return this.records.float(id, RecordFloat.main);
  }

  sub(id: number): number {
    return this.records.int(id, RecordInt.sub);
  }

  /** Returns the create revision at the current revision, or 0 when the key is deleted. */
  create(id: number): number {
    return this.records.float(id, RecordFloat.create);
  }

  /** Returns the version at the current revision, or 0 when the key is deleted. */
  version(id: number): number {
    return this.records.float(id, RecordFloat.version);
  }

  /**
   * Returns the version of the key at its put (main, sub), or 0 if only the record has it, because the key was deleted
   * later. With a version, {@link create} is also the create revision of that put.
   */
  versionAt(id: number, main: number, sub: number): number {
    const version = this.version(id);
    if (main === this.main(id) && sub === this.sub(id)) return version;
    const { history } = this;
    if (version === 0 || !history.findAt(this.records.int(id, RecordInt.history), main) || history.foundSub !== sub)
      return 0;
    // Each later change is a put, unless the key was created again. Then the result is not positive.
    return main < this.create(id) ? 0 : Math.max(0, version - 1 - history.laterCount);
  }

  /** Returns the array that has the key at {@link keyStart}. It is valid until the key is compacted. */
  keyChunk(id: number): Uint8Array {
    return this.records.slab.chunkOf(this.records.int(id, RecordInt.keyRef));
  }

  keyStart(id: number): number {
    return this.records.slab.positionOf(this.records.int(id, RecordInt.keyRef));
  }

  keyLength(id: number): number {
    return this.records.int(id, RecordInt.keyLength);
  }

  /** Returns the key as a latin1 string. */
  keyText(id: number): string {
    const start = this.keyStart(id);
    return latin1FromBytes(this.keyChunk(id), start, start + this.keyLength(id));
  }

  /** Returns a copy of the key. */
  keyBytes(id: number): Uint8Array {
    const length = this.keyLength(id);
    const copy = new Uint8Array(length);
    this.records.slab.copyTo(this.records.int(id, RecordInt.keyRef), length, copy, 0);
    return copy;
  }

  /**
   * Adds a put of a key that {@link find} did not find.
   * @returns the id of the key
   */
  putNew(key: Uint8Array, start: number, end: number, main: number, sub: number): number {
    return this.add(key, start, end, main, sub, main, 1);
  }

  /**
   * Adds a put of a key that has an id. The create revision and the version follow from the current state of the key.
   */
  put(id: number, main: number, sub: number): void {
    const wasLive = this.pushNewest(id);
    const floats = this.records.floats[id >>> idBits] as Float64Array;
    const at = (id & idMask) * recordFloats;
    floats[at + RecordFloat.main] = main;
    (this.records.ints[id >>> idBits] as Int32Array)[(id & idMask) * recordInts + RecordInt.sub] = sub;
    floats[at + RecordFloat.version] = (floats[at + RecordFloat.version] as number) + 1;
    if (wasLive) return;
    floats[at + RecordFloat.create] = main;
    this.adjustLive(id, 1);
  }

  /** Deletes a live key. */
  delete(id: number, main: number, sub: number): void {
    const wasLive = this.pushNewest(id);
    assert(wasLive, 'delete of a key that does not exist');
    this.setDeleted(id, main, sub);
    this.adjustLive(id, -1);
  }

  /**
   * Adds a put that is read from the backend, and returns the id of its key. Many records are added faster by
   * {@link restoreRecord}. Call {@link restoreOrder} after the last one, because restored keys are not in key order
   * yet.
   */
  restorePut(
    key: Uint8Array,
    start: number,
    end: number,
    main: number,
    sub: number,
    create: number,
    version: number,
  ): number {
    let found = 0;
    this.restoreRecord(key, start, end, main, sub, create, version);
    const hasSpace = this.finishBatch((id) => {
      found = id;
    });
    if (!hasSpace) finishSteps(this.growTable());
    return found;
  }

  /**
   * Adds a put that is read from the backend, or a tombstone, which has `create` and `version` 0. The index finds it
   * only after {@link finishBatch}, which must follow after at most {@link restoreBatchMax} calls.
   */
  restoreRecord(
    key: Uint8Array,
    start: number,
    end: number,
    main: number,
    sub: number,
    create: number,
    version: number,
  ): void {
    const hash = this.hash.hash(key, start, end);
    const id = this.records.allocate(key, start, end, hash);
    this.batchHashes[this.batchCount] = hash;
    this.set(id, main, sub, create, version);
    this.batch[this.batchCount++] = id;
  }

  /**
   * Finishes the records added by {@link restoreRecord}, and passes the id of the key of each to `visit`, in order.
   * When it returns false, {@link growTable} must run before the next record.
   */
  finishBatch(visit: (id: number, place: number) => void): boolean {
    const { records, hash, batch, batchFound, batchCount } = this;
    this.batchCount = 0;
    for (let from = 0; from < batchCount; from += batchKeys) {
      const to = Math.min(batchCount, from + batchKeys);
      hash.insertBatch(batch, this.batchHashes, from, to, batchFound);
      for (let place = from; place < to; place++) {
        const id = batch[place] as number;
        const found = batchFound[place] as number;
        if (found !== id) {
          this.pushNewest(found);
          this.set(found, this.main(id), this.sub(id), this.create(id), this.version(id));
          records.release(id);
        }
        visit(found, place);
      }
    }
    return !hash.isFull;
  }

  /** @param share an estimate of the share of all records that are restored, from 0 to 1 */
  growTable(share = 1): Steps<void> {
    return this.hash.grow(this.hash.count / share);
  }

  /**
   * Puts all restored keys in order. Each step takes at most a few milliseconds.
   * @param onProgress receives the share of the work that is done
   */
  *restoreOrder(onProgress: (share: number) => void = () => {}): Steps<void> {
    onProgress(0);
    yield* this.hash.finishBatches();
    const { records, tree } = this;
    const ids = new Int32Array(this.hash.count);
    let count = 0;
    for (let id = 1; id < records.idEnd; id++) {
      if (id % 65_536 === 0) yield;
      if (!records.isUsed(id)) continue;
      ids[count++] = id;
      if (!records.isLive(id)) this.deletedKeyBytes += records.keyLength(id);
    }
    const scratch = new Uint32Array(records.idEnd);
    yield* sortIds(records, ids, scratch, (sorted) => onProgress(sorted / count / 2));
    tree.load(yield* new TreeBuilder(records, ids, scratch, (share) => onProgress((1 + share) / 2)).build());
  }

  /**
   * Finds the key at revision `atMain`, which must not be below the compacted revision. If the key exists there,
   * {@link foundMain} and {@link foundSub} identify its record.
   */
  findAt(id: number, atMain: number): boolean {
    const main = this.main(id);
    if (main <= atMain) {
      this.foundMain = main;
      this.foundSub = this.sub(id);
      return this.isLive(id);
    }
    const { history } = this;
    if (!history.findAt(this.records.int(id, RecordInt.history), atMain)) return false;
    this.foundMain = history.foundMain;
    this.foundSub = history.foundSub;
    return !history.foundTombstone;
  }

  /** Counts the live keys in [start, end) at the current revision in O(log n). */
  countLive(start: Uint8Array, end: KeyEnd): number {
    const below = start.length === 0 ? 0 : this.tree.liveBelow(start, 0, start.length);
    const upTo = end === openEnd ? this.tree.live : this.tree.liveBelow(end, 0, end.length);
    return upTo > below ? upTo - below : 0;
  }

  /** Visits every id with start <= key < end, including keys that are deleted now. */
  scan(start: Uint8Array, end: KeyEnd, visit: IdVisitor): void {
    const { tree, records } = this;
    if (!tree.seek(start, 0, start.length)) return;
    let leaf: typeof tree.leaf | undefined = tree.leaf;
    let position = tree.position;
    while (leaf !== undefined) {
      let { count } = leaf;
      let isLast = false;
      if (end !== openEnd && records.compare(leaf.ids[count - 1] as number, end, 0, end.length, 0) >= 0) {
        isLast = true;
        while (count > position && records.compare(leaf.ids[count - 1] as number, end, 0, end.length, 0) >= 0) count--;
      }
      for (; position < count; position++) if (visit(leaf.ids[position] as number) === false) return;
      if (isLast) return;
      position = 0;
      leaf = leaf.next;
    }
  }

  /**
   * Visits the first `limit` ids of those that {@link scan} visits. The index may change before the next call.
   * @returns the key at which the next call must start, or undefined at the end
   */
  scanBatch(start: Uint8Array, end: KeyEnd, limit: number, visit: (id: number) => void): Uint8Array | undefined {
    let visited = 0;
    let next: Uint8Array | undefined;
    this.scan(start, end, (id) => {
      if (visited === limit) {
        next = this.keyBytes(id);
        return false;
      }
      visited += 1;
      visit(id);
      return true;
    });
    return next;
  }

  /** Visits the same ids as {@link scan}, from the last to the first. */
  scanBackward(start: Uint8Array, end: KeyEnd, visit: IdVisitor): void {
    const { tree, records } = this;
    if (!(end === openEnd ? tree.seekLast() : tree.seekBelow(end, 0, end.length))) return;
    let leaf: typeof tree.leaf | undefined = tree.leaf;
    let position = tree.position;
    while (leaf !== undefined) {
      const isLast = records.compare(leaf.ids[0] as number, start, 0, start.length, 0) < 0;
      for (; position >= 0; position--) {
        const id = leaf.ids[position] as number;
        if (isLast && records.compare(id, start, 0, start.length, 0) < 0) return;
        if (visit(id) === false) return;
      }
      leaf = leaf.previous;
      position = leaf === undefined ? -1 : leaf.count - 1;
    }
  }

  /**
   * Compacts at most `limit` ids, starting with `from`, at revision `atMain`. Each key keeps its newest revision at or
   * below `atMain`, unless that is a tombstone below `atMain`. `dropped` receives the removed revisions.
   *
   * This method only detaches the long history of a key. {@link releaseDropped} frees it.
   * @returns the id at which the next call must start, or 0 at the end. Keys that are added meanwhile need no
   * compaction.
   */
  compactIds(
    from: number,
    limit: number,
    atMain: number,
    dropped: DroppedRevisions,
    onRemoved: (id: number) => void,
  ): number {
    const { records } = this;
    const end = Math.min(from + limit, records.idEnd);
    for (let id = from; id < end; id++) {
      const history = records.int(id, RecordInt.history);
      if (history === 0 && records.float(id, RecordFloat.version) !== 0) continue;
      if (records.isUsed(id)) this.compactId(id, history, atMain, dropped, onRemoved);
    }
    return end === records.idEnd ? 0 : end;
  }

  /**
   * Frees at most `blocks` blocks that {@link compactIds} has detached, each with up to 512 revisions, and reports
   * their revisions.
   * @returns true when all blocks are freed
   */
  releaseDropped(blocks: number, dropped: DroppedRevisions): boolean {
    return this.history.releaseDetached(blocks, dropped);
  }

  /** Visits every kept revision of a key, newest first. */
  forEachRevision(id: number, visit: (main: number, sub: number, isTombstone: boolean) => boolean): void {
    if (!visit(this.main(id), this.sub(id), !this.isLive(id))) return;
    this.history.forEach(this.records.int(id, RecordInt.history), visit);
  }

  /** Returns whether the key has an older revision or is deleted. */
  hasHistory(id: number): boolean {
    return this.records.int(id, RecordInt.history) !== 0 || !this.isLive(id);
  }

  /** Visits the revisions up to `atMain`, newest first, without the revision that has the current value of the key. */
  forEachInHistory(
    id: number,
    atMain: number,
    visit: (main: number, sub: number, isTombstone: boolean) => boolean,
  ): void {
    if (!this.isLive(id) && this.main(id) <= atMain && !visit(this.main(id), this.sub(id), true)) return;
    this.history.forEach(this.records.int(id, RecordInt.history), visit, atMain);
  }

  verify(): void {
    this.tree.verify();
    let used = 0;
    let deletedKeyBytes = 0;
    for (let id = 1; id < this.records.idEnd; id++) {
      if (!this.records.isUsed(id)) continue;
      used += 1;
      if (!this.isLive(id)) deletedKeyBytes += this.keyLength(id);
      assert(this.find(this.keyBytes(id)) === id, 'key not found by hash');
    }
    assert(used === this.hash.count, 'key count');
    assert(deletedKeyBytes === this.deletedKeyBytes, 'length of the deleted keys');
  }

  private compactId(
    id: number,
    history: number,
    atMain: number,
    dropped: DroppedRevisions,
    onRemoved: (id: number) => void,
  ): void {
    const main = this.main(id);
    const isLive = this.isLive(id);
    if (main < atMain && !isLive) {
      this.history.detach(history);
      dropped.drop(main, this.sub(id), true);
      onRemoved(id);
      this.removeKey(id);
      return;
    }
    if (history === 0) return;
    const head = this.history.compact(history, atMain, main > atMain, dropped);
    (this.records.ints[id >>> idBits] as Int32Array)[(id & idMask) * recordInts + RecordInt.history] = head;
  }

  private removeKey(id: number): void {
    const start = this.keyStart(id);
    this.tree.remove(this.keyChunk(id), start, start + this.keyLength(id));
    this.deletedKeyBytes -= this.keyLength(id);
    this.hash.remove(id);
    this.records.release(id);
  }

  private add(
    key: Uint8Array,
    start: number,
    end: number,
    main: number,
    sub: number,
    create: number,
    version: number,
    hash: number = this.hash.hash(key, start, end),
  ): number {
    const id = this.records.allocate(key, start, end, hash);
    this.set(id, main, sub, create, version);
    this.hash.insert(id, hash);
    this.tree.insert(id, key, start, end);
    return id;
  }

  private set(id: number, main: number, sub: number, create: number, version: number): void {
    const floats = this.records.floats[id >>> idBits] as Float64Array;
    const at = (id & idMask) * recordFloats;
    floats[at + RecordFloat.main] = main;
    floats[at + RecordFloat.create] = create;
    floats[at + RecordFloat.version] = version;
    (this.records.ints[id >>> idBits] as Int32Array)[(id & idMask) * recordInts + RecordInt.sub] = sub;
  }

  private setDeleted(id: number, main: number, sub: number): void {
    this.set(id, main, sub, 0, 0);
  }

  /** Moves the newest revision into the history and returns whether it was a put. */
  private pushNewest(id: number): boolean {
    const floats = this.records.floats[id >>> idBits] as Float64Array;
    const ints = this.records.ints[id >>> idBits] as Int32Array;
    const atFloat = (id & idMask) * recordFloats;
    const at = (id & idMask) * recordInts;
    const isLive = floats[atFloat + RecordFloat.version] !== 0;
    ints[at + RecordInt.history] = this.history.push(
      ints[at + RecordInt.history] as number,
      floats[atFloat + RecordFloat.main] as number,
      ints[at + RecordInt.sub] as number,
      !isLive,
    );
    return isLive;
  }

  private adjustLive(id: number, delta: 1 | -1): void {
    const start = this.keyStart(id);
    this.tree.adjustLive(this.keyChunk(id), start, start + this.keyLength(id), delta);
    this.deletedKeyBytes -= delta * this.keyLength(id);
  }
}
