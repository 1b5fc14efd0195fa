/**
 * Stores the older revisions of all keys in one pool. The history of a key is a chain of blocks, newest first, with the
 * capacities 2, 8, 32, 128, 512, 512 …
 *
 * A key that is overwritten once needs 40 bytes. A key that is overwritten a million times needs about 12 bytes per
 * revision, and a search visits few blocks and does a binary search in one of them.
 *
 * A block has this layout, in words of 8 bytes that a Float64Array and an Int32Array share:
 *
 *     word 0        i32 previous (older) block, 0 for none | i32 index of the capacity
 *     word 1        i32 end of the used entries            | i32 start: the entries before it are compacted
 *     words 2…      f64 main revision of each entry, ascending
 *     words 2+cap…  i32 of each entry: sub << 1 | tombstone
 *
 * The number chunk << 16 | word identifies a block. The number 0 means no block.
 */
const chunkWordBits = 16;
const chunkWords = 1 << chunkWordBits;
const wordMask = chunkWords - 1;
const capacities = new Int32Array([2, 8, 32, 128, 512]);
const largestClass = capacities.length - 1;

function capacityOf(index: number): number {
  return capacities[index] as number;
}

/** Receives the revisions that a compaction removes. */
export interface DroppedRevisions {
  drop(main: number, sub: number, isTombstone: boolean): void;
}

export class RevisionHistory {
  /** The size of the blocks that are in use. */
  usedBytes = 0;
  private readonly floats: Float64Array[] = [];
  private readonly ints: Int32Array[] = [];
  private readonly freeBlocks: number[][] = capacitiesAsLists();
  private openPosition = chunkWords;
  /** Holds the first blocks of the chains that a compaction has detached. */
  private readonly detached: number[] = [];
  /** {@link findAt} sets these fields to the revision that it has found. */
  foundMain = 0;
  foundSub = 0;
  foundTombstone = false;
  /** The number of entries after the one that {@link findAt} has found. */
  laterCount = 0;

  /** Returns the size of the pool in bytes. */
  get bytes(): number {
    return this.floats.length * chunkWords * 8;
  }

  /** Adds a revision that is newer than all others of the chain. Returns the new first block of the chain. */
  push(head: number, main: number, sub: number, isTombstone: boolean): number {
    let block = head;
    let index = 0;
    if (head === 0) block = this.allocate(0, 0);
    else {
      const ints = this.ints[head >>> chunkWordBits] as Int32Array;
      const at = (head & wordMask) << 1;
      const classIndex = ints[at + 1] as number;
      index = ints[at + 2] as number;
      if (index === capacityOf(classIndex)) {
        block = this.allocate(classIndex < largestClass ? classIndex + 1 : largestClass, head);
        index = 0;
      }
    }
    const word = block & wordMask;
    const ints = this.ints[block >>> chunkWordBits] as Int32Array;
    const capacity = capacityOf(ints[(word << 1) + 1] as number);
    (this.floats[block >>> chunkWordBits] as Float64Array)[word + 2 + index] = main;
    ints[((word + 2 + capacity) << 1) + index] = (sub << 1) | (isTombstone ? 1 : 0);
    ints[(word << 1) + 2] = index + 1;
    return block;
  }

  /** Finds the newest revision with main <= `atMain`. Returns false when there is none. */
  findAt(head: number, atMain: number): boolean {
    for (let block = head, later = 0; block !== 0;) {
      const word = block & wordMask;
      const floats = this.floats[block >>> chunkWordBits] as Float64Array;
      const ints = this.ints[block >>> chunkWordBits] as Int32Array;
      const end = ints[(word << 1) + 2] as number;
      const start = ints[(word << 1) + 3] as number;
      if (start < end && (floats[word + 2 + start] as number) <= atMain) {
        const index = lastAtOrBelow(floats, word + 2, start, end, atMain);
        this.load(floats, ints, word, index);
        this.laterCount = later + end - 1 - index;
        return true;
      }
      later += end - start;
      block = ints[word << 1] as number;
    }
    return false;
  }

  /** Visits every entry with main <= `atMain`, newest first, until `visit` returns false. */
  forEach(
    head: number,
    visit: (main: number, sub: number, isTombstone: boolean) => boolean,
    atMain = Number.POSITIVE_INFINITY,
  ): void {
    for (let block = head; block !== 0;) {
      const word = block & wordMask;
      const floats = this.floats[block >>> chunkWordBits] as Float64Array;
      const ints = this.ints[block >>> chunkWordBits] as Int32Array;
      const start = ints[(word << 1) + 3] as number;
      const end = ints[(word << 1) + 2] as number;
      const hasAny = start < end && (floats[word + 2 + start] as number) <= atMain;
      for (let i = hasAny ? lastAtOrBelow(floats, word + 2, start, end, atMain) : -1; i >= start; i--) {
        this.load(floats, ints, word, i);
        if (!visit(this.foundMain, this.foundSub, this.foundTombstone)) return;
      }
      block = ints[word << 1] as number;
    }
  }

