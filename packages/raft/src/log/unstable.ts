import { assert } from '../assert.ts';
import { countWithinSize, type Entry } from '../entry.ts';
import { fatal } from '../fatal.ts';
import type { RaftLogger } from '../logger.ts';
import { noEntries } from '../message.ts';
import type { Snapshot } from '../state.ts';

/** Stable entries are removed in batches: when there are at least this many, and more than remaining ones. */
const TRIM_BATCH = 256;

/**
 * The part of the log that is not stored yet: a snapshot, and the entries after it or after the stored log. A part of
 * it is in progress, which means that it was returned to be stored.
 *
 *     stored log          | in progress          | not returned yet
 *     ... offset - 1      | offset ...           | offsetInProgress ... lastIndex
 *
 * The entry at `index` is `log[head + index - offset]`. Returned arrays are always copies.
 */
export class Unstable {
  snapshot: Snapshot | undefined = undefined;
  /** The index of the first unstable entry, even if there is none yet. */
  offset: number;
  offsetInProgress: number;
  private snapshotInProgress = false;
  private log: Entry[] = [];
  private head = 0;
  private readonly logger: RaftLogger;

  constructor(offset: number, logger: RaftLogger) {
    this.offset = offset;
    this.offsetInProgress = offset;
    this.logger = logger;
  }

  get count(): number {
    return this.log.length - this.head;
  }

  /** The index after the last unstable entry. */
  get end(): number {
    return this.offset + this.log.length - this.head;
  }

  /** Returns undefined unless there is a snapshot. */
  firstIndex(): number | undefined {
    return this.snapshot === undefined ? undefined : this.snapshot.metadata.index + 1;
  }

  lastIndex(): number | undefined {
    if (this.log.length > this.head) return this.end - 1;
    return this.snapshot?.metadata.index;
  }

  term(index: number): number | undefined {
    if (index < this.offset) {
      const metadata = this.snapshot?.metadata;
      return metadata !== undefined && metadata.index === index ? metadata.term : undefined;
    }
    return index < this.end ? (this.log[this.head + index - this.offset] as Entry).term : undefined;
  }

  /** Returns the entries that were not returned before. */
  nextEntries(): readonly Entry[] {
    return this.hasNextEntries() ? this.slice(this.offsetInProgress, this.end) : noEntries;
  }

  hasNextEntries(): boolean {
    return this.offsetInProgress < this.end;
  }

  nextSnapshot(): Snapshot | undefined {
    return this.snapshotInProgress ? undefined : this.snapshot;
  }

  /** Marks everything as in progress. */
  acceptInProgress(): void {
    if (this.count > 0) this.offsetInProgress = this.end;
    if (this.snapshot !== undefined) this.snapshotInProgress = true;
  }

  /**
   * Records that the entries up to this one are stored. The call is ignored when the entry at this index has another
   * term: the log has changed during the write, and the new entry is not stored yet.
   */
  stableTo(index: number, term: number): void {
    const ours = this.term(index);
    if (ours === undefined) {
      this.logger.info?.(`entry at index ${index} missing from unstable log; ignoring`);
    } else if (index < this.offset) {
      this.logger.info?.(`entry at index ${index} matched unstable snapshot; ignoring`);
    } else if (ours !== term) {
      this.logger.info?.(
        `entry at (index,term)=(${index},${term}) mismatched with entry at (${index},${ours}) in unstable log; ignoring`,
      );
    } else {
      this.drop(index + 1);
    }
  }

  private drop(offset: number): void {
    this.head += offset - this.offset;
    this.offset = offset;
    this.offsetInProgress = Math.max(this.offsetInProgress, offset);
    if (this.head === this.log.length) {
      this.log = [];
      this.head = 0;
    } else if (this.head >= TRIM_BATCH && this.head * 2 >= this.log.length) {
      this.log = this.log.slice(this.head);
      this.head = 0;
    }
  }

  stableSnapshotTo(index: number): void {
    if (this.snapshot !== undefined && this.snapshot.metadata.index === index) {
      this.snapshot = undefined;
      this.snapshotInProgress = false;
    }
  }

  restore(snapshot: Snapshot): void {
    this.offset = snapshot.metadata.index + 1;
    this.offsetInProgress = this.offset;
    this.log = [];
    this.head = 0;
    this.snapshot = snapshot;
    this.snapshotInProgress = false;
  }

  /** Appends `entries[start...]`. They may replace unstable and stored entries. */
  truncateAndAppend(entries: readonly Entry[], start: number): void {
    const from = (entries[start] as Entry).index;
    if (from <= this.offset && from !== this.end) {
      this.logger.info?.(`replace the unstable entries from index ${from}`);
      this.log = [];
      this.head = 0;
      this.offset = from;
      this.offsetInProgress = from;
    } else if (from < this.end) {
      this.logger.info?.(`truncate the unstable entries before index ${from}`);
      this.log.length = this.head + from - this.offset;
      this.offsetInProgress = Math.min(this.offsetInProgress, from);
    } else {
      assert(from === this.end, 'entries are appended without a gap');
    }
    const { log } = this;
    // A copy has exactly the needed size, but a growing array allocates more.
    if (log.length === 0) this.log = entries.slice(start);
    else for (let i = start; i < entries.length; i++) log.push(entries[i] as Entry);
  }

  /** Returns a copy of the entries in [lo, hi). */
  slice(lo: number, hi: number): Entry[] {
    if (lo > hi) fatal(this.logger, `invalid unstable.slice ${lo} > ${hi}`);
    if (lo < this.offset || hi > this.end) {
      fatal(this.logger, `unstable.slice[${lo},${hi}) out of bound [${this.offset},${this.end}]`);
    }
    const shift = this.head - this.offset;
    return this.log.slice(lo + shift, hi + shift);
  }

  /** Returns a copy of the entries in [lo, hi) that fit into `maxSize` bytes, at least one. */
  sliceWithin(lo: number, hi: number, maxSize: number): Entry[] {
    const shift = this.head - this.offset;
    return this.slice(lo, lo + countWithinSize(this.log, lo + shift, hi + shift, maxSize));
  }
}
