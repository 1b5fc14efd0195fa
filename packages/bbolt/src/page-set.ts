/** A set of page ids below a limit. */
export class PageSet {
  private readonly words: Uint32Array;
  size = 0;

  constructor(bound: number) {
    this.words = new Uint32Array((bound >>> 5) + 1);
  }

  has(id: number): boolean {
    return ((this.words[id >>> 5] as number) & (1 << (id & 31))) !== 0;
  }

  /** Yields the ids in ascending order. */
  *ids(): Generator<number, void, undefined> {
    for (let word = 0; word < this.words.length; word++) {
      for (let bits = this.words[word] as number; bits !== 0; bits &= bits - 1) {
        yield word * 32 + 31 - Math.clz32(bits & -bits);
      }
    }
  }

  /** @returns false when the id was already in the set. */
  add(id: number): boolean {
    if (this.has(id)) return false;
    this.words[id >>> 5] = (this.words[id >>> 5] as number) | (1 << (id & 31));
    this.size += 1;
    return true;
  }
}
