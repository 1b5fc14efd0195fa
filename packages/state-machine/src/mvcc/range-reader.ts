import { allocate, type ErrorSymbol, etcdserverpb, type FieldTable } from '@quorate/api';
import { concatBytes, copyBytes } from '@quorate/base';
import { bareKeyLength, writeBareKey } from './bare-key.ts';
import { BestKeys, bestKeysMax } from './best-keys.ts';
import { ChunkedList } from './chunked-list.ts';
import { intervalEnd } from './interval.ts';
import type { KeyEnd } from './key-index/index.ts';
import type { KeyValueFields } from './key-value.ts';
import { MergeSort } from './merge-sort.ts';
import type { Pin, Pins } from './pins.ts';
import type { StoreState } from './store-state.ts';
import { ValueOrder } from './value-order.ts';

const { SortOrder, SortTarget } = etcdserverpb;

/** Describes the result of a range request. The key-values are encoded. */
export interface RangeResult {
  kvs: Uint8Array[];
  /** Counts the keys in the interval at the requested revision. Limit and filters do not change it. */
  count: number;
  more: boolean;
  /** Holds the revision of the store when the reader was opened. */
  readonly revision: number;
}

/** The reader processes this many keys between two checks of the clock. */
const keysPerClockCheck = 128;

/** A step counts this many bytes that it reads as one more key. */
export const bytesPerKey = 1024;
export const keysWorth = (bytes: number): number => (bytes / bytesPerKey) | 0;

/** Receives the keys of a result in their order. */
export interface KeyReceiver {
  /** The index has just found the revision of the key. @returns the number of bytes that the receiver has read */
  add(id: number): number;
}

/** A key that is sorted or filtered takes this much memory. */
const collectedKeyBytes = 32;

/** A sort keeps the values that it reads, and its caller can wait for memory only between two steps. */
const valuesPerStepMax = 16;

/** The count of a list is not remembered if its keys are longer, which bounds the memory of `PageCounts`. */
const rememberedBytesMax = 4096;

type Phase = 'scan' | 'sort' | 'fetch' | 'done';

/**
 * Reads one range at a fixed revision, in steps, so that a long range does not block the event loop. Between steps it
 * pins the revision against compaction. A caller that stops early must call {@link close}.
 *
 * The reader collects the keys in order, filters, sorts, cuts to the limit and removes the values. A descending key
 * order scans backward, and a range in key order collects only limit + 1 keys.
 */
export class RangeReader {
  private readonly store: StoreState;
  private readonly request: etcdserverpb.RangeRequest;
  private readonly pins: Pins;
  private readonly atRevision: number;
  /** It is undefined when the request is for a single key. */
  private readonly end: KeyEnd | undefined;
  /** It is true when the scan goes from the last key to the first. */
  private readonly isBackward: boolean;
  /**
   * It is true when each match is appended to the result directly, because the request is in key order and has no
   * filters.
   */
  private readonly appendsDirectly: boolean;
  /** The reader collects at most this many matches. */
  private readonly collectMax: number;
  private readonly isCountKnown: boolean;
  private readonly fields: KeyValueFields;
  private phase: Phase = 'scan';
  /** The rest of the interval starts at `cursor`. A backward scan ends it at `endCursor` instead. */
  private cursor: Uint8Array;
  private endCursor: KeyEnd | undefined;
  private matches = 0;
  private pin: Pin | undefined;
  private ownsPin = true;
  // These lists hold the matches that must be sorted, by position.
  private readonly ids = new ChunkedList<number>();
  private readonly sortNumbers = new ChunkedList<number>();
  /** A sort by a number with a small limit collects its matches here instead. Locks and elections send such sorts. */
  private readonly best: BestKeys | undefined;
  private sortValues: ValueOrder | undefined;
  private flatRanks = new Float64Array(0);
  private flattenedCount = 0;
  private sorter: MergeSort | undefined;
  private fetched = 0;
  private readonly receiver: KeyReceiver | undefined;
  private appended = 0;
  private lastId = 0;
  /** The work of the current step, in keys. */
  private work = 0;
  private fetchEnd = 0;
  // These fields describe the current match.
  private create = 0;
  private version = 0;
  /** It is set when the reader has failed. The result must not be used then. */
  error: ErrorSymbol | undefined;
  readonly result: RangeResult;

