import { allocate, type etcdserverpb, varintLength, writeField, writeVarint } from '@quorate/api';
import { assert, type BytePart, type ByteSource, copyBytes, type Steps } from '@quorate/base';
import { bareKeyLength, wantsBareKeys, writeBareKey } from './bare-key.ts';
import { fieldHead } from './encoded.ts';
import { ItemSource, shortItemBytes } from './item-source.ts';
import { Pins } from './pins.ts';
import { isInIndexOrder, type KeyReceiver, keyValueOf, RangeReader } from './range-reader.ts';
import type { ResponseDraft } from './response-draft.ts';
import type { ResponsePin } from './response-pin.ts';
import type { ResponseSize } from './response-size.ts';
import type { StoreState } from './store-state.ts';
import { hasDamage, knownLengthOfFound, locateRecord, peekRecord, StoredRecord } from './stored-record.ts';

const idsPerBatch = 256;
/** For more keys, a second scan of the index is better than their ids, although it is slower. */
const keptIdsMax = 4 * idsPerBatch;
/** The estimated memory of a list without its ids, and of a batch of ids. */
const listBytes = 1024;
const batchBytes = 4 * idsPerBatch + 200;
/** Finding the length of an old record takes about as long as reading this many bytes. */
const lookupBytes = 8 * 1024;
/** Longer records do not share a slot of the database. */
const sharedLeafBytesMax = 2048;
const prefetchBytesMax = 16 * 1024 * 1024;

const fieldBytes = (length: number): number => 1 + varintLength(length) + length;

/** Describes the key-values of a list. */
interface Content {
  readonly store: StoreState;
  readonly field: number;
  /** The key-values are those of this revision, except for {@link ownChanges}. */
  readonly revision: number;
  readonly request: etcdserverpb.RangeRequest | undefined;
  /** The changes of the open transaction that the list has seen, by the ids of their keys. */
  ownChanges: Map<number, number> | undefined;
  /** The size of the longest encoded key-value. */
  longestBytes: number;
}

/**
 * Collects a repeated field of key-values. While the response is short, it reads them. Afterwards it only counts their
 * lengths, and remembers the keys, unless a second scan of the index finds them again.
 */
export class KeyValueList implements KeyReceiver {
  /** The size of the encoded field. */
  bytes = 0;
  count = 0;
  /** The key-values of a short list. */
  inline: Uint8Array[] | undefined = [];
  private readonly content: Content;
  private readonly size: ResponseSize;
  private readonly pin: ResponsePin;
  private readonly mayScanAgain: boolean;
  private readonly batches: Int32Array[] = [];
  private ids: number[] = [];
  private readsAll = false;

  /** @param extent tells whether the list gets all keys of the request's result */
  constructor(
    store: StoreState,
    field: number,
    { size, pin }: ResponseDraft,
    request?: etcdserverpb.RangeRequest,
    extent: 'all' | 'part' = 'all',
  ) {
    const isPast = request !== undefined && request.revision > 0;
    const revision = isPast ? request.revision : store.currentRevision;
    this.content = { store, field, revision, request, ownChanges: undefined, longestBytes: 0 };
    this.size = size;
    this.pin = pin;
    this.mayScanAgain =
      extent === 'all' &&
      request !== undefined &&
      isInIndexOrder(request) &&
      (isPast || store.readRevision === revision);
  }

  add(id: number): number {
    const { content, size } = this;
    if (size.isDiscarded) return 0;
    const { store, request } = content;
    const { foundMain: main, foundSub: sub } = store.index;
    if (main > content.revision) {
      content.ownChanges ??= new Map();
      content.ownChanges.set(id, sub);
    }
    const knownLength = knownLengthOfFound(store, id);
    const isBare = this.inline === undefined && wantsBareKeys(request);
    let keyValue = request?.keysOnly === true && !isBare ? keyValueOf(store, request, id, main, sub) : undefined;
    const length = isBare
      ? bareKeyLength(store, id, main, store.metadataOf(id, main, sub))
      : (keyValue?.length ?? knownLength ?? locateRecord(store, main, sub).length);
    const bytes = fieldBytes(length);
    if (bytes > content.longestBytes) content.longestBytes = bytes;
    this.bytes += bytes;
    size.bytes += bytes;
    if (this.inline !== undefined && size.inlineBytesLeft < 0) this.becomeLong();
    if (this.inline !== undefined || (this.readsAll && !isBare)) keyValue ??= store.record(main, sub);
    this.inline?.push(keyValue as Uint8Array);
    this.remember(id);
    return (isBare ? length : (keyValue?.length ?? 0)) + (knownLength === undefined ? lookupBytes : 0);
  }

