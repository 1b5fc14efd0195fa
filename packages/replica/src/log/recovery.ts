import { type Entry, emptyBytes, type HardState, type SnapshotMetadata } from '@quorate/raft';
import {
  lastSnapshotEntries,
  type Snapshot,
  type SnapshotStore,
  type WalDeps,
  type WalSnapshot,
  zeroSnapshot,
} from '@quorate/storage';
import { PackedStorage } from './packed-storage.ts';

/** The snapshots that a restart may start from. */
export interface Snapshots {
  /** The newest snapshot record in the log that is committed; its index is 0 when there is none. */
  readonly record: WalSnapshot;
  /** The newest snapshot file that has a record in the log. */
  readonly file: Snapshot | undefined;
}

/**
 * Finds the snapshots for a restart. The newest ones are at the end of the log, so it first reads only the last
 * segments, and more of them until it has found a record with its file.
 */
export async function findSnapshots(
  deps: Pick<WalDeps, 'disk' | 'clock' | 'logger'>,
  walDirectory: string,
  store: SnapshotStore,
): Promise<Snapshots> {
  for (let segments = 1; ; segments *= 4) {
    const { snapshots, isWhole } = await lastSnapshotEntries(deps, walDirectory, segments);
    const recorded = snapshots.filter((record) => record.index > 0);
    const record = recorded.reduce((newest, each) => (each.index >= newest.index ? each : newest), zeroSnapshot);
    const file = recorded.length > 0 || isWhole ? await store.loadNewest(recorded) : undefined;
    if (isWhole || (file !== undefined && file.metadata.index >= record.index)) return { record, file };
  }
}

/** The part of the log after a snapshot. */
export interface RaftLog {
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
}

/** Creates raft's storage for a restart. */
export function raftStorageOf({ index, term, confState }: SnapshotMetadata, log: RaftLog): PackedStorage {
  const storage = new PackedStorage();
  if (index > 0) storage.applySnapshot({ data: emptyBytes, metadata: { index, term, confState } });
  storage.setHardState(log.hardState);
  storage.append(log.entries);
  return storage;
}
