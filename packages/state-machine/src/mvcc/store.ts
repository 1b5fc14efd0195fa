import { allocate, type Descent, type ErrorSymbol, type etcdserverpb, isReadInGap } from '@quorate/api';
import {
  assert,
  type Clock,
  equalBytes,
  finishSteps,
  type Logger,
  latin1FromBytes,
  latin1ToBytes,
  type Metrics,
  noMetrics,
  type Random,
  SliceScheduler,
  type Steps,
  writeLatin1,
} from '@quorate/base';
import { type Backend, BucketId, encodeRevisionKey, isDamagedPage, MetaKey } from '@quorate/storage';
import { CompactionHashes } from './compaction-hashes.ts';
import { Compactor } from './compactor.ts';
import {
  type ChangeObserver,
  type ChangeVisitor,
  EventType,
  type History,
  type LeaseAttachments,
  type StoreEvent,
} from './contract.ts';
import { findFirstChange } from './first-change.ts';
import { firstKey, intervalEnd } from './interval.ts';
import { KeyIndex } from './key-index/index.ts';
import { isWorthSharing, KeyValueEncoder, KeyValueFields } from './key-value.ts';
import { PageCounts } from './page-counts.ts';
import { type Pins, readerIdleMsMax } from './pins.ts';
import { PutCall } from './put-call.ts';
import { putEvent } from './put-event.ts';
import { bytesPerKey, isPlainGet, type KeyReceiver, RangeReader, type RangeResult } from './range-reader.ts';
import { RecentUpdates } from './recent-updates.ts';
import { RecordCache } from './record-cache.ts';
import { StoreMetrics } from './store-metrics.ts';
import type { KeyMetadata, StoreState } from './store-state.ts';
import { peekRecord } from './stored-record.ts';
import { SupersededRecords } from './superseded-records.ts';

/** {@link MvccStore.keyValueAt} allocates memory only for a longer key. */
const scratchKeyBytesMax = 1024;

export interface StoreDeps {
  readonly backend: Backend;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Without it a put cannot have a lease. */
  readonly leases?: LeaseAttachments;
  readonly metrics?: Metrics;
  /** Divides the event loop among all long work of the member. By default the store has a scheduler of its own. */
  readonly slices?: SliceScheduler;
}

export interface StoreOptions {
  /** A compaction deletes this many records in one batch. The default is 1000, as in etcd. */
  readonly compactionBatch?: number;
  /** One commit of a compaction deletes records of at most about this size. The default is 128 MiB. */
  readonly compactionCommitBytes?: number;
  /** A compaction pauses for this time between two batches. The default is 10 ms, as in etcd. */
  readonly compactionPauseMs?: number;
  /** A compaction waits at most this long for a reader that makes no progress. The reader fails after it. */
  readonly pinMsMax?: number;
  /**
   * The store caches this many records of at most 2 KiB for single-key reads. It must be a power of two. The default
   * is 16384.
   */
  readonly recordCacheSlots?: number;
  /** A sort by value keeps values of this total size in memory, and reads the others for each comparison. */
  readonly sortedBytesMax?: number;
}

/** Describes the result of a range delete. */
export interface DeleteResult {
  readonly deleted: number;
  readonly prevKvs: Uint8Array[];
}

/**
 * A long transaction can pause after it has visited or changed this many keys, which takes a few tenths of a
 * millisecond.
 */
const keysPerStep = 128;
/** If a transaction replaces more bytes, watchers read its events from the history, with the previous values. */
const eventBytesMax = 4 * 1024 * 1024;

/**
 * Implements the multi-version key-value store. Bucket `key` holds the records, and an index in memory finds them.
 * Every change is visible at once. It becomes durable with the next commit of the backend.
 *
 * A write transaction is everything between {@link begin} and {@link end}. It raises the revision by one if it changes
 * anything. The caller checks everything that can fail before `begin`, because nothing may fail inside the transaction.
 *
 * A long transaction pauses between {@link suspend} and {@link resume} (docs/decisions/0015), while the event loop
 * handles other work. Readers then see the revision before the transaction.
 */
