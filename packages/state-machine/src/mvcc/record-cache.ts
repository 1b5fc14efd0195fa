/** The cache does not keep larger records, which also limits its size in bytes. */
const recordBytesMax = 2048;

/**
 * Caches the records that single-key reads found last. A hit avoids the search through the database's pages.
 *
 * The key's id selects the slot, and each slot holds one record. Entries need no invalidation, because the record of a
 * revision never changes. The cache copies records, because a view of the backend's bytes could keep a whole page in
 * memory.
 */
export class RecordCache {
  private readonly mask: number;
  private readonly mains: Float64Array;
  private readonly subs: Int32Array;
  private readonly records: (Uint8Array | undefined)[];

  /** @param slots must be a power of two */
  constructor(slots: number) {
    this.mask = slots - 1;
    this.mains = new Float64Array(slots);
    this.subs = new Int32Array(slots);
    this.records = new Array(slots).fill(undefined);
  }

  get(id: number, main: number, sub: number): Uint8Array | undefined {
    const slot = id & this.mask;
    return this.mains[slot] === main && this.subs[slot] === sub ? this.records[slot] : undefined;
  }

  set(id: number, main: number, sub: number, record: Uint8Array): void {
    if (record.length > recordBytesMax) return;
    const slot = id & this.mask;
    this.mains[slot] = main;
    this.subs[slot] = sub;
    this.records[slot] = new Uint8Array(record);
  }
}
