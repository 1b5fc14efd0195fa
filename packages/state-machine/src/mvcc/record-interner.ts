/** Smaller records are not shared, because the entry would cost too much for what it saves. */
const internedBytesMin = 8 * 1024;
/** The interner removes entries of collected records when it has at least this many entries. */
const sweepCountMin = 256;

/**
 * Shares large records that are still in use, for example by a slow watcher. A record is then in memory once, no matter
 * how often it is read.
 *
 * The interner holds weak references, so it does not keep any record in memory.
 */
export class RecordInterner {
  private readonly references = new Map<string, WeakRef<Uint8Array>>();
  private sweepCount = sweepCountMin;

  /** Returns the number of entries, including some whose record is already collected. */
  get count(): number {
    return this.references.size;
  }

  /** Returns the copy of the record that is already in use, or else the given record. */
  intern(main: number, sub: number, record: Uint8Array): Uint8Array {
    if (record.length < internedBytesMin) return record;
    const name = `${main}_${sub}`;
    const existing = this.references.get(name)?.deref();
    if (existing !== undefined) return existing;
    if (this.references.size >= this.sweepCount) this.sweep();
    this.references.set(name, new WeakRef(record));
    return record;
  }

  private sweep(): void {
    for (const [name, record] of this.references) if (record.deref() === undefined) this.references.delete(name);
    this.sweepCount = Math.max(sweepCountMin, this.references.size * 2);
  }
}
