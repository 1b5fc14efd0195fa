import { assert, joined, type MaybeSplit } from '@quorate/base';
import { type PackedValues, packedBytesMax } from './packed-values.ts';

const initialCapacity = 64;
/** Records from this sub-revision on are packed: only a delete of very many keys has them. */
const packedSubMin = 1024;

/**
 * Combines kind and sub-revision into a number with the order of the keys: a tombstone's key is the same key with a 't'
 * appended.
 */
export function revisionCode(sub: number, tombstone: boolean): number {
  return sub * 2 + (tombstone ? 1 : 0);
}

/**
 * Holds records in parallel arrays that are sorted by (main, code). Most records are appended. A removed record leaves
 * a hole (an undefined value) that keeps its position until {@link RevisionRun.removeHoles}.
 */
export class RevisionRun {
  mains = new Float64Array(initialCapacity);
  /** See {@link revisionCode}. */
  codes = new Int32Array(initialCapacity);
  /** A number is a place in {@link packed}. */
  private values: (MaybeSplit | number | undefined)[] = [];
  private readonly packed: PackedValues | undefined;
  /** Counts the bytes of all values. */
  valueBytes = 0;
  holes = 0;

  /** @param packed saves memory in a run that does not live long. It never frees the memory of a removed record. */
  constructor(packed?: PackedValues) {
    this.packed = packed;
  }

  /** Counts all positions, including the holes. */
  get length(): number {
    return this.values.length;
  }

  get live(): number {
    return this.values.length - this.holes;
  }

  get(main: number, code: number): Uint8Array | undefined {
    const at = this.indexOf(main, code);
    return at < 0 ? undefined : this.valueAt(at);
  }

  valueAt(position: number): Uint8Array | undefined {
    const value = this.unjoinedAt(position);
    return value && joined(value);
  }

  unjoinedAt(position: number): MaybeSplit | undefined {
    const value = this.values[position];
    return typeof value === 'number' ? this.packed?.get(value) : value;
  }

  put(main: number, code: number, value: MaybeSplit): void {
    assert(main >= 0 && Number.isSafeInteger(main) && code >= 0 && code < 0x4000_0000, 'revision out of bounds');
    this.valueBytes += value.length;
    const length = this.values.length;
    const last = length - 1;
    if (
      length === 0 ||
      main > (this.mains[last] as number) ||
      (main === this.mains[last] && code > (this.codes[last] as number))
    ) {
      this.reserve(length + 1);
      this.mains[length] = main;
      this.codes[length] = code;
      const isPacked = code >= packedSubMin * 2 && value.length <= packedBytesMax && this.packed !== undefined;
      this.values.push(isPacked ? this.packed.add(joined(value)) : value);
      return;
    }
    this.insert(main, code, value);
  }

  /** @returns whether the record existed. */
  remove(main: number, code: number): boolean {
    const at = this.indexOf(main, code);
    const value = at < 0 ? undefined : this.unjoinedAt(at);
    if (value === undefined) return false;
    this.values[at] = undefined;
    this.holes += 1;
    this.valueBytes -= value.length;
    return true;
  }

  /** Returns the first position whose record is not before (main, code); {@link length} when there is none. */
  lowerBound(main: number, code: number): number {
    const { mains, codes } = this;
    let low = 0;
    let high = this.values.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const found = mains[middle] as number;
      if (found < main || (found === main && (codes[middle] as number) < code)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Removes all holes. Positions change. */
  removeHoles(): void {
    const { mains, codes, values } = this;
    let to = 0;
    for (let from = 0; from < values.length; from++) {
      const value = values[from];
      if (value === undefined) continue;
      mains[to] = mains[from] as number;
      codes[to] = codes[from] as number;
      values[to] = value;
      to += 1;
    }
    values.length = to;
    this.holes = 0;
  }

  clear(): void {
    this.values.length = 0;
    this.valueBytes = 0;
    this.holes = 0;
  }

  /** Returns a copy that shares the values. */
  clone(): RevisionRun {
    const copy = new RevisionRun(this.packed);
    copy.mains = this.mains.slice();
    copy.codes = this.codes.slice();
    copy.values = this.values.slice();
    copy.valueBytes = this.valueBytes;
    copy.holes = this.holes;
    return copy;
  }

  private indexOf(main: number, code: number): number {
    const { mains, codes } = this;
    const length = this.values.length;
    if (length === 0 || main < (mains[0] as number) || main > (mains[length - 1] as number)) return -1;
    // Most revisions have one record, so that the array is nearly dense and the position can be guessed.
    const guess = main - (mains[0] as number);
    if (guess < length && mains[guess] === main && codes[guess] === code) return guess;
    const at = this.lowerBound(main, code);
    return at < length && mains[at] === main && codes[at] === code ? at : -1;
  }

  private insert(main: number, code: number, value: MaybeSplit): void {
    const at = this.lowerBound(main, code);
    const length = this.values.length;
    if (at < length && this.mains[at] === main && this.codes[at] === code) {
      const previous = this.valueAt(at);
      if (previous === undefined) this.holes -= 1;
      else this.valueBytes -= previous.length;
      this.values[at] = value;
      return;
    }
    this.reserve(length + 1);
    this.mains.copyWithin(at + 1, at, length);
    this.codes.copyWithin(at + 1, at, length);
    this.mains[at] = main;
    this.codes[at] = code;
    this.values.splice(at, 0, value);
  }

  private reserve(length: number): void {
    if (length <= this.mains.length) return;
    const mains = new Float64Array(length * 2);
    const codes = new Int32Array(length * 2);
    mains.set(this.mains);
    codes.set(this.codes);
    this.mains = mains;
    this.codes = codes;
  }
}
