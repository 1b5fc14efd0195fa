import { crc32c } from '@quorate/base';

const slotsMin = 1 << 12;

/**
 * A set of keys that stores 8 bytes for each: two independent 32-bit hashes. A `Set` of texts would need ten times the
 * memory, and cannot have more than 2^24 elements. Two of a hundred million keys have equal hashes in one of several
 * thousand databases; the size of the set is then too small by one.
 */
export class KeySet {
  /** Two numbers for each slot. A slot is empty if its second number is 0. */
  private slots = new Int32Array(2 * slotsMin);
  private mask = slotsMin - 1;
  size = 0;

  /** Adds the key that is in `bytes[start, end)`. */
  add(bytes: Uint8Array, start: number, end: number): void {
    const first = mix(bytes, start, end);
    const second = crc32c(0, bytes, start, end) | 0 || 1;
    const slot = this.find(first, second);
    if (this.slots[2 * slot + 1] !== 0) return;
    this.set(slot, first, second);
    this.size += 1;
    if (this.size * 4 > this.mask * 3) this.grow();
  }

  delete(bytes: Uint8Array, start: number, end: number): void {
    const { slots, mask } = this;
    let free = this.find(mix(bytes, start, end), crc32c(0, bytes, start, end) | 0 || 1);
    if (slots[2 * free + 1] === 0) return;
    this.size -= 1;
    // The following elements move up, because a search ends at the first empty slot.
    for (let slot = (free + 1) & mask; slots[2 * slot + 1] !== 0; slot = (slot + 1) & mask) {
      const first = slots[2 * slot] as number;
      if (((slot - first) & mask) < ((slot - free) & mask)) continue;
      this.set(free, first, slots[2 * slot + 1] as number);
      free = slot;
    }
    this.set(free, 0, 0);
  }

  /** Returns the slot of the element, or the empty one where it belongs. */
  private find(first: number, second: number): number {
    const { slots, mask } = this;
    let slot = first & mask;
    while (slots[2 * slot + 1] !== 0 && (slots[2 * slot] !== first || slots[2 * slot + 1] !== second)) {
      slot = (slot + 1) & mask;
    }
    return slot;
  }

  private set(slot: number, first: number, second: number): void {
    this.slots[2 * slot] = first;
    this.slots[2 * slot + 1] = second;
  }

  private grow(): void {
    const old = this.slots;
    this.slots = new Int32Array(old.length * 2);
    this.mask = old.length - 1;
    for (let i = 0; i < old.length; i += 2) {
      const [first, second] = [old[i] as number, old[i + 1] as number];
      if (second !== 0) this.set(this.find(first, second), first, second);
    }
  }
}

/** Computes a 32-bit hash like MurmurHash3. */
function mix(bytes: Uint8Array, start: number, end: number): number {
  let hash = end - start;
  for (let i = start; i < end; i++) {
    hash = Math.imul(hash ^ (bytes[i] as number), 0x85eb_ca6b);
    hash ^= hash >>> 15;
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0xc2b2_ae35);
  return hash ^ (hash >>> 13);
}
