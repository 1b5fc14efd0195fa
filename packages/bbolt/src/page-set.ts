/** A set of page ids. */
export class PageSet {
  private words: Uint32Array;
  size = 0;

  /** @param bound the set has room for the ids below this one before it must grow */
  constructor(bound = 0) {
    this.words = new Uint32Array((bound >>> 5) + 1);
  }

  has(id: number): boolean {
    return ((this.words[id >>> 5] ?? 0) & (1 << (id & 31))) !== 0;
  }

  /** Yields the ids in ascending order, except those that `other` has. */
  *ids(other?: PageSet): Generator<number, void, undefined> {
    for (let word = 0; word < this.words.length; word++) {
      for (let bits = (this.words[word] as number) & ~(other?.words[word] ?? 0); bits !== 0; bits &= bits - 1) {
        yield word * 32 + 31 - Math.clz32(bits & -bits);
      }
    }
  }

  /** @returns false when the id was already in the set. */
  add(id: number): boolean {
    if (this.has(id)) return false;
    this.words = withRoom(this.words, id >>> 5);
    this.words[id >>> 5] = (this.words[id >>> 5] as number) | (1 << (id & 31));
    this.size += 1;
    return true;
  }

  delete(id: number): void {
    if (!this.has(id)) return;
    this.words[id >>> 5] = (this.words[id >>> 5] as number) & ~(1 << (id & 31));
    this.size -= 1;
  }

  copy(): PageSet {
    const copy = new PageSet();
    copy.words = this.words.slice();
    copy.size = this.size;
    return copy;
  }
}

/** Returns the array, or a longer copy if it has no element `index`. */
export function withRoom(words: Uint32Array, index: number): Uint32Array {
  if (index < words.length) return words;
  const longer = new Uint32Array(index + (index >>> 2) + 64);
  longer.set(words);
  return longer;
}
