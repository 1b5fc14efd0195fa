import { assert } from '@quorate/base';
import { PageSet } from './page-set.ts';

/** Pages that a committed transaction stopped using, as pairs (id, count), and the transaction that allocated each. */
interface Pending {
  readonly txid: number;
  readonly runs: readonly number[];
  readonly allocatedBy: readonly number[];
  /**
   * An open read transaction that can reach some of these pages. While it is open, the batch need not be checked again.
   */
  readonly blockedBy: number;
}

const pruneSizeMin = 4096;

/**
 * The pages that can be written. Free pages are in a bitmap and are allocated from front to back, so that the pages of
 * a commit are adjacent. Pending pages wait because an open read transaction may still reach them. Held pages wait
 * because a kept commit uses them.
 */
export class FreePages {
  private words = new Uint32Array(64);
  private nextWord = 0;
  /** There is no run of this many free pages. */
  private missingRunLength = Number.POSITIVE_INFINITY;
  /** For each length, the word before which no run of this length begins. */
  private readonly firstRunWords = new Map<number, number>();
  /** Single pages are taken from the front as well, instead of after the previous one. */
  private prefersFront = false;
  private pending: Pending[] = [];
  /** The transaction that allocated each page. It is recorded only while an older read transaction is open. */
  private allocatedBy = new Map<number, number>();
  private newestAllocator = 0;
  private pruneSize = pruneSizeMin;
  /** Counts the open read transactions of each txid. */
  private readonly readers = new Map<number, number>();
  /** The pages of each kept commit. */
  private kept: readonly PageSet[] = [];
  private readonly held = new PageSet();
  freeCount = 0;
  pendingCount = 0;

  /** Makes the pages available. They must not be free already. */
  add(id: number, count: number): void {
    this.grow(id + count);
    for (let i = id; i < id + count; i++) {
      const bit = 1 << (i & 31);
      // The message is built only on failure: it costs more than the rest of the loop.
      if (((this.words[i >>> 5] as number) & bit) !== 0) assert(false, `page ${i} is freed twice`);
      this.words[i >>> 5] = (this.words[i >>> 5] as number) | bit;
    }
    this.freeCount += count;
    this.missingRunLength = Number.POSITIVE_INFINITY;
    if (this.firstRunWords.size > 0) this.firstRunWords.clear();
    if (this.prefersFront) this.nextWord = Math.min(this.nextWord, id >>> 5);
  }

  /** Does the same as {@link add}, unless a kept commit uses the pages. */
  addOrHold(id: number, count: number): void {
    if (!this.isKept(id)) this.add(id, count);
    else for (let i = id; i < id + count; i++) this.held.add(i);
  }

  /** Holds the pages in these sets when they become free, and frees the other held pages. */
  holdPagesOf(kept: readonly PageSet[]): void {
    this.kept = kept;
    if (this.held.size === 0) return;
    for (const id of this.held.ids(kept[0])) {
      if (this.isKept(id)) continue;
      this.held.delete(id);
      this.add(id, 1);
    }
  }

  get heldCount(): number {
    return this.held.size;
  }

  private isKept(id: number): boolean {
    for (const used of this.kept) if (used.has(id)) return true;
    return false;
  }

  preferFront(prefersFront: boolean): void {
    this.prefersFront = prefersFront;
    if (prefersFront) this.nextWord = 0;
  }

  /** Returns the id after the last page below `highWaterMark` that is in use or pending. */
  endOfUsed(highWaterMark: number): number {
    let end = highWaterMark;
    while (this.has(end - 1)) end -= end % 32 === 0 && this.words[end / 32 - 1] === 0xffff_ffff ? 32 : 1;
    return end;
  }

  /** Forgets the pages from `end` up to `highWaterMark`, which must be the last ones and all free. */
  removeEnd(end: number, highWaterMark: number): void {
    this.words[end >>> 5] = (this.words[end >>> 5] as number) & ~(-1 << (end & 31));
    this.words.fill(0, (end >>> 5) + 1);
    this.freeCount -= highWaterMark - end;
  }

  has(id: number): boolean {
    return ((this.words[id >>> 5] ?? 0) & (1 << (id & 31))) !== 0;
  }

  /**
   * Allocates `count` adjacent pages for transaction `txid`.
   * @returns the id of the first one, or 0 when there is no such run.
   */
  allocate(count: number, txid: number): number {
    if (count > this.freeCount || count >= this.missingRunLength) return 0;
    const id = count === 1 ? this.findOne() : this.findRun(count);
    if (id === 0) {
      this.missingRunLength = count;
      return 0;
    }
    for (let i = id; i < id + count; i++) this.words[i >>> 5] = (this.words[i >>> 5] as number) & ~(1 << (i & 31));
    this.freeCount -= count;
    this.recordAllocation(id, txid);
    return id;
  }

  /** Records which transaction allocated a page. Also called for pages after the high-water mark. */
  recordAllocation(id: number, txid: number): void {
    if (this.readers.size === 0) return;
    this.allocatedBy.set(id, txid);
    this.newestAllocator = Math.max(this.newestAllocator, txid);
  }