  /**
   * Removes the entries that a compaction at `atMain` drops. The key must have a newer revision than the chain.
   * @param keepNewest true when the newest entry <= `atMain` is the state at `atMain`, and false when the newest
   * revision of the key is
   * @returns the new first block of the chain
   */
  compact(head: number, atMain: number, keepNewest: boolean, dropped: DroppedRevisions): number {
    for (let block = head, newer = 0; block !== 0;) {
      const word = block & wordMask;
      const floats = this.floats[block >>> chunkWordBits] as Float64Array;
      const ints = this.ints[block >>> chunkWordBits] as Int32Array;
      const previous = ints[word << 1] as number;
      const start = ints[(word << 1) + 3] as number;
      const end = ints[(word << 1) + 2] as number;
      if (start === end || (floats[word + 2 + start] as number) > atMain) {
        newer = block;
        block = previous;
        continue;
      }
      const newest = lastAtOrBelow(floats, word + 2, start, end, atMain);
      const keepFrom = this.firstKept(floats, ints, word, start, newest, atMain, keepNewest);
      // If the revision deletes the key and creates it again, its tombstone may be the last entry of the older block.
      if (keepFrom === start && this.findAt(previous, atMain) && this.foundTombstone && this.foundMain === atMain) {
        newer = block;
        block = previous;
        continue;
      }
      for (let i = start; i < keepFrom; i++) this.report(floats, ints, word, i, dropped);
      this.detach(previous);
      ints[word << 1] = 0;
      if (keepFrom < end) {
        ints[(word << 1) + 3] = keepFrom;
        return head;
      }
      this.release(block);
      if (newer === 0) return 0;
      (this.ints[newer >>> chunkWordBits] as Int32Array)[(newer & wordMask) << 1] = 0;
      return head;
    }
    return head;
  }

  /** Detaches a whole chain. {@link releaseDetached} frees it. */
  detach(head: number): void {
    if (head !== 0) this.detached.push(head);
  }

  /**
   * Frees at most `blocks` detached blocks and reports their entries. The limit is necessary because a key can have any
   * number of blocks.
   * @returns true when all are freed
   */
  releaseDetached(blocks: number, dropped: DroppedRevisions): boolean {
    const { detached } = this;
    for (let released = 0; released < blocks; released++) {
      const block = detached.pop();
      if (block === undefined) return true;
      const word = block & wordMask;
      const floats = this.floats[block >>> chunkWordBits] as Float64Array;
      const ints = this.ints[block >>> chunkWordBits] as Int32Array;
      const end = ints[(word << 1) + 2] as number;
      for (let i = ints[(word << 1) + 3] as number; i < end; i++) this.report(floats, ints, word, i, dropped);
      this.detach(ints[word << 1] as number);
      this.release(block);
    }
    return detached.length === 0;
  }

  /** Returns the index of the first entry that remains. `newest` is the newest entry at or below `atMain`. */
  private firstKept(
    floats: Float64Array,
    ints: Int32Array,
    word: number,
    start: number,
    newest: number,
    atMain: number,
    keepNewest: boolean,
  ): number {
    let keepFrom = newest + 1;
    this.load(floats, ints, word, newest);
    // A tombstone at the compacted revision remains, so that a watch from this revision still receives the delete.
    if (this.foundTombstone ? this.foundMain === atMain : keepNewest) keepFrom = newest;
    if (keepFrom === newest && newest > start) {
      this.load(floats, ints, word, newest - 1);
      if (this.foundTombstone && this.foundMain === atMain) keepFrom = newest - 1;
    }
    return keepFrom;
  }

  private load(floats: Float64Array, ints: Int32Array, word: number, index: number): void {
    const capacity = capacityOf(ints[(word << 1) + 1] as number);
    const packed = ints[((word + 2 + capacity) << 1) + index] as number;
    this.foundMain = floats[word + 2 + index] as number;
    this.foundSub = packed >>> 1;
    this.foundTombstone = (packed & 1) === 1;
  }

  private report(floats: Float64Array, ints: Int32Array, word: number, index: number, dropped: DroppedRevisions): void {
    this.load(floats, ints, word, index);
    dropped.drop(this.foundMain, this.foundSub, this.foundTombstone);
  }

  private allocate(classIndex: number, previous: number): number {
    let block = (this.freeBlocks[classIndex] as number[]).pop();
    const words = wordsOf(classIndex);
    this.usedBytes += words * 8;
    if (block === undefined) {
      if (this.openPosition + words > chunkWords) {
        const floats = new Float64Array(chunkWords);
        this.floats.push(floats);
        this.ints.push(new Int32Array(floats.buffer));
        // Word 0 of the first chunk stays unused, because the number 0 means no block.
        this.openPosition = this.floats.length === 1 ? 1 : 0;
      }
      block = ((this.floats.length - 1) << chunkWordBits) | this.openPosition;
      this.openPosition += words;
    }
    const ints = this.ints[block >>> chunkWordBits] as Int32Array;
    const at = (block & wordMask) << 1;
    ints[at] = previous;
    ints[at + 1] = classIndex;
    ints[at + 2] = 0;
    ints[at + 3] = 0;
    return block;
  }

  private release(block: number): void {
    const classIndex = (this.ints[block >>> chunkWordBits] as Int32Array)[((block & wordMask) << 1) + 1] as number;
    (this.freeBlocks[classIndex] as number[]).push(block);
    this.usedBytes -= wordsOf(classIndex) * 8;
  }
}

function wordsOf(classIndex: number): number {
  const capacity = capacityOf(classIndex);
  return 2 + capacity + ((capacity + 1) >> 1);
}

function capacitiesAsLists(): number[][] {
  return Array.from(capacities, () => []);
}

/**
 * Returns the index of the last entry in [start, end) that is <= `value`. The entries ascend, and the first one must
 * be <= `value`.
 */
function lastAtOrBelow(floats: Float64Array, base: number, start: number, end: number, value: number): number {
  let low = start;
  let high = end - 1;
  while (low < high) {
    const middle = (low + high + 1) >>> 1;
    if ((floats[base + middle] as number) <= value) low = middle;
    else high = middle - 1;
  }
  return low;
}
