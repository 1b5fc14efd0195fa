import { allocateUnsafe, emptyBytes, type MaybeSplit } from '@quorate/base';

/** Reading a longer record costs little more than sending it. */
const recordBytesMax = 1024;
const ringBytesPerSlot = 256;
const Field = { main: 0, start: 1, length: 2, count: 3 } as const;

/**
 * Keeps the short records of the last updates in a ring, while watchers ask for previous values. A key that was updated
 * is often updated again soon, as a heartbeat is, and its previous value then needs no page. Only the first record of a
 * revision is kept.
 */
export class RecentUpdates {
  private readonly slotCount: number;
  private ring = emptyBytes;
  /** The revision selects the slot. */
  private slots = new Float64Array(0);
  /** Positions count all bytes that have passed through the ring. */
  private end = 0;
  /** The ring is freed at this position, when all its bytes have been replaced since the last {@link get}. */
  private wantedUntil = 0;

  constructor(slotCount: number) {
    this.slotCount = slotCount;
  }

  add(main: number, sub: number, record: MaybeSplit): void {
    const { length } = record;
    if (this.end >= this.wantedUntil || length > recordBytesMax || sub !== 0 || !(record instanceof Uint8Array)) return;
    if (this.ring.length === 0) this.resize(this.slotCount);
    const { ring, slots } = this;
    if (length > ring.length) return;
    const rest = ring.length - (this.end % ring.length);
    const start = length > rest ? this.end + rest : this.end;
    ring.set(record, start % ring.length);
    const at = (main % this.slotCount) * Field.count;
    slots[at + Field.main] = main;
    slots[at + Field.start] = start;
    slots[at + Field.length] = length;
    this.end = start + length;
    if (this.end >= this.wantedUntil) this.resize(0);
  }

  /** The result is valid until the next {@link add}. */
  get(main: number, sub: number): Uint8Array | undefined {
    const { ring, slots, end } = this;
    this.wantedUntil = end + this.slotCount * ringBytesPerSlot;
    const at = (main % this.slotCount) * Field.count;
    if (ring.length === 0 || sub !== 0 || slots[at + Field.main] !== main) return undefined;
    const start = slots[at + Field.start] as number;
    if (end - start > ring.length) return undefined;
    const offset = start % ring.length;
    return ring.subarray(offset, offset + (slots[at + Field.length] as number));
  }

  private resize(slotCount: number): void {
    this.ring = allocateUnsafe(slotCount * ringBytesPerSlot);
    this.slots = new Float64Array(slotCount * Field.count);
  }
}