  /** Adds the runs (pairs of id and count) that the committed transaction `txid` stopped using. */
  addPending(txid: number, runs: readonly number[]): void {
    const allocatedBy: number[] = [];
    for (let i = 0; i < runs.length; i += 2) {
      const id = runs[i] as number;
      allocatedBy.push(this.allocatedBy.get(id) ?? 0);
      this.allocatedBy.delete(id);
      this.pendingCount += runs[i + 1] as number;
    }
    if (runs.length > 0) this.pending.push({ txid, runs, allocatedBy, blockedBy: -1 });
    this.releasePending();
  }

  /** Frees the pending pages that no open read transaction can reach. */
  releasePending(): void {
    this.prune();
    const remaining: Pending[] = [];
    for (const batch of this.pending) {
      const kept = this.readers.has(batch.blockedBy) ? batch : this.releaseBatch(batch);
      if (kept !== undefined) remaining.push(kept);
    }
    this.pending = remaining;
  }

  openReader(txid: number): void {
    this.readers.set(txid, (this.readers.get(txid) ?? 0) + 1);
  }

  closeReader(txid: number): void {
    const count = this.readers.get(txid);
    assert(count !== undefined, 'an unknown read transaction is closed');
    if (count > 1) this.readers.set(txid, count - 1);
    else this.readers.delete(txid);
  }

  get readerCount(): number {
    let count = 0;
    for (const some of this.readers.values()) count += some;
    return count;
  }

  /**
   * Returns the ids of all free, pending and held pages in ascending order, which are the content of a stored list of
   * free pages.
   * @param otherRuns further pages, as pairs of id and count
   */
  ids(otherRuns: readonly number[] = []): number[] {
    const ids = [...this.held.ids()];
    for (let word = 0; word < this.words.length; word++) {
      if (this.words[word] === 0) continue;
      for (let id = word * 32; id < word * 32 + 32; id++) if (this.has(id)) ids.push(id);
    }
    for (const runs of [...this.pending.map((batch) => batch.runs), otherRuns]) {
      for (let i = 0; i < runs.length; i += 2) {
        for (let k = 0; k < (runs[i + 1] as number); k++) ids.push((runs[i] as number) + k);
      }
    }
    return ids.sort((a, b) => a - b);
  }

  private releaseBatch({ txid, runs, allocatedBy }: Pending): Pending | undefined {
    const keptRuns: number[] = [];
    const keptAllocatedBy: number[] = [];
    let blockedBy = -1;
    const readers = [...this.readers.keys()].filter((reader) => reader < txid);
    for (let i = 0; i < runs.length; i += 2) {
      const [id, count, allocator] = [runs[i] as number, runs[i + 1] as number, allocatedBy[i / 2] as number];
      const blockingReader = readers.find((reader) => reader >= allocator);
      if (blockingReader !== undefined) {
        blockedBy = blockingReader;
        keptRuns.push(id, count);
        keptAllocatedBy.push(allocator);
      } else {
        this.addOrHold(id, count);
        this.pendingCount -= count;
      }
    }
    return keptRuns.length === 0 ? undefined : { txid, runs: keptRuns, allocatedBy: keptAllocatedBy, blockedBy };
  }

  /**
   * Forgets allocations that are not newer than the oldest open read transaction: they have the same effect as unknown
   * ones.
   */
  private prune(): void {
    const oldest = Math.min(...this.readers.keys());
    // A map that lives long would leave its tables as garbage in the old generation, which V8 seldom collects.
    if (oldest >= this.newestAllocator && this.allocatedBy.size > 0) this.allocatedBy = new Map();
    if (this.allocatedBy.size <= this.pruneSize) return;
    for (const [id, allocator] of this.allocatedBy) if (allocator <= oldest) this.allocatedBy.delete(id);
    this.pruneSize = Math.max(pruneSizeMin, this.allocatedBy.size * 2);
  }

  private findOne(): number {
    const { words } = this;
    for (let checked = 0; checked <= words.length; checked++) {
      if (this.nextWord >= words.length) this.nextWord = 0;
      const word = words[this.nextWord] as number;
      if (word !== 0) return this.nextWord * 32 + 31 - Math.clz32(word & -word);
      this.nextWord += 1;
    }
    return 0;
  }

  private findRun(count: number): number {
    const { words } = this;
    let run = 0;
    for (let word = this.firstRunWords.get(count) ?? 0; word < words.length; word++) {
      const bits = words[word] as number;
      if (bits === 0) {
        run = 0;
        continue;
      }
      for (let bit = 0; bit < 32; bit++) {
        run = (bits & (1 << bit)) === 0 ? 0 : run + 1;
        if (run < count) continue;
        const id = word * 32 + bit - count + 1;
        this.firstRunWords.set(count, id >>> 5);
        return id;
      }
    }
    return 0;
  }

  private grow(pages: number): void {
    if (pages <= this.words.length * 32) return;
    const words = new Uint32Array(Math.ceil(pages / 32) * 2);
    words.set(this.words);
    this.words = words;
  }
}
