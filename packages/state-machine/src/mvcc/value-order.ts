import { allocate } from '@quorate/api';
import { compareBytes, copyBytes, equalBytes } from '@quorate/base';
import { ChunkedList } from './chunked-list.ts';
import { viewBytes } from './response-size.ts';
import type { StoreState } from './store-state.ts';
import { locateRecord } from './stored-record.ts';

/** Most values differ near their beginning, so a comparison reads parts of a growing size. */
const partBytes = { first: 256, max: 256 * 1024 };
/** Finding a record takes about as long as reading this many bytes. */
const lookupBytes = 2048;
/** A number has room for this many bytes. */
const rankBytes = 6;
const numbersPerPlace = 4;
/** A view keeps its whole page in memory, so a value is copied if it has less than this share of the page. */
const viewedShareMin = 1 / 4;
/** Whole values get this share of the memory, and the first parts of further values get the rest. */
const wholeShare = 3 / 4;

/**
 * Compares the values of a range. It keeps the first values in memory, and the first part of as many further values as
 * fit. A comparison reads all other parts from the database.
 */
export class ValueOrder {
  heldBytes = 0;
  /** The bytes that all comparisons have read. */
  readBytes = 0;
  private readonly store: StoreState;
  /** The beginning that all values have in common. */
  private common: Uint8Array | undefined;
  /** The page of the last value that was not copied. */
  private viewed: ArrayBufferLike | undefined;
  private readonly kept = new ChunkedList<Uint8Array>();
  /** The revision, the start and the length of each further value. */
  private readonly places = new ChunkedList<number>();
  /** The first parts of the further values, in the same order. */
  private readonly firstParts = new ChunkedList<Uint8Array>();

  constructor(store: StoreState) {
    this.store = store;
  }

  get isInMemory(): boolean {
    return this.places.length === 0;
  }

  /** Adds the value `record[start, end)`. */
  add(main: number, sub: number, record: Uint8Array, start: number, end: number): void {
    const { sortedBytesMax } = this.store;
    this.narrowCommon(record, start, end);
    if (this.heldBytes < wholeShare * sortedBytesMax) {
      this.keep(this.kept, record.subarray(start, end));
      return;
    }
    if (this.heldBytes < sortedBytesMax)
      this.keep(this.firstParts, record.subarray(start, Math.min(end, start + partBytes.first)));
    for (const number of [main, sub, start, end - start]) this.places.push(number);
    this.heldBytes += 8 * numbersPerPlace;
  }

  private narrowCommon(record: Uint8Array, start: number, end: number): void {
    const common = this.common ?? copyBytes(record, start, Math.min(end, start + partBytes.max));
    const value = record.subarray(start, Math.min(end, start + common.length));
    this.common = equalBytes(value, common)
      ? common
      : common.subarray(
          0,
          common.findIndex((byte, i) => byte !== value[i]),
        );
  }

  /**
   * Returns the first bytes after the common beginning as a number. Only values with equal ranks need {@link compare}.
   * Call it after the last value was added.
   */
  rankOf(position: number): number {
    const from = this.common?.length ?? 0;
    const bytes = this.part(position, from, from + rankBytes);
    if (position >= this.kept.length) this.readBytes += lookupBytes;
    let rank = 0;
    for (let i = 0; i < rankBytes; i++) rank = 256 * rank + (bytes[i] ?? 0);
    return rank;
  }

  private keep(list: ChunkedList<Uint8Array>, value: Uint8Array): void {
    const { buffer, length } = value;
    const isCopied = length < viewedShareMin * buffer.byteLength;
    const kept = isCopied ? allocate(length) : value;
    if (isCopied) kept.set(value);
    list.push(kept);
    this.heldBytes += viewBytes + (isCopied ? length : buffer === this.viewed ? 0 : buffer.byteLength);
    if (!isCopied) this.viewed = buffer;
  }

  /** Compares two values by the order of their addition. */
  compare(a: number, b: number): number {
    const { kept } = this;
    if (a < kept.length && b < kept.length) return compareBytes(kept.at(a), kept.at(b));
    for (let at = 0, size = partBytes.first; ; at += size, size = Math.min(16 * size, partBytes.max)) {
      const first = copyBytes(this.part(a, at, at + size));
      const order = compareBytes(first, this.part(b, at, at + size));
      this.readBytes += 2 * (lookupBytes + first.length);
      if (order !== 0 || first.length < size) return order;
    }
  }

  private part(position: number, from: number, to: number): Uint8Array {
    const { kept, places, firstParts } = this;
    if (position < kept.length) return kept.at(position).subarray(from, to);
    const further = position - kept.length;
    if (to <= partBytes.first && further < firstParts.length) return firstParts.at(further).subarray(from, to);
    const at = numbersPerPlace * further;
    const [start, length] = [places.at(at + 2), places.at(at + 3)];
    return locateRecord(this.store, places.at(at), places.at(at + 1)).subarray(
      start + from,
      start + Math.min(to, length),
    );
  }
}
