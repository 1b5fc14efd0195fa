const recentMax = 1024;

/**
 * A map whose entries are in the order of their last `set`. V8 keeps a deleted entry in its hash chain until it
 * rebuilds the table, so deleting and setting one key of a large `Map` gets slower each time. Here that happens in a
 * small map.
 */
export class RecencyMap<Key, Value> {
  private readonly older = new Map<Key, Value>();
  private readonly recent = new Map<Key, Value>();

  get size(): number {
    return this.older.size + this.recent.size;
  }

  get(key: Key): Value | undefined {
    return this.recent.get(key) ?? this.older.get(key);
  }

  /** Makes the entry the newest one. */
  set(key: Key, value: Value): void {
    this.delete(key);
    if (this.recent.size >= recentMax) {
      for (const entry of this.recent) this.older.set(...entry);
      this.recent.clear();
    }
    this.recent.set(key, value);
  }

  /** Changes the value of an existing entry, which keeps its position. */
  replace(key: Key, value: Value): void {
    (this.recent.has(key) ? this.recent : this.older).set(key, value);
  }

  delete(key: Key): void {
    if (!this.recent.delete(key)) this.older.delete(key);
  }

  clear(): void {
    this.older.clear();
    this.recent.clear();
  }

  /** The oldest entry is the first. A loop may delete and replace entries. */
  *[Symbol.iterator](): Generator<[Key, Value]> {
    yield* this.older;
    yield* this.recent;
  }
}