export class MvccStore implements History, StoreState {
  readonly backend: Backend;
  readonly clock: Clock;
  readonly slices: SliceScheduler;
  readonly logger: Logger;
  readonly index: KeyIndex;
  readonly metrics: StoreMetrics;
  private readonly leases: LeaseAttachments | undefined;
  readonly compactor: Compactor;
  /** Holds the hashes of finished compactions, for the comparison between members. */
  readonly compactionHashes = new CompactionHashes();
  readonly digestsMax: number;
  readonly pageCounts = new PageCounts();
  readonly superseded = new SupersededRecords();
  private readonly recordCache: RecordCache;
  private readonly recentUpdates: RecentUpdates;
  readonly sortedBytesMax: number;
  /** Holds the leases of live keys, by key id. Keys without a lease are not in the map. */
  private readonly leaseOfKey = new Map<number, bigint>();
  readonly encoder = new KeyValueEncoder();
  /** All methods share this decoder. Its fields are valid until it reads the next record. */
  readonly fields = new KeyValueFields();
  private readonly metadata = { create: 0, version: 0 };
  private readonly keyScratch = new Uint8Array(scratchKeyBytesMax);
  private readonly putCall = new PutCall();
  private observer: ChangeObserver | undefined;
  private inTransaction = false;
  /** Counts the changes in the open transaction. */
  private changeCount = 0;
  private supersededAtBegin = 0;
  /**
   * Holds the events of the open transaction. It is undefined when there are no watchers or when the transaction has
   * been suspended.
   */
  private events: StoreEvent[] | undefined;
  /** It is true when the open transaction has been suspended at least once. */
  private isLong = false;
  /** It is true while the open transaction waits for its next slice. Readers must not see its changes then. */
  isSuspended = false;
  /** The response of the last transaction lacks a record that lies in a damaged page. Its changes are complete. */
  isResponseDamaged = false;
  currentRevision = 1;
  compactRevision = -1;
  /** The restores that have led to this data. */
  descent: Descent = [];
  /**
   * Counts the compaction requests that no autopilot has proposed, including those for a compacted revision. The
   * applier updates it.
   */
  clientCompactions = 0;

  constructor(deps: StoreDeps, options: StoreOptions = {}) {
    this.backend = deps.backend;
    this.clock = deps.clock;
    this.slices = deps.slices ?? new SliceScheduler(deps.clock);
    this.logger = deps.logger;
    this.leases = deps.leases;
    this.metrics = new StoreMetrics(deps.metrics ?? noMetrics);
    this.index = new KeyIndex(deps.random.nextUint32());
    const { recordCacheSlots = 16_384 } = options;
    this.recordCache = new RecordCache(recordCacheSlots);
    this.recentUpdates = new RecentUpdates(recordCacheSlots);
    // Long records leave the memory of the record cache unused.
    this.digestsMax = 50 * recordCacheSlots;
    this.sortedBytesMax = options.sortedBytesMax ?? Number.POSITIVE_INFINITY;
    this.compactor = new Compactor(this, {
      batch: options.compactionBatch ?? 1000,
      pauseMs: options.compactionPauseMs ?? 10,
      commitBytes: options.compactionCommitBytes ?? 128 * 1024 * 1024,
      pinMsMax: options.pinMsMax ?? readerIdleMsMax,
    });
  }

  /** Sets the observer that receives all further changes. */
  setObserver(observer: ChangeObserver | undefined): void {
    this.observer = observer;
  }

  /** Returns the revisions that running readers need. Compaction waits for them. */
  get pins(): Pins {
    return this.compactor.pins;
  }

  get records(): StoreState {
    return this;
  }

  /** Stops the compaction in the background. The backend stays open. */
  close(): void {
    this.compactor.stop();
  }

