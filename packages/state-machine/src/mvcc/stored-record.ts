import { assert, type ByteSource } from '@quorate/base';
import type { StoreState } from './store-state.ts';
import { recordOverheadBytes } from './superseded-records.ts';

/** One read of a record has at most this size. */
const partBytesMax = 256 * 1024;

/** Finds the record of a put without reading all of it. The result is borrowed from the store. */
export function locateRecord(
  store: StoreState,
  main: number,
  sub: number,
): { readonly length: number; subarray(start: number, end: number): Uint8Array } {
  return store.backend.locateRevision?.(main, sub) ?? store.record(main, sub);
}

/** Reads a record without new memory. The result is borrowed from the store. */
export function peekRecord(store: StoreState, main: number, sub: number): Uint8Array {
  const record = locateRecord(store, main, sub);
  return record instanceof Uint8Array ? record : record.subarray(0, record.length);
}

/**
 * Tells whether a response must read its records before it begins. Within a message, most clients do not get the reason
 * of a failure.
 */
export const hasDamage = ({ backend }: StoreState): boolean => (backend.protection?.damagedPages.length ?? 0) > 0;

/** Returns the length of the record that the index has found last, if it is the newest one of its key. */
export function knownLengthOfFound({ index, superseded }: StoreState, id: number): number | undefined {
  const isNewest = index.main(id) === index.foundMain && index.sub(id) === index.foundSub;
  return isNewest ? superseded.liveBytes(id) - recordOverheadBytes : undefined;
}

/** Reads a record in parts, and keeps none of them. The caller has pinned its revision. */
export class StoredRecord implements ByteSource {
  readonly length: number;
  private readonly store: StoreState;
  private readonly main: number;
  private readonly sub: number;
  private offset = 0;

  constructor(store: StoreState, main: number, sub: number, length = locateRecord(store, main, sub).length) {
    this.store = store;
    this.main = main;
    this.sub = sub;
    this.length = length;
  }

  reopen(): ByteSource {
    return new StoredRecord(this.store, this.main, this.sub, this.length);
  }

  read(bytesMax: number): Uint8Array {
    const record = locateRecord(this.store, this.main, this.sub);
    assert(record.length === this.length, 'a record has the length that the index knows');
    const start = this.offset;
    this.offset = Math.min(start + Math.min(bytesMax, partBytesMax), this.length);
    return record.subarray(start, this.offset);
  }
}