  /** @param receiver gets the keys instead of {@link result} */
  constructor(store: StoreState, request: etcdserverpb.RangeRequest, pins: Pins, receiver?: KeyReceiver) {
    this.receiver = receiver;
    this.store = store;
    this.fields = store.fields;
    this.request = request;
    this.pins = pins;
    const revision = store.readRevision;
    this.atRevision = request.revision > 0 ? request.revision : revision;
    this.result = { kvs: [], count: 0, more: false, revision };
    this.end = intervalEnd(request.rangeEnd);
    this.cursor = request.key;
    this.endCursor = this.end;
    const isByKey = request.sortTarget === SortTarget.KEY;
    this.isBackward = isByKey && request.sortOrder === SortOrder.DESCEND;
    this.appendsDirectly = isInIndexOrder(request);
    const limit = isByKey && request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
    this.collectMax = limit + (this.appendsDirectly ? 0 : 1);
    const isByNumber = !isByKey && request.sortTarget !== SortTarget.VALUE;
    this.best =
      isByNumber && request.limit > 0 && request.limit < bestKeysMax ? new BestKeys(request.limit + 1) : undefined;
    // The index also counts the changes of the open transaction. Other readers must not see them while it is suspended.
    const isCurrent = this.atRevision === revision && !store.isSuspended;
    let count: number | undefined;
    if (this.end !== undefined)
      count = isCurrent ? store.index.countLive(request.key, this.end) : store.pageCounts.find(request);
    this.isCountKnown = count !== undefined;
    this.result.count = count ?? 0;
  }

  /** Returns true when {@link result} is complete or {@link error} is set. */
  get isDone(): boolean {
    return this.phase === 'done';
  }

  /**
   * Processes about `items` keys, or fewer if they are long.
   * @returns true when the reader is done
   */
  step(items: number): boolean {
    if (this.pin?.isBroken) {
      this.error = 'ResponseAborted';
      this.phase = 'done';
    }
    if (this.pin !== undefined) this.pin.isUsed = true;
    this.work = 0;
    const isShort = this.request.sortTarget === SortTarget.VALUE && Number.isFinite(items);
    if (this.phase === 'scan') this.scan(isShort ? Math.min(items, valuesPerStepMax) : items);
    if (this.phase === 'sort' && this.work < items) this.work += this.sort(items - this.work);
    if (this.phase === 'fetch') this.fetch(items);
    if (this.phase === 'done') this.close();
    else this.pin ??= this.pins.add(this.atRevision);
    return this.phase === 'done';
  }

  /**
   * Reads the rest of the range in slices.
   * @returns the error, if the reader failed
   */
  async finish(): Promise<ErrorSymbol | undefined> {
    await this.store.slices.finish((slice) => {
      while (!this.step(keysPerClockCheck)) if (slice.isOver()) return false;
      return true;
    });
    return this.error;
  }

  /** The memory that the reader needs to sort or filter the range. */
  get sortedBytes(): number {
    return this.ids.length * collectedKeyBytes + (this.sortValues?.heldBytes ?? 0);
  }

  /**
   * Returns the key-values collected so far and removes them from the result, so that the response can be sent in
   * parts.
   */
  drainKeyValues(): Uint8Array[] {
    const { kvs } = this.result;
    this.result.kvs = [];
    return kvs;
  }

  /** Makes the reader use a pin that the caller releases. Call it before the first step. */
  pinWith(pin: Pin): void {
    [this.pin, this.ownsPin] = [pin, false];
  }

  /** Releases the pinned revision, so that compaction can continue. The last step calls it too. */
  close(): void {
    this.phase = 'done';
    if (this.pin !== undefined && this.ownsPin) this.pins.release(this.pin);
    this.pin = undefined;
  }

  private scan(budget: number): void {
    const { index } = this.store;
    const { request, result, atRevision } = this;
    if (this.end === undefined) {
      const id = index.find(request.key);
      if (id !== 0 && index.findAt(id, atRevision)) this.addMatch(id);
      this.endScan();
      return;
    }
    // The response needs nothing but the count, which is known already.
    if (this.isCountKnown && (request.countOnly || result.count === 0)) {
      this.endScan();
    } else if (this.isBackward) this.scanBackward(budget);
    else this.scanForward(budget);
  }

  private scanForward(budget: number): void {
    const { cursor } = this;
    this.store.index.scan(cursor, this.end as KeyEnd, this.visitForward.bind(this, budget));
    if (this.cursor === cursor) this.endScan();
  }

  /** Adds a key. When the budget is used up, it sets a new cursor instead, which marks the scan as unfinished. */
  private visitForward(budget: number, id: number): boolean {
    const { index } = this.store;
    if (this.work >= budget) {
      this.cursor = index.keyBytes(id);
      return false;
    }
    this.work += 1;
    return index.findAt(id, this.atRevision) ? this.addMatch(id) : true;
  }