  /**
   * Returns the revision that reads see. It is the revision of the open transaction if that has changed something and
   * is not suspended.
   */
  get readRevision(): number {
    return this.changeCount > 0 && !this.isSuspended ? this.currentRevision + 1 : this.currentRevision;
  }

  /** Returns the number of keys that exist now. */
  get keyCount(): number {
    // The record that raises the revision in a restore has the empty key, which no client can read.
    return this.index.liveCount - Number(this.liveId(firstKey, 0, 0) !== 0);
  }

  /** Estimates the memory of the index. A key with a lease is also a string in two tables. */
  get indexBytes(): number {
    const { bytes, keyCount } = this.index;
    return bytes + Math.round(this.leaseOfKey.size * (64 + bytes / Math.max(keyCount, 1)));
  }

  begin(): void {
    assert(!this.inTransaction, 'a write transaction is open already');
    this.inTransaction = true;
    this.changeCount = 0;
    this.isResponseDamaged = false;
    this.supersededAtBegin = this.superseded.totalBytes;
    if (this.observer !== undefined && this.observer.hasWatchers !== false) this.events = [];
  }

  /**
   * @returns the steps that must finish before the next transaction begins. After a long transaction, they move the
   * watchers to catch-up.
   */
  end(): Steps<void> | undefined {
    assert(this.inTransaction, 'no write transaction is open');
    this.inTransaction = false;
    const { events } = this;
    const isLong =
      this.isLong || (this.changeCount > 1 && this.superseded.totalBytes - this.supersededAtBegin > eventBytesMax);
    this.events = undefined;
    this.isLong = false;
    if (this.changeCount === 0) return undefined;
    this.changeCount = 0;
    this.currentRevision += 1;
    if (isLong) return this.observer?.changedWithoutEvents(this.currentRevision);
    if (events !== undefined) this.observer?.changed(this.currentRevision, events);
    return undefined;
  }

  /** Pauses the work on an entry, so that the event loop can handle other work. */
  suspend(): void {
    this.isSuspended = true;
    if (!this.inTransaction) return;
    this.isLong = true;
    // Watchers read the changes of a long transaction from the history, including watchers that are created meanwhile.
    this.events = undefined;
  }

  resume(): void {
    this.isSuspended = false;
  }

  /** Returns the error if the put must be rejected in the current state. */
  checkPut(call: PutCall): ErrorSymbol | undefined {
    if (call.lease !== 0n && this.leases?.has(call.lease) !== true) return 'ErrGRPCLeaseNotFound';
    if ((call.ignoreValue || call.ignoreLease) && this.liveId(call.key, call.keyStart, call.keyEnd) === 0) {
      return 'ErrGRPCKeyNotFound';
    }
    return undefined;
  }