  private becomeLong(): void {
    const { store, revision } = this.content;
    this.inline = undefined;
    this.readsAll = hasDamage(store);
    this.size.heldBytes += listBytes;
    this.pin.hold(store.pins, revision);
  }

  private remember(id: number): void {
    const { store, revision } = this.content;
    if (++this.count % idsPerBatch === 0 && this.inline === undefined) this.pin.hold(store.pins, revision);
    if (this.mayScanAgain && this.count > keptIdsMax) return;
    if (this.ids.push(id) < idsPerBatch) return;
    this.batches.push(new Int32Array(this.ids));
    this.ids = [];
    this.size.heldBytes += batchBytes;
  }

  /** Returns the encoded field. */
  finish(): BytePart {
    const { content, inline } = this;
    if (inline === undefined) {
      const scansAgain = this.mayScanAgain && this.count > keptIdsMax;
      const kept = [...this.batches, new Int32Array(this.ids)];
      return new StoredKeyValues(
        content,
        this.bytes,
        scansAgain ? { [Symbol.iterator]: () => scanAgain(content) } : kept,
      );
    }
    const bytes = allocate(this.bytes);
    let position = 0;
    for (const keyValue of inline) position = writeField((content.field << 3) | 2, keyValue, bytes, position);
    this.size.heldBytes += this.bytes;
    return bytes;
  }
}

/** Runs the remaining steps of a reader whose receiver is a list, and closes the reader. */
export function* finishRange(reader: RangeReader, size: ResponseSize): Steps<void> {
  let sortedBytes = 0;
  try {
    for (; !size.isDiscarded && !reader.step(idsPerBatch); yield) {
      size.heldBytes += reader.sortedBytes - sortedBytes;
      sortedBytes = reader.sortedBytes;
    }
    if (!size.isDiscarded) size.heldBytes -= sortedBytes;
  } finally {
    reader.close();
  }
}

function* scanAgain({ store, request, revision }: Content): Iterator<number[]> {
  const ids: number[] = [];
  const add = (id: number) => {
    ids.push(id);
    return 0;
  };
  // The response has pinned the revision already.
  const reader = new RangeReader(store, { ...(request as etcdserverpb.RangeRequest), revision }, new Pins(), { add });
  while (!reader.isDone) {
    ids.length = 0;
    reader.step(idsPerBatch);
    yield ids;
  }
}

/** Reads the key-values of a long list while the response is sent. */
class StoredKeyValues extends ItemSource {
  private readonly content: Content;
  private readonly allIds: Iterable<ArrayLike<number>>;
  private readonly batches: Iterator<ArrayLike<number>>;
  private ids: ArrayLike<number> = [];
  private next = 0;
  private loading: Promise<unknown> | undefined;
  /** The ids before this position need no prefetch. */
  private loaded = 0;

  constructor(content: Content, length: number, allIds: Iterable<ArrayLike<number>>) {
    super(length);
    this.content = content;
    this.allIds = allIds;
    this.batches = allIds[Symbol.iterator]();
  }

  reopen(): ByteSource {
    return new StoredKeyValues(this.content, this.length, this.allIds);
  }

  whenLoaded(): Promise<unknown> | undefined {
    const { loading } = this;
    this.loading = undefined;
    return loading;
  }