  private scanBackward(budget: number): void {
    const { index } = this.store;
    let isComplete = true;
    index.scanBackward(this.request.key, this.endCursor as KeyEnd, (id) => {
      this.work += 1;
      if (index.findAt(id, this.atRevision) && !this.addMatch(id)) return false;
      if (this.work < budget) return true;
      this.endCursor = index.keyBytes(id);
      isComplete = false;
      return false;
    });
    if (isComplete) this.endScan();
  }

  /** Adds a key that exists at the revision. Returns false when the reader needs no more keys. */
  private addMatch(id: number): boolean {
    const { request } = this;
    this.matches += 1;
    if (request.countOnly) return true;
    if (this.appendsDirectly) {
      if (this.appended < this.collectMax) this.append(id);
      return this.appended < this.collectMax || !this.isCountKnown;
    }
    if (this.ids.length < this.collectMax) this.collect(id);
    return this.ids.length < this.collectMax || !this.isCountKnown;
  }

  private collect(id: number): void {
    const { request } = this;
    const { foundMain, foundSub } = this.store.index;
    const isValueSort = request.sortTarget === SortTarget.VALUE;
    let record: Uint8Array | undefined;
    if (isValueSort) {
      record = this.store.record(foundMain, foundSub);
      this.work += keysWorth(record.length);
      this.fields.read(record);
      this.create = this.fields.create;
      this.version = this.fields.version;
    } else ({ create: this.create, version: this.version } = this.store.metadataOf(id, foundMain, foundSub));
    if (!passesFilter(request, this.create, foundMain)) return;
    if (record !== undefined) {
      this.sortValues ??= new ValueOrder(this.store);
      this.sortValues.add(foundMain, foundSub, record, this.fields.valueStart, this.fields.valueEnd);
    } else if (request.sortTarget !== SortTarget.KEY) {
      const { sortTarget, sortOrder } = request;
      const number =
        sortTarget === SortTarget.VERSION ? this.version : sortTarget === SortTarget.CREATE ? this.create : foundMain;
      if (this.best === undefined) this.sortNumbers.push(number);
      else this.best.add(id, sortOrder === SortOrder.DESCEND ? -number : number);
    }
    if (this.best === undefined) this.ids.push(id);
  }

  private endScan(): void {
    const { request, result } = this;
    if (!this.isCountKnown) result.count = this.matches;
    if (request.countOnly) {
      this.phase = 'done';
      return;
    }
    if (this.appendsDirectly) {
      result.more = request.limit > 0 && result.count > request.limit;
      if (result.more && !this.isBackward && request.revision > 0) this.rememberRest();
      this.phase = 'done';
      return;
    }
    for (const id of this.best?.ids ?? []) this.ids.push(id);
    const found = this.ids.length;
    result.more = request.limit > 0 && found > request.limit;
    this.fetchEnd = result.more ? request.limit : found;
    this.phase = 'fetch';
    // These keys are in order already.
    if (request.sortTarget === SortTarget.KEY || this.best !== undefined) return;
    const { sortValues } = this;
    const ranks = new Float64Array(found);
    const sign = request.sortOrder === SortOrder.DESCEND ? -1 : 1;
    this.flatRanks = ranks;
    this.sorter = new MergeSort(
      found,
      (a, b) => sign * ((ranks[a] as number) - (ranks[b] as number) || (sortValues?.compare(a, b) ?? 0)),
    );
    this.phase = 'sort';
  }

  /** The next page begins directly after the last key of this one. */
  private rememberRest(): void {
    const { revision, rangeEnd, limit } = this.request;
    const key = concatBytes([this.store.index.keyBytes(this.lastId), Uint8Array.of(0)]);
    if (key.length + rangeEnd.length <= rememberedBytesMax)
      this.store.pageCounts.add({ revision, key, rangeEnd: copyBytes(rangeEnd) }, this.result.count - limit);
  }

  private sort(budget: number): number {
    const { flatRanks, sortValues } = this;
    // Each rank is compared about twenty times. That is twice as fast in a single array.
    for (const end = Math.min(flatRanks.length, this.flattenedCount + budget); this.flattenedCount < end;) {
      const position = this.flattenedCount++;
      flatRanks[position] = sortValues?.rankOf(position) ?? this.sortNumbers.at(position);
    }
    if (this.flattenedCount < flatRanks.length) return budget;
    if (sortValues?.isInMemory === false) return this.sortStored(sortValues, budget);
    if (this.sorter?.step(budget)) this.phase = 'fetch';
    return Math.min(budget, this.ids.length);
  }

  /** The comparisons read the values, so their number says little about the time. */
  private sortStored(values: ValueOrder, budget: number): number {
    const { readBytes } = values;
    for (let moved = 0; this.phase === 'sort' && moved + keysWorth(values.readBytes - readBytes) < budget; moved++)
      if (this.sorter?.step(1)) this.phase = 'fetch';
    return Math.min(budget, this.ids.length);
  }

