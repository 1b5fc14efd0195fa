import type { ConfState } from '@quorate/raft';
import type { DirectoryState, Join } from '@quorate/recovery';
import type { LogStatus, LogStatusFile, PackedStorage } from '@quorate/replica/core';
import type { Bootstrap, Cluster, Divergence, MemberInfo } from '@quorate/state-machine';
import type { Backend, DataDirectory, EntryReader, SkippedEntries, SnapshotStore, Wal } from '@quorate/storage';

/** The open files of a member, and the state that raft starts from. */
export interface MemberStorage {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly directory: DataDirectory;
  readonly backend: Backend;
  readonly wal: Wal;
  readonly snapshots: SnapshotStore;
  readonly raftStorage: PackedStorage;
  readonly logStatusFile: LogStatusFile;
  /** The status at the start. */
  readonly logStatus: LogStatus;
  /** The membership at the database's index. */
  readonly cluster: Cluster;
  /** The position after which raft's storage has the entries. */
  readonly snapshot: { readonly index: number; readonly term: number };
  /** The entries between the snapshot on disk and {@link snapshot}, if the start has left any in the log's files. */
  readonly skipped?:
    | (Omit<SkippedEntries, 'kept'> & { readonly snapshotIndex: number; readonly reader: EntryReader })
    | undefined;
  /** Raft's configuration at the database's index. */
  readonly confState: ConfState;
  /** What the data directory contained. `--force-new-cluster` makes it `forced`. */
  readonly found: DirectoryState['kind'];
  /** A recovery has asked this member to join a cluster. */
  readonly join: Join | undefined;
  /** The first log entries of a new cluster. */
  readonly bootstrap: Bootstrap | undefined;
  /** The other members at a first start. The transport needs them because the log does not list them yet. */
  readonly firstPeers: readonly MemberInfo[];
  /** The entries, by their indexes, that may get another result than they got before this start. */
  readonly doubtfulEntries?: ReadonlyMap<number, Divergence> | undefined;
}
