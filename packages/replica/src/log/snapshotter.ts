import type { Clock, Logger, Timer } from '@quorate/base';
import { type ConfState, emptyBytes, type Ready, type Snapshot } from '@quorate/raft';
import type { SnapshotStore, Wal } from '@quorate/storage';
import type { AppliedEntries, RaftStatus } from '../loop/contract.ts';
import type { PackedStorage } from './packed-storage.ts';

/** The decisions about snapshots that depend on the kind of state. */
export interface SnapshotPolicy {
  /** Tells whether the state can stand for the log up to this applied index. */
  canSave(index: number): boolean;
  /** Tells whether a snapshot is due after this number and size of entries since the last one. */
  isDue(entries: number, bytes: number): boolean;
  /** Makes the current state durable. @returns the data of raft's snapshot; undefined if the log must stay */
  save(): Promise<Uint8Array | undefined>;
  /** Returns the index from which the log must stay on disk, if the state may have to go back before its snapshot. */
  logNeededFrom?(): number | undefined;
  /** Returns the index after which followers may still need the entries. */
  keepAfter(applied: AppliedEntries, confState: ConfState): number;
}

export interface SnapshotterDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly wal: Pick<Wal, 'append' | 'sync' | 'saveSnapshot' | 'release' | 'purge'>;
  readonly snapshots: SnapshotStore;
  readonly raftStorage: PackedStorage;
  readonly policy: SnapshotPolicy;
  /** Returns the last index that raft knows to be applied. Raft may still read the entries after it. */
  readonly raftApplied: () => number;
  readonly onFatal: (error: unknown) => void;
}

export interface SnapshotterOptions {
  /**
   * The log in memory is compacted after this number of applied entries, or after this size of them, and with each
   * snapshot on disk.
   */
  readonly compactEveryEntries?: number | undefined;
  readonly compactEveryBytes?: number;
  /** The time between two searches for old files. Without it they are removed after each snapshot. */
  readonly purgeEveryMs?: number;
  readonly walsMax: number;
  readonly snapshotsMax: number;
  /** The size of the entries after the snapshot that the start has skipped. They count towards the next snapshot. */
  readonly skippedBytes?: number | undefined;
}

const packEveryEntries = 16;
const compactEveryEntriesDefault = 1000;
export const compactEveryBytesDefault = 64 * 1024 * 1024;

/** Limits the size of the log: makes snapshots on disk, compacts the log in memory and removes old files. */
export class Snapshotter {
  private readonly deps: SnapshotterDeps;
  private readonly options: SnapshotterOptions;
  /** The member applies only the entries after this index, and knows no applied term before it has applied one. */
  private readonly skippedIndex: number;
  private lastIndex: number;
  private lastBytes: number;
  private compactedIndex: number;
  private compactedBytes = 0;
  private running: Promise<void> | undefined;
  private stopped = false;
  private isForced = false;
  private purgeTimer: Timer | undefined;

  /** @param startIndex the index of the snapshot that the member started from. */
  constructor(deps: SnapshotterDeps, options: SnapshotterOptions, startIndex: number) {
    this.deps = deps;
    this.options = options;
    this.lastIndex = startIndex;
    this.lastBytes = -(options.skippedBytes ?? 0);
    this.skippedIndex = Math.max(startIndex, deps.raftStorage.firstIndex() - 1);
    this.compactedIndex = this.skippedIndex;
    this.schedulePurge();
  }

  entriesApplied(
    entries: AppliedEntries,
    { configuration, isRestoring }: Pick<RaftStatus, 'configuration' | 'isRestoring'>,
  ): void {
    const { appliedIndex: index, appliedTerm: term, appliedBytes: bytes } = entries;
    if (!this.deps.policy.canSave(index)) return;
    const canStart = this.running === undefined && !this.stopped && !isRestoring;
    const isSnapshotDue = canStart && this.isDue(index, bytes);
    const { compactEveryEntries = compactEveryEntriesDefault, compactEveryBytes = compactEveryBytesDefault } =
      this.options;
    const isCompactionDue =
      index - this.compactedIndex >= compactEveryEntries || bytes - this.compactedBytes >= compactEveryBytes;
    if ((isCompactionDue || isSnapshotDue) && index > this.compactedIndex) this.compactMemory(entries, configuration);
    if (index - this.deps.raftStorage.packedIndex >= packEveryEntries) this.pack(configuration);
    if (!isSnapshotDue) return;
    this.isForced = false;
    this.lastBytes = bytes;
    this.running = this.save(index, term, configuration).then(
      () => {
        this.running = undefined;
      },
      (error) => {
        // A stop closes the files while a snapshot may be in progress. That loses nothing, because the log still has
        // all entries.
        if (!this.stopped) this.deps.onFatal(error);
      },
    );
  }