  private fetch(budget: number): void {
    const { index } = this.store;
    const order = this.sorter?.order;
    for (; this.fetched < this.fetchEnd && this.work < budget; this.fetched++) {
      this.work += 1;
      const id = this.ids.at(order === undefined ? this.fetched : (order[this.fetched] as number));
      // The pinned revision protects the key from compaction, so the id is still valid.
      index.findAt(id, this.atRevision);
      this.append(id);
    }
    if (this.fetched === this.fetchEnd) this.phase = 'done';
  }

  private append(id: number): void {
    const { store, request, receiver } = this;
    this.appended += 1;
    this.lastId = id;
    // Such a key-value is short, but comes from the whole record.
    if (request.keysOnly && this.sortValues !== undefined) this.work += keysWorth(store.superseded.liveBytes(id));
    if (receiver !== undefined) {
      this.work += keysWorth(receiver.add(id));
      return;
    }
    const keyValue = keyValueOf(store, request, id, store.index.foundMain, store.index.foundSub);
    this.result.kvs.push(keyValue);
    this.work += keysWorth(keyValue.length);
  }
}

/** Returns the encoded key-value of a change for the response to a range. */
export function keyValueOf(
  store: StoreState,
  request: etcdserverpb.RangeRequest,
  id: number,
  main: number,
  sub: number,
): Uint8Array {
  if (!request.keysOnly) return store.record(main, sub);
  if (request.sortTarget === SortTarget.VALUE) {
    // etcd reads the stored record in this case, so the key-value keeps its lease. In the other case it has no lease.
    const record = store.record(main, sub);
    const { keyStart, keyEnd, create, mod, version, lease } = store.fields.read(record);
    return store.encoder.put(record, keyStart, keyEnd, create, mod, version, record, 0, 0, lease);
  }
  const metadata = store.metadataOf(id, main, sub);
  const keyValue = allocate(bareKeyLength(store, id, main, metadata));
  writeBareKey(store, id, main, metadata, keyValue, 0);
  return keyValue;
}

/** A fast path `supports` all values of a field, or takes only requests in which the field has its `default`. */
type RangeFields = FieldTable<etcdserverpb.RangeRequest, 'supports' | 'default'>;

/** The fields for {@link isInIndexOrder}. A test compares the function with this table. */
export const indexOrderFields: RangeFields = {
  key: 'supports',
  rangeEnd: 'supports',
  limit: 'supports',
  revision: 'supports',
  sortOrder: 'supports',
  serializable: 'supports',
  keysOnly: 'supports',
  countOnly: 'supports',
  sortTarget: 'default',
  minModRevision: 'default',
  maxModRevision: 'default',
  minCreateRevision: 'default',
  maxCreateRevision: 'default',
};

/** Returns whether the result has the keys as a scan of the index finds them. */
export const isInIndexOrder = (request: etcdserverpb.RangeRequest): boolean =>
  request.sortTarget === SortTarget.KEY && !hasRevisionFilter(request);

/** Returns whether the request has any of the four revision filters. */
export function hasRevisionFilter(request: etcdserverpb.RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  );
}

/** The fields for {@link isPlainGet}. A test compares the function with this table. */
export const plainGetFields: RangeFields = {
  key: 'supports',
  // A limit and a sort cannot change a result with one key, and the caller has waited for a linearizable read.
  limit: 'supports',
  sortOrder: 'supports',
  sortTarget: 'supports',
  serializable: 'supports',
  rangeEnd: 'default',
  revision: 'default',
  keysOnly: 'default',
  countOnly: 'default',
  minModRevision: 'default',
  maxModRevision: 'default',
  minCreateRevision: 'default',
  maxCreateRevision: 'default',
};

/**
 * Returns whether the request reads a single key at the current revision without other options, which is by far the
 * most frequent range request.
 */
export function isPlainGet(request: etcdserverpb.RangeRequest): boolean {
  return (
    request.rangeEnd.length === 0 &&
    request.revision <= 0 &&
    !request.countOnly &&
    !request.keysOnly &&
    !hasRevisionFilter(request)
  );
}

function passesFilter(request: etcdserverpb.RangeRequest, create: number, mod: number): boolean {
  return (
    (request.minModRevision === 0 || mod >= request.minModRevision) &&
    (request.maxModRevision === 0 || mod <= request.maxModRevision) &&
    (request.minCreateRevision === 0 || create >= request.minCreateRevision) &&
    (request.maxCreateRevision === 0 || create <= request.maxCreateRevision)
  );
}