  protected writeItems(target: Uint8Array, end: number): number {
    const { store, field, request } = this.content;
    if (this.next === this.ids.length) this.nextBatch();
    if (this.mustPrefetch) {
      this.prefetch();
      return 0;
    }
    let position = wantsBareKeys(request)
      ? this.writeBareKeys(target, end)
      : request?.keysOnly === true
        ? 0
        : this.writeShortRecords(target, end);
    // The next chunk has room for a whole record.
    if (position > 0 && end === target.length) return position;
    while (this.next < this.ids.length && position < end && !this.mustPrefetch) {
      const id = this.ids[this.next++] as number;
      this.find(id);
      const { foundMain: main, foundSub: sub } = store.index;
      const keyValue = request?.keysOnly === true ? keyValueOf(store, request, id, main, sub) : undefined;
      const length = keyValue?.length ?? knownLengthOfFound(store, id) ?? locateRecord(store, main, sub).length;
      if (length > shortItemBytes || position + fieldBytes(length) > end) {
        const body = keyValue === undefined ? new StoredRecord(store, main, sub, length) : copyBytes(keyValue);
        this.continueWith([fieldHead(field, length), body]);
        break;
      }
      position = writeField((field << 3) | 2, keyValue ?? this.record(length), target, position);
      // A key without its value may have needed the whole record.
      if (keyValue !== undefined && store.superseded.liveBytes(id) > shortItemBytes && this.next % 8 === 0) break;
    }
    return position;
  }

  /** Writes the keys straight from the index, as long as even the longest one fits. */
  private writeBareKeys(target: Uint8Array, end: number): number {
    const { store, field, longestBytes } = this.content;
    let position = 0;
    while (this.next < this.ids.length && position + longestBytes <= end) {
      const id = this.ids[this.next++] as number;
      this.find(id);
      const { foundMain: main, foundSub: sub } = store.index;
      const metadata = store.metadataOf(id, main, sub);
      target[position] = (field << 3) | 2;
      position = writeVarint(bareKeyLength(store, id, main, metadata), target, position + 1);
      position = writeBareKey(store, id, main, metadata, target, position);
    }
    return position;
  }

  /** Saves the search for the length of each record, as long as even the longest one fits. */
  private writeShortRecords(target: Uint8Array, end: number): number {
    const { store, field, longestBytes } = this.content;
    const isSmall = longestBytes <= sharedLeafBytesMax;
    let position = 0;
    while (longestBytes <= shortItemBytes && this.next < this.ids.length && position + longestBytes <= end) {
      const id = this.ids[this.next++] as number;
      this.find(id);
      position = writeField(
        (field << 3) | 2,
        this.record(isSmall ? 0 : store.superseded.liveBytes(id)),
        target,
        position,
      );
      if (this.next % 8 === 0 && this.mustPrefetch) break;
    }
    return position;
  }

  /** Reads the record that the index has found. Only a leaf with many records is worth a place in the cache. */
  private record(likelyLength: number): Uint8Array {
    const { store } = this.content;
    const { foundMain, foundSub } = store.index;
    return likelyLength > sharedLeafBytesMax
      ? peekRecord(store, foundMain, foundSub)
      : store.record(foundMain, foundSub);
  }

  private get mustPrefetch(): boolean {
    const { store, request } = this.content;
    return store.backend.isCold === true && this.next >= this.loaded && request?.keysOnly !== true;
  }

  private prefetch(): void {
    const { store, longestBytes } = this.content;
    const revisions: [number, number][] = [];
    this.loaded = Math.min(this.ids.length, this.next + Math.ceil(prefetchBytesMax / longestBytes));
    for (let at = this.next; at < this.loaded; at++) {
      this.find(this.ids[at] as number);
      revisions.push([store.index.foundMain, store.index.foundSub]);
    }
    this.loading = store.backend.prefetch?.(revisions);
  }

  private nextBatch(): void {
    const batch = this.batches.next();
    assert(batch.done !== true, 'a list has the keys that it has counted');
    [this.ids, this.next, this.loaded] = [batch.value, 0, 0];
  }

  private find(id: number): void {
    const { store, revision, ownChanges } = this.content;
    const { index } = store;
    const ownSub = ownChanges?.get(id);
    if (ownSub === undefined) assert(index.findAt(id, revision), 'a pinned key exists');
    else [index.foundMain, index.foundSub] = [revision + 1, ownSub];
  }
}
