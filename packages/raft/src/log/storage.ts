import type { Entry } from '../entry.ts';
import type { ConfState, HardState, Snapshot } from '../state.ts';

/**
 * The stored part of the log, which raft reads. The application writes to the storage as each `Ready` requires. All
 * methods are synchronous. Any error that is not documented here stops raft.
 */
export interface Storage {
  /**
   * Returns the stored state. Raft calls this method once, in the constructor. `confState` is the configuration at
   * `config.applied`. For a node that was never started, everything is zero and empty.
   */
  initialState(): { readonly hardState: HardState; readonly confState: ConfState };

  /**
   * Returns the entries in [lo, hi) that fit into `maxSize` bytes (as `entrySize` counts them). The first entry is
   * returned even if it is larger. Raft keeps the array, so later changes of the storage must not change the array.
   * `countWithinSize` returns how many entries fit.
   * @throws {RaftError} raft/compacted, raft/unavailable
   */
  entries(lo: number, hi: number, maxSize: number): readonly Entry[];

  /**
   * Returns the term of the entry at `index`, which is in [firstIndex() - 1, lastIndex()]. Raft needs the term before
   * the first entry to compare logs.
   * @throws {RaftError} raft/compacted, raft/unavailable
   */
  term(index: number): number;

  /** Returns the index of the last entry, or of the snapshot when no entry follows it; 0 in a new log. */
  lastIndex(): number;

  /**
   * Returns the index of the first available entry. Older entries exist only in the snapshot. The result is 1 for a new
   * log.
   */
  firstIndex(): number;

  /**
   * Returns the newest snapshot, which raft sends to nodes whose next entries are compacted. Its index is at least
   * firstIndex() - 1.
   * @throws {RaftError} raft/snapshot-temporarily-unavailable to make raft try again later
   */
  snapshot(): Snapshot;
}
