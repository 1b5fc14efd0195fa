import { Fifo, type Slice } from '@quorate/base';
import type { Codec, Machine } from '../api.ts';
import type { Item } from '../format/items.ts';
import { jsonCodec } from '../format/json-codec.ts';
import { encodeValue, viewValue } from '../format/values.ts';

export type AnyIterator = Iterator<unknown> | AsyncIterator<unknown>;

export const isThenable = (value: unknown): value is PromiseLike<unknown> =>
  typeof (value as PromiseLike<unknown> | undefined)?.then === 'function';

/** Returns undefined for a snapshot that is one value. */
export function recordsOf(snapshot: unknown): AnyIterator | undefined {
  if (isThenable(snapshot))
    throw new TypeError('it must not return a promise; for slow work it can return an async generator');
  if (typeof snapshot !== 'object' || snapshot === null) return undefined;
  if (Symbol.asyncIterator in snapshot) return (snapshot as AsyncIterable<unknown>)[Symbol.asyncIterator]();
  return typeof (snapshot as AnyIterator).next === 'function' ? (snapshot as AnyIterator) : undefined;
}

/**
 * Tells whether the machine itself keeps later commands out of these records. Commands cannot wait for an asynchronous
 * source, which may take minutes, and the copy of a database may not fit into memory.
 */
export function isIsolated(machine: Machine, snapshot: object): boolean {
  if (Symbol.asyncIterator in snapshot) return true;
  return machine.storedPosition !== undefined && Object.prototype.toString.call(snapshot) === '[object Generator]';
}

/** The depth also ends the copy of a value with a cycle. */
const copyDepthMax = 32;
const notPlain = Symbol('not plain');

/** Copies plain objects and arrays. The copy shares their strings, and takes a fifth of the time of the encoding. */
function copyPlain(value: unknown, depth: number): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (depth > copyDepthMax || (prototype !== Object.prototype && prototype !== Array.prototype)) return notPlain;
  if (Array.isArray(value)) {
    const items: unknown[] = value.slice();
    for (let i = 0; i < items.length; i++) {
      if (typeof items[i] !== 'object') continue;
      items[i] = copyPlain(items[i], depth + 1);
      if (items[i] === notPlain) return notPlain;
    }
    return items;
  }
  const copy: Record<string, unknown> = { ...value };
  for (const key in copy) {
    const field = copy[key];
    if (typeof field !== 'object') continue;
    copy[key] = copyPlain(field, depth + 1);
    if (copy[key] === notPlain) return notPlain;
  }
  return copy;
}

class EncodedRecord {
  readonly item: Item;

  constructor(item: Item) {
    this.item = item;
  }
}

/** Reads records that are a view on the state of the machine, such as `map.values()`. */
export class LiveRecords {
  /** A copy has begun and is not complete, so a command waits. */
  isDetaching = false;
  private readonly codec: Codec;
  private readonly records: Iterator<unknown>;
  private readonly copies = new Fifo<unknown>();
  private first: IteratorResult<unknown> | undefined;
  private isDone = false;
  private failure: { readonly error: unknown } | undefined;

  /** @param first the result of the first call of `records.next` */
  constructor(codec: Codec, records: Iterator<unknown>, first: IteratorResult<unknown>) {
    this.codec = codec;
    this.records = records;
    this.first = first;
  }

  /** Returns the next record, or undefined after the last record. The item is valid only until the state changes. */
  next(): Item | undefined {
    if (this.failure !== undefined) throw this.failure.error;
    if (this.copies.length > 0) {
      const copy = this.copies.shift();
      return copy instanceof EncodedRecord ? copy.item : viewValue(this.codec, copy, 'snapshot');
    }
    const record = this.read();
    return record && viewValue(this.codec, record.value, 'snapshot');
  }

  /** Copies unread records until the slice ends. @returns true if the state may change now */
  detach(slice: Slice): boolean {
    this.isDetaching = true;
    try {
      for (let record = this.read(); record !== undefined; record = this.read()) {
        // Another codec may see what a copy loses, such as two references to one object.
        const copy = this.codec === jsonCodec ? copyPlain(record.value, 0) : notPlain;
        this.copies.push(
          copy === notPlain ? new EncodedRecord(encodeValue(this.codec, record.value, 'snapshot')) : copy,
        );
        if (slice.isOver()) return false;
      }
    } catch (error) {
      // Only the snapshot fails, and not the command that waits for the copy.
      this.failure = { error };
    }
    this.isDetaching = false;
    return true;
  }

  /** A reader that still runs fails, because the state may change from now on. */
  close(): void {
    this.failure ??= { error: new Error('the snapshot is closed') };
    this.isDetaching = false;
    this.copies.clear();
  }

  private read(): IteratorYieldResult<unknown> | undefined {
    if (this.isDone) return undefined;
    const record = this.first ?? this.records.next();
    this.first = undefined;
    if (!record.done) return record;
    this.isDone = true;
    return undefined;
  }
}

/** Call it before the state changes. @returns true if no open snapshot depends on the state any more */
export function detachAll(open: Set<LiveRecords>, slice: Slice): boolean {
  for (const records of open) {
    if (!records.detach(slice)) return false;
    open.delete(records);
  }
  return true;
}
