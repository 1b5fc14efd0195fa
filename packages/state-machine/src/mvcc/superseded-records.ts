import { lowerBound } from '@quorate/base';

/** A record takes these bytes in its page besides the KeyValue: its revision and the header of a leaf element. */
export const recordOverheadBytes = 17 + 16;
/** Two marks are at least this many bytes apart, so the marks need a thousandth of the size of the history. */
export const markBytes = 16 * 1024;
const chunkBits = 12;
const chunkMask = (1 << chunkBits) - 1;

/**
 * Counts the bytes that compactions can free. A compaction at or after a revision frees the records that this revision
 * has overwritten or deleted, and a compaction after it frees its tombstones.
 *
 * The total is exact. Marks relate it to revisions, so the share of a compaction is too low by less than
 * {@link markBytes}.
 */
export class SupersededRecords {
  /** Counts all superseded records since the store was opened, including those that it has loaded. */
  totalBytes = 0;
  /** Counts the part of {@link totalBytes} that is compacted. The pages become free later. */
  compactedBytes = 0;
  /** The sum of {@link liveBytes} over all keys. */
  allLiveBytes = 0;
  /** Receives each change of a key, with its {@link liveBytes} before and after the change. */
  onResize: ((id: number, previousBytes: number, bytes: number) => void) | undefined = undefined;
  /** Holds the size of the current record of each key by its id, or 0 for a deleted key. */
  private readonly sizes: Uint32Array[] = [];
  /** A compaction at `markRevisions[i]` raises {@link compactedBytes} to `markTotals[i]`. Both ascend. */
  private readonly markRevisions: number[] = [];
  private readonly markTotals: number[] = [];
  /** A compaction at this revision frees all of {@link totalBytes}. */
  private lastRevision = 0;
  private unmarkedBytes = 0;
  /** These tombstones are of the newest revision, so no compaction can free them yet. */
  private tombstoneBytes = 0;
  private tombstoneRevision = 0;

  /** Returns the bytes that a compaction at the current revision frees. */
  get bytes(): number {
    return this.totalBytes - this.compactedBytes;
  }

  /** Returns the size of the current record of the key `id`, or 0 if the key is deleted. */
  liveBytes(id: number): number {
    return this.sizes[id >>> chunkBits]?.[id & chunkMask] ?? 0;
  }

  /** Counts a new record of the key `id`. The revisions of the calls must not descend. */
  count(id: number, main: number, isTombstone: boolean, recordLength: number): void {
    if (this.tombstoneBytes > 0 && main > this.tombstoneRevision) {
      this.add(this.tombstoneRevision + 1, this.tombstoneBytes);
      this.tombstoneBytes = 0;
    }
    while (id >>> chunkBits >= this.sizes.length) this.sizes.push(new Uint32Array(chunkMask + 1));
    const sizes = this.sizes[id >>> chunkBits] as Uint32Array;
    const previousBytes = sizes[id & chunkMask] as number;
    if (previousBytes > 0) this.add(main, previousBytes);
    const bytes = recordOverheadBytes + recordLength;
    this.onResize?.(id, previousBytes, isTombstone ? 0 : bytes);
    this.allLiveBytes += (isTombstone ? 0 : bytes) - previousBytes;
    sizes[id & chunkMask] = isTombstone ? 0 : bytes;
    if (!isTombstone) return;
    this.tombstoneBytes += bytes;
    this.tombstoneRevision = main;
  }

  compact(revision: number): void {
    const count = lowerBound(this.markRevisions, revision + 1);
    this.compactedBytes = this.markTotals[count - 1] ?? this.compactedBytes;
    this.markRevisions.splice(0, count);
    this.markTotals.splice(0, count);
    if (revision < this.lastRevision) return;
    this.compactedBytes = this.totalBytes;
    this.unmarkedBytes = 0;
  }

  /**
   * Returns the first marked revision whose compaction leaves at most `bytesMax`, or undefined if no compaction is
   * needed for that.
   */
  revisionLeaving(bytesMax: number): number | undefined {
    if (this.bytes <= Math.max(bytesMax, 0)) return undefined;
    return this.markRevisions[lowerBound(this.markTotals, this.totalBytes - bytesMax)] ?? this.lastRevision;
  }

  private add(revision: number, bytes: number): void {
    if (this.unmarkedBytes >= markBytes && revision > this.lastRevision) {
      this.markRevisions.push(this.lastRevision);
      this.markTotals.push(this.totalBytes);
      this.unmarkedBytes = 0;
    }
    this.lastRevision = revision;
    this.totalBytes += bytes;
    this.unmarkedBytes += bytes;
  }
}
