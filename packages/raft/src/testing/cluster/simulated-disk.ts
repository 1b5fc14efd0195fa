import { assert } from '../../assert.ts';
import { type Entry, emptyBytes } from '../../entry.ts';
import { MemoryStorage } from '../../log/memory-storage.ts';
import type { EntryId } from '../../log/raft-log.ts';
import { type ConfState, emptyConfState, emptyHardState, type HardState, type Snapshot } from '../../state.ts';

/**
 * The data of a node that survive a crash: the log, the hard state, snapshots, and the index and configuration of the
 * state machine. An unsynced commit index may be lost, see {@link crash}.
 */
export class SimulatedDisk extends MemoryStorage {
  /** The last index that the state machine has applied. */
  applied = 0;
  /** The configuration at {@link applied}. */
  confState: ConfState = emptyConfState;
  private synced: HardState = emptyHardState;

  override initialState(): { hardState: HardState; confState: ConfState } {
    return { hardState: this.hard, confState: this.confState };
  }

  get hard(): HardState {
    return super.initialState().hardState;
  }

  install(snapshot: Snapshot): void {
    this.applySnapshot(snapshot);
    this.applied = snapshot.metadata.index;
    this.confState = snapshot.metadata.confState;
  }

  /**
   * Writes entries and hard state. The write is synced with all earlier ones, unless it contains only a commit index,
   * which may wait.
   */
  write(entries: readonly Entry[], hardState: HardState | undefined): void {
    const { hard } = this;
    this.append(entries);
    if (hardState !== undefined) this.setHardState(hardState);
    if (entries.length > 0 || this.hard.term !== hard.term || this.hard.vote !== hard.vote) this.synced = this.hard;
  }

  /** @param durableApply whether the state machine keeps the entries that it has applied since its last snapshot */
  crash(losesUnsynced: boolean, durableApply: boolean): void {
    if (losesUnsynced) this.setHardState({ ...this.hard, commit: this.synced.commit });
    if (durableApply) return;
    const { index, confState } = this.snapshot().metadata;
    this.applied = index;
    this.confState = confState;
  }

  /** Restores the commit index, which may be lost or not stored yet: all applied entries are committed. */
  recover(): void {
    const known = Math.max(this.applied, this.firstIndex() - 1);
    if (this.hard.commit < known) this.setHardState({ ...this.hard, commit: known });
    this.synced = this.hard;
  }

  /**
   * Makes a snapshot of the state machine, and removes the log except for `keep` entries before the snapshot.
   * @param applied the applied index that raft knows. Raft still reads the entries after it.
   */
  compactTo(keep: number, applied: number): void {
    if (this.applied <= this.snapshot().metadata.index || this.applied > this.lastIndex()) return;
    this.createSnapshot(this.applied, this.confState, emptyBytes);
    const index = Math.min(this.applied - keep, applied);
    if (index >= this.firstIndex()) this.compact(index);
  }

  /** Tells whether the disk has the entry, in the log or in the compacted part. */
  hasEntry(index: number, term: number): boolean {
    if (index < this.firstIndex() - 1) return true;
    return index <= this.lastIndex() && this.term(index) === term;
  }

  lastEntryId(): EntryId {
    const index = this.lastIndex();
    return { index, term: this.term(index) };
  }

  /** Applies one entry to the state machine. */
  applyEntry(entry: Entry, confState: ConfState | undefined): void {
    assert(entry.index === this.applied + 1, `applied ${entry.index} after ${this.applied}`);
    this.applied = entry.index;
    if (confState !== undefined) this.confState = confState;
  }
}

/**
 * Tells whether a node with the last entry `other` would vote for a candidate with the last entry `last` (section 5.4.1
 * of the paper).
 */
export function isUpToDate(last: EntryId, other: EntryId): boolean {
  return last.term > other.term || (last.term === other.term && last.index >= other.index);
}