  /** Drops the applied entries up to an index from memory, so that a follower without them gets a snapshot. */
  dropThrough(index: number, applied: AppliedEntries, { configuration }: Pick<RaftStatus, 'configuration'>): void {
    const { raftStorage, raftApplied } = this.deps;
    if (index < raftStorage.firstIndex() || index > raftApplied()) return;
    if (applied.appliedIndex > this.compactedIndex) {
      this.compactedIndex = applied.appliedIndex;
      raftStorage.createSnapshot(applied.appliedIndex, configuration, emptyBytes);
    }
    raftStorage.compact(index);
  }

  /** A single member keeps too few entries to gain from it. */
  private pack({ voters, learners }: ConfState): void {
    if (voters.length + learners.length > 1) this.deps.raftStorage.pack(this.deps.raftApplied());
  }

  private isDue(index: number, bytes: number): boolean {
    if (index <= this.lastIndex || index <= this.skippedIndex) return false;
    return this.isForced || this.deps.policy.isDue(index - this.lastIndex, bytes - this.lastBytes);
  }

  /** Makes a snapshot after the next batch. */
  force(): void {
    this.isForced = true;
  }

  get isSaving(): boolean {
    return this.running !== undefined;
  }

  /** Resolves when the snapshot in progress has ended. */
  async whenSaved(): Promise<void> {
    await this.running;
  }

  /** The index of the newest snapshot on disk. */
  get index(): number {
    return this.lastIndex;
  }

  /**
   * Makes a snapshot from the leader durable, with the hard state and the entries of the same `Ready`, in etcd's order.
   */
  async saveReceived({ metadata, data }: Snapshot, ready: Ready): Promise<void> {
    const { wal, snapshots } = this.deps;
    // A snapshot of an older index that is in progress would release files that are needed, and refer to a state that
    // is about to be replaced.
    await this.running;
    await snapshots.save({ data, metadata });
    await wal.saveSnapshot({ index: metadata.index, term: metadata.term, confState: metadata.confState });
    wal.append(ready.hardState, ready.entries);
    await wal.sync();
    await wal.release(metadata.index);
  }

  snapshotInstalled({ appliedIndex, appliedBytes }: AppliedEntries): void {
    this.lastIndex = appliedIndex;
    this.lastBytes = appliedBytes;
    this.compactedIndex = appliedIndex;
    this.compactedBytes = appliedBytes;
  }

  /** Resolves when no snapshot is in progress. */
  async stop(): Promise<void> {
    this.stopped = true;
    this.purgeTimer?.cancel();
    await this.running;
  }

  private compactMemory(applied: AppliedEntries, confState: ConfState): void {
    const { raftStorage, policy, logger } = this.deps;
    this.compactedIndex = applied.appliedIndex;
    this.compactedBytes = applied.appliedBytes;
    raftStorage.createSnapshot(applied.appliedIndex, confState, emptyBytes);
    // Raft learns what is applied only after the whole batch, and a tick may come earlier. A member that starts an
    // election reads all entries after the index that raft knows.
    const keepFrom = Math.min(policy.keepAfter(applied, confState), this.deps.raftApplied());
    if (keepFrom <= raftStorage.firstIndex()) return;
    raftStorage.compact(keepFrom);
    logger.debug('compacted Raft logs', { 'compact-index': keepFrom });
  }

  private async save(index: number, term: number, confState: ConfState): Promise<void> {
    const { policy, wal, snapshots, logger } = this.deps;
    logger.info('triggering snapshot', {
      'local-member-applied-index': index,
      'local-member-snapshot-index': this.lastIndex,
    });
    // The state must have reached this index on disk before any file says that the log up to it is not needed.
    const data = await policy.save();
    if (data === undefined) return;
    // The entry at this index may have been applied before its sync.
    await wal.sync();
    await snapshots.save({ data, metadata: { confState, index, term } });
    await wal.saveSnapshot({ index, term, confState });
    await wal.release(Math.min(index, policy.logNeededFrom?.() ?? index));
    await snapshots.removeDatabasesBefore(index);
    this.lastIndex = index;
    logger.info('saved snapshot to disk', { 'snapshot-index': index });
    if (this.options.purgeEveryMs === undefined) await this.purge();
  }

  private schedulePurge(): void {
    const { purgeEveryMs } = this.options;
    if (purgeEveryMs === undefined) return;
    this.purgeTimer = this.deps.clock.setTimer(purgeEveryMs, () => {
      if (this.stopped) return;
      void this.purge();
      this.schedulePurge();
    });
  }

  private async purge(): Promise<void> {
    const { snapshots, wal, policy, logger } = this.deps;
    const { snapshotsMax, walsMax } = this.options;
    try {
      const names = [...(await snapshots.purge(snapshotsMax)), ...(await wal.purge(walsMax, policy.logNeededFrom?.()))];
      if (names.length > 0) logger.info('purged', { files: names });
    } catch (error) {
      logger.warn('failed to purge files', { error: String(error) });
    }
  }
}
