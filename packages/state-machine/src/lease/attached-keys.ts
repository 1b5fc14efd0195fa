/** A set of latin1 keys that never changes. */
export interface KeySet {
  has(key: string): boolean;
}

/** To check this many keys again is as fast as to remember the result. */
const uncachedKeysMax = 16;
/** Each user has a set for reads and a set for writes, and each change of users or roles replaces all sets. */
const cachedSetsMax = 16;

/** The keys of a lease, as latin1 strings in the order of their attachment. */
export class AttachedKeys implements Iterable<string> {
  private readonly keys: Set<string>;
  /** Has, for each set that was checked lately, a key that is not in that set, or undefined if all keys are in it. */
  private outsiders: Map<KeySet, string | undefined> | undefined = undefined;

  constructor(keys?: Iterable<string>) {
    this.keys = new Set(keys);
  }

  get size(): number {
    return this.keys.size;
  }

  [Symbol.iterator](): Iterator<string> {
    return this.keys.values();
  }

  toArray(): string[] {
    return [...this.keys];
  }

  add(key: string): void {
    this.keys.add(key);
    if (this.outsiders === undefined) return;
    for (const [set, outsider] of this.outsiders)
      if (outsider === undefined && !set.has(key)) this.outsiders.set(set, key);
  }

  delete(key: string): void {
    this.keys.delete(key);
  }

  /** Tells whether the set has all keys. Every put and renewal of a user asks, so a repeated call visits no key. */
  isWithin(set: KeySet): boolean {
    if (this.outsiders?.has(set)) {
      const known = this.outsiders.get(set);
      if (known === undefined || this.keys.has(known)) return known === undefined;
    }
    const outsider = this.keys.values().find((key) => !set.has(key));
    if (this.keys.size > uncachedKeysMax || this.outsiders !== undefined) this.remember(set, outsider);
    return outsider === undefined;
  }

  private remember(set: KeySet, outsider: string | undefined): void {
    this.outsiders ??= new Map();
    this.outsiders.set(set, outsider);
    if (this.outsiders.size > cachedSetsMax) this.outsiders.delete(this.outsiders.keys().next().value as KeySet);
  }
}
