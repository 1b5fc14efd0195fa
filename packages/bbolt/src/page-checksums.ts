import { flipBack, mixWord, Parity, pageChecksums } from '@quorate/base';
import { corruptPage } from './page.ts';
import { PageSet, withRoom } from './page-set.ts';
import type { NewPage } from './write-pages.ts';

/**
 * The checksum of each slot of the file, and the slots that one commit uses. A slot keeps its checksum until it is
 * written again, so the checksums also serve the read transactions on older commits.
 */
export class PageChecksums {
  readonly pageSize: number;
  readonly used: PageSet;
  /** The sum of a term for each used slot. The stamp of the commit has the same number. */
  digest = 0;
  /** @see DatabaseOptions.onAmbiguousBit */
  onAmbiguousBit: ((id: number) => void) | undefined;
  private sums: Uint32Array;
  private parities: Uint8Array;
  private found = new Uint32Array(0);
  private foundParities = new Uint8Array(0);
  private readonly edgeSlot: Uint8Array;

  constructor(pageSize: number, highWaterMark: number) {
    this.pageSize = pageSize;
    this.used = new PageSet(highWaterMark);
    this.sums = new Uint32Array(highWaterMark);
    this.parities = new Uint8Array(highWaterMark);
    this.edgeSlot = new Uint8Array(pageSize);
  }

  get(id: number): number {
    return this.sums[id] ?? 0;
  }

  parity(id: number): number {
    return this.parities[id] ?? Parity.unknown;
  }

  set(id: number, checksum: number, parity: number = Parity.unknown): void {
    this.makeRoom(id);
    this.sums[id] = checksum;
    this.parities[id] = parity;
  }

  private makeRoom(id: number): void {
    this.sums = withRoom(this.sums, id);
    if (this.parities.length === this.sums.length) return;
    const parities = new Uint8Array(this.sums.length);
    parities.set(this.parities);
    this.parities = parities;
  }

  /** Computes the checksums of whole slots. */
  compute(id: number, bytes: Uint8Array): void {
    this.makeRoom(id + bytes.length / this.pageSize - 1);
    pageChecksums(bytes, this.pageSize, this.sums, id, this.parities);
  }

  /** Computes the checksums of whole slots, which the commit uses. */
  add(id: number, bytes: Uint8Array): void {
    this.compute(id, bytes);
    for (let slot = 0; slot < bytes.length / this.pageSize; slot++) this.use(id + slot);
  }

  /** Computes the checksums of a page that is about to be written. @returns the number of its slots */
  computeNew({ id, bytes, value }: NewPage): number {
    const { pageSize } = this;
    if (value === undefined) {
      this.compute(id, bytes);
      return bytes.length / pageSize;
    }
    const slots = Math.ceil((bytes.length + value.length) / pageSize);
    for (let slot = 0; slot < slots; slot++) {
      const start = slot * pageSize - bytes.length;
      const innerSlots = start < 0 ? 0 : Math.floor((value.length - start) / pageSize);
      if (innerSlots > 0) {
        this.compute(id + slot, value.subarray(start, start + innerSlots * pageSize));
        slot += innerSlots - 1;
      } else {
        // Only the slots at both ends of the value need a copy.
        const head = bytes.subarray(slot * pageSize, (slot + 1) * pageSize);
        this.edgeSlot.fill(0).set(head);
        this.edgeSlot.set(value.subarray(Math.max(0, start), Math.max(0, start + pageSize)), head.length);
        this.compute(id + slot, this.edgeSlot);
      }
    }
    return slots;
  }

  /** Tells whether `bytes` has the content of the slot at `start`. */
  matches(id: number, bytes: Uint8Array, start = 0): boolean {
    return start + this.pageSize <= bytes.length && this.matchesAll(id, bytes.subarray(start, start + this.pageSize));
  }

  /** Tells whether `bytes` has the content of whole slots from `id` on. An intact slot reveals an unknown parity. */
  matchesAll(id: number, bytes: Uint8Array): boolean {
    if (bytes.length % this.pageSize !== 0) return false;
    const slots = bytes.length / this.pageSize;
    if (slots > this.found.length) [this.found, this.foundParities] = [new Uint32Array(slots), new Uint8Array(slots)];
    const { found, foundParities, sums, parities } = this;
    pageChecksums(bytes, this.pageSize, found, 0, foundParities);
    for (let slot = 0; slot < slots; slot++) {
      if (found[slot] !== sums[id + slot]) return false;
      parities[id + slot] ||= foundParities[slot] as number;
      if (parities[id + slot] !== foundParities[slot]) return false;
    }
    return true;
  }

  /** Restores a flipped bit in `slot`. @returns false if the slot has other damage */
  flipBack(id: number, slot: Uint8Array): boolean {
    const onAmbiguous = this.onAmbiguousBit?.bind(undefined, id);
    return slot.length === this.pageSize && flipBack(slot, this.get(id), this.parity(id), onAmbiguous);
  }

  /** Returns the error for the first slot in `bytes` that is damaged. */
  findDamage(id: number, bytes: Uint8Array): Error | undefined {
    for (let at = 0, slot = id; at < bytes.length; at += this.pageSize, slot++) {
      if (!this.matches(slot, bytes, at)) return wrongChecksum(slot);
    }
    return undefined;
  }

  use(id: number): void {
    this.used.add(id);
    this.digest = (this.digest + this.termOf(id)) >>> 0;
  }

  release(id: number): void {
    this.used.delete(id);
    this.digest = (this.digest - this.termOf(id)) >>> 0;
  }

  /** Returns the digest after a commit that adds and removes these slots. Both lists have pairs of id and count. */
  digestAfter(added: readonly number[], removed: readonly number[]): number {
    return (this.digest + this.sumOfTerms(added) - this.sumOfTerms(removed)) >>> 0;
  }

  /** A closure for {@link forEachSlot} would lose its optimized code in each full garbage collection. */
  private sumOfTerms(runs: readonly number[]): number {
    let sum = 0;
    for (let i = 0; i < runs.length; i += 2) {
      for (let id = runs[i] as number, end = id + (runs[i + 1] as number); id < end; id++)
        sum = (sum + this.termOf(id)) | 0;
    }
    return sum;
  }

  private termOf(id: number): number {
    return mixWord(mixWord(0, id), this.get(id));
  }
}

export const wrongChecksum = (id: number): Error => corruptPage(id, 'it does not match its checksum');

/** @param runs pairs of id and count */
export function forEachSlot(runs: readonly number[], visit: (id: number) => void): void {
  for (let i = 0; i < runs.length; i += 2) {
    for (let id = runs[i] as number, end = id + (runs[i + 1] as number); id < end; id++) visit(id);
  }
}

/** Appends slots to pairs of id and count, as a part of the last pair if they follow it. */
export function appendRun(runs: number[], id: number, count: number): void {
  const last = runs.length - 1;
  if (last > 0 && (runs[last - 1] as number) + (runs[last] as number) === id)
    runs[last] = (runs[last] as number) + count;
  else runs.push(id, count);
}