  /**
   * Executes a put in the open transaction. The caller has checked it.
   * @returns the previous key-value, if the put requests it
   */
  put(call: PutCall): Uint8Array | undefined {
    const { index, encoder } = this;
    const { key, keyStart, keyEnd } = call;
    const main = this.currentRevision + 1;
    const sub = this.changeCount++;
    let id = index.find(key, keyStart, keyEnd);
    const exists = id !== 0 && index.isLive(id);
    let { value, valueStart, valueEnd, lease } = call;
    let prevKv: Uint8Array | undefined;
    if (exists && call.ignoreValue) {
      prevKv = this.record(index.main(id), index.sub(id));
      this.fields.read(prevKv);
      value = prevKv;
      valueStart = this.fields.valueStart;
      valueEnd = this.fields.valueEnd;
    } else if (exists && call.prevKv) prevKv = this.recordForResponse(id);
    const oldLease = exists && this.leaseOfKey.size > 0 ? (this.leaseOfKey.get(id) ?? 0n) : 0n;
    if (call.ignoreLease) lease = oldLease;
    let create = main;
    let version = 1;
    if (id === 0) id = index.putNew(key, keyStart, keyEnd, main, sub);
    else {
      index.put(id, main, sub);
      if (exists) {
        create = index.create(id);
        version = index.version(id);
      }
    }
    const isShared =
      call.isImmutable && !call.ignoreValue && lease === 0n && isWorthSharing(value, valueEnd - valueStart);
    const record = isShared
      ? encoder.putShared(key.subarray(keyStart, keyEnd), create, main, version, value.subarray(valueStart, valueEnd))
      : encoder.put(key, keyStart, keyEnd, create, main, version, value, valueStart, valueEnd, lease);
    this.backend.putRevision(main, sub, false, record);
    if (exists) this.recentUpdates.add(main, sub, record);
    this.superseded.count(id, main, false, record.length);
    this.metrics.countPut(keyEnd - keyStart + valueEnd - valueStart);
    if (lease !== oldLease) this.replaceLease(id, oldLease, lease);
    this.events?.push(putEvent(latin1FromBytes(key, keyStart, keyEnd), record, !exists));
    return call.prevKv ? prevKv : undefined;
  }

  /**
   * Deletes the keys that exist in the interval, in the open transaction. `rangeEnd` has the same meaning as in the
   * API.
   */
  deleteRange(key: Uint8Array, rangeEnd: Uint8Array, wantPrevKvs: boolean): DeleteResult {
    const prevKvs: Uint8Array[] = [];
    const add = () => prevKvs.push(this.record(this.index.foundMain, this.index.foundSub));
    const deleted = finishSteps(this.deleteRangeInSteps(key, rangeEnd, wantPrevKvs ? { add } : undefined));
    return { deleted, prevKvs };
  }

  /**
   * Does the same as {@link deleteRange}, in steps for a transaction that can take long.
   * @returns the number of deleted keys
   */
  *deleteRangeInSteps(key: Uint8Array, rangeEnd: Uint8Array, previous: KeyReceiver | undefined): Steps<number> {
    const { index } = this;
    this.metrics.deletes.add(1);
    const end = intervalEnd(rangeEnd);
    let deleted = 0;
    let bytes = 0;
    const remove = (id: number) => {
      bytes += index.keyLength(id);
      if (previous !== undefined) bytes += this.addPrevious(id, previous);
      this.deleteId(id);
      deleted += 1;
    };
    if (end === undefined) {
      const id = this.liveId(key, 0, key.length);
      if (id !== 0) remove(id);
      return deleted;
    }
    for (let from: Uint8Array | undefined = key; from !== undefined;) {
      const ids: number[] = [];
      from = index.scanBatch(from, end, keysPerStep, (id) => {
        if (index.isLive(id)) ids.push(id);
      });
      for (const id of ids) {
        remove(id);
        if (bytes < keysPerStep * bytesPerKey) continue;
        bytes = 0;
        yield;
      }
      if (from !== undefined) yield;
    }
    return deleted;
  }

  /** Deletes those of the latin1 keys that exist, in the given order, in a transaction of its own. */
  deleteKeys(keys: readonly string[]): void {
    this.begin();
    finishSteps(this.deleteLeaseKeys(0n, keys));
    const remainingSteps = this.end();
    if (remainingSteps !== undefined) finishSteps(remainingSteps);
  }

  /**
   * Deletes those of the latin1 keys that exist, in the given order, in the open transaction, because their lease is
   * revoked. It does not detach them one by one, because the lessor removes the whole lease.
   */
  *deleteLeaseKeys(lease: bigint, keys: readonly string[]): Steps<void> {
    let scratch = new Uint8Array(256);
    for (let i = 0; i < keys.length; i++) {
      if (i % keysPerStep === keysPerStep - 1) yield;
      const key = keys[i] as string;
      if (key.length > scratch.length) scratch = new Uint8Array(key.length * 2);
      const id = this.liveId(scratch, 0, writeLatin1(key, scratch, 0));
      if (id !== 0) this.deleteId(id, lease);
    }
  }

