import type { HeaderField } from './header-field.ts';

/**
 * The dynamic table of one direction of a connection (RFC 7541 section 2.3.2). The newest entry comes first, and the
 * size is limited.
 */
export class DynamicTable {
  /** The maximum size of all entries together, in bytes. */
  sizeMax: number;
  size = 0;
  count = 0;
  /** It changes with every insertion and every eviction. While it is the same, an index refers to the same field. */
  generation = 0;
  private ring: (HeaderField | undefined)[] = new Array(16).fill(undefined);
  /** The index of the newest entry in `ring`. */
  private head = 0;

  constructor(sizeMax: number) {
    this.sizeMax = sizeMax;
  }

  /** Returns an entry by its age; the newest one has age 0. The caller has checked that `age < count`. */
  at(age: number): HeaderField {
    return this.ring[(this.head - age) & (this.ring.length - 1)] as HeaderField;
  }

  /** Adds a field and evicts old ones. A field that is larger than the table empties it (section 4.4). */
  add(field: HeaderField): void {
    this.generation++;
    this.evictTo(this.sizeMax - field.size);
    if (field.size > this.sizeMax) return;
    if (this.count === this.ring.length) this.grow();
    this.head = (this.head + 1) & (this.ring.length - 1);
    this.ring[this.head] = field;
    this.count++;
    this.size += field.size;
  }

  resize(sizeMax: number): void {
    this.generation++;
    this.sizeMax = sizeMax;
    this.evictTo(sizeMax);
  }

  private evictTo(size: number): void {
    while (this.size > size && this.count > 0) {
      const oldest = (this.head - this.count + 1) & (this.ring.length - 1);
      this.size -= (this.ring[oldest] as HeaderField).size;
      this.ring[oldest] = undefined;
      this.count--;
    }
  }

  private grow(): void {
    const larger: (HeaderField | undefined)[] = new Array(this.ring.length * 2).fill(undefined);
    for (let age = 0; age < this.count; age++) larger[this.count - 1 - age] = this.at(age);
    this.ring = larger;
    this.head = this.count - 1;
  }
}
