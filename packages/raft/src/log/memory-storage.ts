import { assert, InvariantError } from '../assert.ts';
import { countWithinSize, type Entry } from '../entry.ts';
import { entryUnavailable, logCompacted, snapshotOutOfDate } from '../errors.ts';
import {
  type ConfState,
  emptyHardState,
  emptySnapshot,
  type HardState,
  type Snapshot,
  type SnapshotMetadata,
} from '../state.ts';
import type { Storage } from './storage.ts';

/** Compacted entries are removed in batches: when there are at least this many, and more than remaining ones. */
const COMPACT_BATCH = 1024;

/**
 * A {@link Storage} in memory, for tests and for servers that keep the recent log in memory next to a write-ahead log.
 * The storage keeps references to its input, without copying. Wrong calls (gaps, indexes after the end) throw an
 * `InvariantError`.
 *
 * The entry at `index` is `log[head + index - offset - 1]`; `offset` and `offsetTerm` belong to the entry before the
 * first entry.
 */
export class MemoryStorage implements Storage {
  private hardState: HardState = emptyHardState;
  private latest: Snapshot = emptySnapshot;
  private log: (Entry | undefined)[] = [];
  private head = 0;
  private offset = 0;
  private offsetTerm = 0;

  /** Returns the last hard state that was set, and the configuration of the snapshot. */
  initialState(): { hardState: HardState; confState: ConfState } {
    return { hardState: this.hardState, confState: this.latest.metadata.confState };
  }

  /** Replaces the hard state. Call this method with `Ready.hardState`. */
  setHardState(state: HardState): void {
    this.hardState = state;
  }

  /**
   * Returns the entries in [lo, hi) that fit into `maxSize` bytes, in a new array. The first entry is returned even if
   * it is larger.
   * @throws {RaftError} raft/compacted, raft/unavailable
   */
  entries(lo: number, hi: number, maxSize: number): readonly Entry[] {
    if (lo <= this.offset) throw logCompacted();
    if (hi > this.lastIndex() + 1) {
      throw new InvariantError(`entries' hi(${hi}) is out of bound lastindex(${this.lastIndex()})`);
    }
    if (this.log.length === this.head) throw entryUnavailable();
    const shift = this.head - this.offset - 1;
    const stored = this.log as readonly Entry[];
    const count = countWithinSize(stored, lo + shift, hi + shift, maxSize);
    return stored.slice(lo + shift, lo + shift + count);
  }

  /**
   * Returns the term of the entry at `index`. `index` may also be `firstIndex() - 1`.
   * @throws {RaftError} raft/compacted, raft/unavailable
   */
  term(index: number): number {
    if (index === this.offset) return this.offsetTerm;
    if (index < this.offset) throw logCompacted();
    const entry = this.log[this.head + index - this.offset - 1];
    if (entry === undefined) throw entryUnavailable();
    return entry.term;
  }

  /** Returns the index of the last entry, or the last compacted index when there is no entry. */
  lastIndex(): number {
    return this.offset + this.log.length - this.head;
  }

  /** Returns the index after the last compacted index. */
  firstIndex(): number {
    return this.offset + 1;
  }

  /**
   * Returns the last snapshot that was created or applied. Returns an empty snapshot if the storage has no snapshot.
   */
  snapshot(): Snapshot {
    return this.latest;
  }

  /**
   * Replaces everything except the hard state with a snapshot. Call this method with `Ready.snapshot`, or to initialize
   * a node. A snapshot of index 0 only sets the ConfState of a new storage.
   * @throws {RaftError} raft/snapshot-out-of-date
   */
  applySnapshot(snapshot: Snapshot): void {
    const { index } = this.latest.metadata;
    if (index !== 0 && index >= snapshot.metadata.index) throw snapshotOutOfDate();
    this.latest = snapshot;
    this.log = [];
    this.head = 0;
    this.offset = snapshot.metadata.index;
    this.offsetTerm = snapshot.metadata.term;
  }

  /**
   * Creates the snapshot at an applied index. The log does not change, see {@link compact}. `data` is the state machine
   * at this index. `confState` is the last result of `applyConfChange`. If `confState` is undefined, the configuration
   * of the previous snapshot is used.
   * @throws {RaftError} raft/snapshot-out-of-date
   */
  createSnapshot(index: number, confState: ConfState | undefined, data: Uint8Array): Snapshot {
    if (index <= this.latest.metadata.index) throw snapshotOutOfDate();
    assert(index <= this.lastIndex(), `snapshot ${index} is out of bound lastindex(${this.lastIndex()})`);
    const metadata: SnapshotMetadata = {
      confState: confState ?? this.latest.metadata.confState,
      index,
      term: this.term(index),
    };
    this.latest = { data, metadata };
    return this.latest;
  }

  /**
   * Removes the entries up to and including `index`. These entries must be applied, and must not be newer than the
   * snapshot. A node that still needs them gets the snapshot instead.
   * @throws {RaftError} raft/compacted
   */
  compact(index: number): void {
    if (index <= this.offset) throw logCompacted();
    assert(index <= this.lastIndex(), `compact ${index} is out of bound lastindex(${this.lastIndex()})`);
    this.offsetTerm = this.term(index);
    const start = this.head;
    this.head += index - this.offset;
    this.offset = index;
    if (this.head >= COMPACT_BATCH && this.head * 2 >= this.log.length) {
      this.log = this.log.slice(this.head);
      this.head = 0;
    } else {
      this.log.fill(undefined, start, this.head);
    }
  }

  /**
   * Appends `Ready.entries` and replaces all existing entries from the first new index on. Entries that are already
   * compacted are skipped.
   */
  append(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    const first = (entries[0] as Entry).index;
    const skipped = Math.max(0, this.offset + 1 - first);
    if (skipped >= entries.length) return;
    const at = first + skipped;
    if (at > this.lastIndex() + 1) {
      throw new InvariantError(`missing log entry [last: ${this.lastIndex()}, append at: ${first}]`);
    }
    const keep = this.head + at - this.offset - 1;
    if (keep < this.log.length) this.log.length = keep;
    for (let i = skipped; i < entries.length; i++) this.log.push(entries[i]);
  }
}