  /** Executes a put from a decoded request, which the caller has checked, in the open transaction. */
  putRequest(request: etcdserverpb.PutRequest): Uint8Array | undefined {
    return this.put(this.putCall.set(request));
  }

  checkPutRequest(request: etcdserverpb.PutRequest): ErrorSymbol | undefined {
    return this.checkPut(this.putCall.set(request));
  }

  /**
   * Reads a range in one synchronous call, no matter how long it takes. The bytes belong to the store. Use
   * {@link openRange} to read a long range in slices.
   */
  range(request: etcdserverpb.RangeRequest): RangeResult | ErrorSymbol {
    if (isPlainGet(request)) {
      this.metrics.ranges.add(1);
      const record = this.get(request.key);
      const revision = this.readRevision;
      if (record === undefined) return { kvs: [], count: 0, more: false, revision };
      return { kvs: [record], count: 1, more: false, revision };
    }
    const reader = this.openRange(request);
    if (typeof reader === 'string') return reader;
    reader.step(Number.POSITIVE_INFINITY);
    return reader.result;
  }

  /**
   * Opens a reader for the range at the requested revision or at the current one. The caller must finish or close it.
   */
  openRange(request: etcdserverpb.RangeRequest, receiver?: KeyReceiver): RangeReader | ErrorSymbol {
    const { revision } = request;
    if (revision > this.currentRevision) return 'ErrGRPCFutureRev';
    if (revision > 0 && (revision < this.compactRevision || isReadInGap(this.descent, revision)))
      return 'ErrGRPCCompacted';
    this.metrics.ranges.add(1);
    return new RangeReader(this, request, this.pins, receiver);
  }

  /**
   * Returns the encoded KeyValue of a key now, or undefined when the key does not exist. This is the fast path for
   * single-key reads.
   */
  get(key: Uint8Array, start = 0, end: number = key.length): Uint8Array | undefined {
    if (this.isSuspended) return this.getCommitted(key, start, end);
    const id = this.liveId(key, start, end);
    return id === 0 ? undefined : this.newestRecord(id);
  }

  /** Does the same as {@link get}, but returns `long` instead of reading a record that may exceed `bytesMax`. */
  getShort(key: Uint8Array, bytesMax: number): Uint8Array | 'long' | undefined {
    if (this.isSuspended) return 'long';
    const id = this.liveId(key, 0, key.length);
    if (id === 0) return undefined;
    return this.superseded.liveBytes(id) > bytesMax ? 'long' : this.newestRecord(id);
  }

  private newestRecord(id: number): Uint8Array {
    const main = this.index.main(id);
    const sub = this.index.sub(id);
    let record = this.recordCache.get(id, main, sub);
    if (record === undefined) {
      record = this.record(main, sub);
      this.recordCache.set(id, main, sub, record);
    }
    return record;
  }

  /** Does the same as {@link get}, but ignores the changes of the open transaction. */
  private getCommitted(key: Uint8Array, start: number, end: number): Uint8Array | undefined {
    const { index } = this;
    const id = index.find(key, start, end);
    if (id === 0 || !index.findAt(id, this.currentRevision)) return undefined;
    return this.record(index.foundMain, index.foundSub);
  }

  /**
   * Returns the create revision and the version of a key at its change (main, sub). The result is valid until the next
   * call.
   */
  metadataOf(id: number, main: number, sub: number): KeyMetadata {
    const { index, metadata } = this;
    const version = index.versionAt(id, main, sub);
    const source = version > 0 ? undefined : this.fields.read(this.record(main, sub));
    metadata.create = source?.create ?? index.create(id);
    metadata.version = source?.version ?? version;
    return metadata;
  }

  /** Returns the lease of a live key, or 0 when it has none. */
  leaseOf(id: number): bigint {
    return this.leaseOfKey.get(id) ?? 0n;
  }

