import { lowerBound } from '@quorate/base';

const chunkLengthMax = 512;

const digitsMax = String(Number.MAX_SAFE_INTEGER).length;

/** Returns a text that has the order of the revisions. */
export const sortableRevision = (revision: number): string => String(revision).padStart(digitsMax, '0');

interface Chunk<Entry> {
  readonly keys: string[];
  readonly entries: Entry[];
}

/** A sorted map. The keys are in chunks, so that a change moves few of them, also if there are millions. */
export class SortedEntries<Entry> {
  private chunks: Chunk<Entry>[] = [];
  private count = 0;
  /** Counts the changes that may move keys. */
  private moves = 0;

  get size(): number {
    return this.count;
  }

  get(key: string): Entry | undefined {
    const chunk = this.chunks[this.chunkOf(key)];
    if (chunk === undefined) return undefined;
    const at = lowerBound(chunk.keys, key);
    return chunk.keys[at] === key ? chunk.entries[at] : undefined;
  }

  /** @returns the entry that the key had before */
  set(key: string, entry: Entry): Entry | undefined {
    if (this.append(key, entry)) return undefined;
    const index = this.chunkOf(key);
    const chunk = this.chunks[index];
    if (chunk === undefined) {
      this.chunks.push({ keys: [key], entries: [entry] });
      this.count++;
      return undefined;
    }
    const { keys, entries } = chunk;
    const at = lowerBound(keys, key);
    if (keys[at] === key) {
      const before = entries[at];
      entries[at] = entry;
      return before;
    }
    this.moves++;
    keys.splice(at, 0, key);
    entries.splice(at, 0, entry);
    this.count++;
    if (keys.length > chunkLengthMax) {
      // Keys that arrive in order fill the chunks completely.
      const half = at === keys.length - 1 ? at : keys.length >> 1;
      this.chunks.splice(index + 1, 0, { keys: keys.splice(half), entries: entries.splice(half) });
    }
    return undefined;
  }

  /**
   * The keys of a listing arrive in order and need no search.
   * @returns false if the key does not fit at the end of the last chunk
   */
  private append(key: string, entry: Entry): boolean {
    const last = this.chunks.at(-1);
    if (last === undefined || last.keys.length === chunkLengthMax || key <= (last.keys.at(-1) as string)) return false;
    last.keys.push(key);
    last.entries.push(entry);
    this.count++;
    return true;
  }

  /** @returns the entry that the key had */
  delete(key: string): Entry | undefined {
    const index = this.chunkOf(key);
    const chunk = this.chunks[index];
    if (chunk === undefined) return undefined;
    const at = lowerBound(chunk.keys, key);
    if (chunk.keys[at] !== key) return undefined;
    this.moves++;
    chunk.keys.splice(at, 1);
    const [entry] = chunk.entries.splice(at, 1);
    if (chunk.keys.length === 0) this.chunks.splice(index, 1);
    this.count--;
    return entry;
  }

  /** Takes over the entries of another map, which must not be used afterwards. */
  replaceWith(other: SortedEntries<Entry>): void {
    [this.chunks, this.count] = [other.chunks, other.count];
    this.moves++;
  }

  /**
   * Returns the entries from `from` on, up to `end`, which is excluded; undefined means no end. If the map changes, the
   * iteration continues after its last key.
   */
  *range(from = '', end?: string): Generator<Entry, void, undefined> {
    let [start, moves, index, at] = [from, -1, 0, 0];
    for (let isAfterStart = false; ; isAfterStart = true) {
      if (moves !== this.moves) {
        const first = isAfterStart ? `${start}\0` : start;
        [moves, index] = [this.moves, this.chunkOf(first)];
        at = lowerBound(this.chunks[index]?.keys ?? [], first);
      }
      if (at === this.chunks[index]?.keys.length) [index, at] = [index + 1, 0];
      const chunk = this.chunks[index];
      if (chunk === undefined) return;
      start = chunk.keys[at] as string;
      if (end !== undefined && start >= end) return;
      yield chunk.entries[at++] as Entry;
    }
  }

  /** Returns the index of the only chunk that can contain the key. */
  private chunkOf(key: string): number {
    let [low, high] = [0, this.chunks.length - 1];
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (((this.chunks[middle] as Chunk<Entry>).keys[0] as string) <= key) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