  /** Returns the lease of the key at the revision that the index found last, or 0 when it has none. */
  leaseOfFound(id: number): bigint {
    const { foundMain, foundSub } = this.index;
    if (this.isNewest(id, foundMain, foundSub)) return this.leaseOf(id);
    return this.fields.read(this.record(foundMain, foundSub)).lease;
  }

  private isNewest(id: number, main: number, sub: number): boolean {
    return this.index.main(id) === main && this.index.sub(id) === sub;
  }

  /** Returns the id of a key that exists now, or 0 when it does not. */
  liveId(key: Uint8Array, start: number, end: number): number {
    const id = this.index.find(key, start, end);
    return id !== 0 && this.index.isLive(id) ? id : 0;
  }

  /** Returns the stored record of a put that is not compacted. */
  record(main: number, sub: number): Uint8Array {
    const record = this.backend.getRevision(main, sub);
    if (record === undefined) assert(false, `record of revision ${main}_${sub} is missing`);
    return record;
  }

  /** Returns the newest record of a live key. Only the response needs it, so damage must not stop the write. */
  private recordForResponse(id: number): Uint8Array | undefined {
    try {
      return this.record(this.index.main(id), this.index.sub(id));
    } catch (error) {
      return this.skipDamagedResponse(error);
    }
  }

  /** Does the same for a response that may read the record later. @returns the bytes that it has read */
  addPrevious(id: number, previous: KeyReceiver): number {
    try {
      this.index.findAt(id, Number.MAX_SAFE_INTEGER);
      return previous.add(id);
    } catch (error) {
      return this.skipDamagedResponse(error) ?? 0;
    }
  }

  /** Handles the error of a read that only the response of the open transaction needs. It throws other errors again. */
  skipDamagedResponse(error: unknown): undefined {
    if (!isDamagedPage(error)) throw error;
    this.isResponseDamaged = true;
    return undefined;
  }

  /**
   * Compacts the history below `revision`. New readers lose it at once, and the disk space is freed in the background.
   *
   * `physical` resolves when everything compacted so far is deleted and committed. It is also set when the revision is
   * already compacted.
   */
  compact(revision: number): { readonly error?: ErrorSymbol; readonly physical: Promise<void> } {
    if (revision <= this.compactRevision) return { error: 'ErrGRPCCompacted', physical: this.compactor.whenIdle() };
    if (revision > this.currentRevision) return { error: 'ErrGRPCFutureRev', physical: Promise.resolve() };
    const previousRevision = this.compactRevision;
    // etcd has often finished a compaction that still runs here. Without the hash, HashKV would differ from etcd's.
    const hashFrom = this.isCompactionFinished() || this.compactor.runsNewest ? previousRevision : undefined;
    this.compactRevision = revision;
    this.superseded.compact(revision);
    const key = latin1ToBytes(MetaKey.scheduledCompactRevision);
    this.backend.put(BucketId.meta, key, encodeRevisionKey(revision, 0, false));
    this.observer?.compacted(previousRevision);
    return { physical: this.compactor.schedule(revision, hashFrom) };
  }

  /**
   * Returns whether the last compaction has deleted everything. Like etcd, it compares the stored revisions of started
   * and finished compactions.
   */
  private isCompactionFinished(): boolean {
    const scheduled = this.backend.get(BucketId.meta, latin1ToBytes(MetaKey.scheduledCompactRevision));
    const finished = this.backend.get(BucketId.meta, latin1ToBytes(MetaKey.finishedCompactRevision));
    if (scheduled === undefined || finished === undefined) return scheduled === finished;
    return equalBytes(scheduled, finished);
  }

  /** Hurries the compaction, and waits for {@link Compactor.whenIdle}. */
  whenCompacted(): Promise<void> {
    this.compactor.hurry();
    return this.compactor.whenIdle();
  }

  /** Receives the id of each key that compaction removes from the index. */
  readonly onKeyRemoved = (id: number): void => {
    this.leaseOfKey.delete(id);
  };

  readChanges(from: number, to: number, visit: ChangeVisitor, fromSub = 0): void {
    const { fields, encoder } = this;
    this.backend.rangeRevisions(from, fromSub, to + 1, (main, sub, tombstone, record) => {
      fields.read(record);
      const { keyStart, keyEnd } = fields;
      const event = {
        type: tombstone ? EventType.delete : EventType.put,
        key: latin1FromBytes(record, keyStart, keyEnd),
        keyValue: tombstone ? encoder.deletion(record, keyStart, keyEnd, main) : record,
        isCreate: !tombstone && fields.create === fields.mod,
      };
      return visit(main, event, sub);
    });
  }

  findFirstChange(key: string, end: string, from: number, visitsMax?: number): number {
    return findFirstChange(this, key, end, from, visitsMax);
  }

  keyValueAt(key: string, revision: number, isTransient = false): Uint8Array | undefined {
    if (revision < this.pins.oldestForWatchers(this.compactRevision)) return undefined;
    const bytes = key.length <= this.keyScratch.length ? this.keyScratch : allocate(key.length);
    const id = this.index.find(bytes, 0, writeLatin1(key, bytes, 0));
    if (id === 0 || !this.index.findAt(id, revision)) return undefined;
    const { foundMain, foundSub } = this.index;
    if (!isTransient) return this.record(foundMain, foundSub);
    return this.recentUpdates.get(foundMain, foundSub) ?? peekRecord(this, foundMain, foundSub);
  }

  /** Sets the revisions that the restore has found. Only the restore calls it. */
  finishRestore(current: number, compacted: number, scheduled: number): void {
    this.currentRevision = current;
    this.compactRevision = compacted;
    this.superseded.compact(compacted);
    // Revision 0 means that there was no compaction, or one that deleted nothing.
    if (scheduled <= compacted || scheduled === 0) return;
    // The process ended during a compaction. Reads below its revision failed before the restart, so they must fail now
    // too.
    this.compactRevision = scheduled;
    this.superseded.compact(scheduled);
    this.compactor.schedule(scheduled);
  }

  /** Attaches a restored live key to its lease. Only the restore calls it. */
  restoreLease(id: number, lease: bigint): void {
    if (lease === 0n || this.leases?.has(lease) !== true) return;
    this.leaseOfKey.set(id, lease);
    this.leases.attach(lease, this.index.keyText(id));
  }

  /** @param revokedLease the key is not detached from this lease, which is removed as a whole */
  private deleteId(id: number, revokedLease = 0n): void {
    const { index, encoder } = this;
    const main = this.currentRevision + 1;
    const sub = this.changeCount++;
    const key = index.keyBytes(id);
    index.delete(id, main, sub);
    const tombstone = encoder.tombstone(key, 0, key.length);
    this.backend.putRevision(main, sub, true, tombstone);
    this.superseded.count(id, main, true, tombstone.length);
    if (this.leaseOfKey.size > 0) {
      const lease = this.leaseOf(id);
      if (lease === revokedLease) this.leaseOfKey.delete(id);
      else this.replaceLease(id, lease, 0n);
    }
    this.events?.push({
      type: EventType.delete,
      key: latin1FromBytes(key),
      keyValue: encoder.deletion(key, 0, key.length, main),
      isCreate: false,
    });
  }

  private replaceLease(id: number, from: bigint, to: bigint): void {
    if (from === to) return;
    const { leases } = this;
    assert(leases !== undefined, 'a leased key without lessor');
    const key = this.index.keyText(id);
    if (from !== 0n) leases.detach(from, key);
    if (to === 0n) this.leaseOfKey.delete(id);
    else {
      leases.attach(to, key);
      this.leaseOfKey.set(id, to);
    }
  }
}
