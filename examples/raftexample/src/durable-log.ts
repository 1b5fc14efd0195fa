import type { Clock, Disk, Logger, Metrics, Random } from '@quorate/base';
import { MemoryStorage, type Ready, type Snapshot } from '@quorate/raft';
import {
  encodeWalMetadata,
  SnapshotStore,
  touchDirectory,
  validSnapshotEntries,
  Wal,
  walExists,
  zeroSnapshot,
} from '@quorate/storage';

/** The clock, disk and other dependencies of a node. */
export interface NodeDeps {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export interface DurableLogOptions {
  readonly walDirectory: string;
  readonly snapshotDirectory: string;
  /** The node and cluster that the log belongs to. Every log file starts with these IDs. */
  readonly nodeId: bigint;
  readonly clusterId: bigint;
  /** The size of one log file. */
  readonly segmentBytes?: number;
}

const defaultSegmentBytes = 4 * 1024 * 1024;
/** The number of old files of each kind that are kept. */
const filesKept = 5;

/**
 * Stores on disk what a node must not forget: a write-ahead log of entries and hard states, and snapshots, which
 * replace the log before them. Raft reads the same data from `memory`, because it cannot wait for a disk.
 */
export class DurableLog {
  readonly memory: MemoryStorage;
  private readonly wal: Wal;
  private readonly snapshots: SnapshotStore;

  private constructor(memory: MemoryStorage, wal: Wal, snapshots: SnapshotStore) {
    this.memory = memory;
    this.wal = wal;
    this.snapshots = snapshots;
  }

  /** Creates the log, or reads an existing one: the newest snapshot and all entries after it. */
  static async open(deps: NodeDeps, options: DurableLogOptions): Promise<DurableLog> {
    const { walDirectory: directory, snapshotDirectory, nodeId, clusterId } = options;
    const { segmentBytes = defaultSegmentBytes } = options;
    await touchDirectory(deps.disk, snapshotDirectory);
    const snapshots = new SnapshotStore(deps, snapshotDirectory);
    const memory = new MemoryStorage();
    if (!(await walExists(deps, directory))) {
      const wal = await Wal.create(deps, { directory, segmentBytes }, encodeWalMetadata({ nodeId, clusterId }));
      return new DurableLog(memory, wal, snapshots);
    }
    // Only a snapshot with a record in the log is valid. The node may have stopped while it wrote another one.
    const snapshot = await snapshots.loadNewest(await validSnapshotEntries(deps, directory));
    const { wal, content } = await Wal.open(deps, { directory, segmentBytes }, snapshot?.metadata ?? zeroSnapshot);
    if (snapshot !== undefined) memory.applySnapshot(snapshot);
    memory.setHardState(content.hardState);
    memory.append(content.entries);
    return new DurableLog(memory, wal, snapshots);
  }

  /**
   * Stores the data of a Ready. It survives a power loss when the promise resolves. After an error the node must stop.
   */
  async save({ snapshot, entries, hardState }: Ready): Promise<void> {
    const { memory, wal } = this;
    if (snapshot !== undefined) await this.saveSnapshot(snapshot);
    wal.append(hardState, entries);
    // This does not sync when only the commit index has changed. It need not be durable, because the leader sends it
    // again.
    await wal.sync();
    if (snapshot !== undefined) memory.applySnapshot(snapshot);
    if (hardState !== undefined) memory.setHardState(hardState);
    memory.append(entries);
  }

  /**
   * Replaces old entries with a snapshot of the state. Some entries stay in memory for followers that lag slightly,
   * because sending them is cheaper than sending the whole state.
   */
  async compact({ data, metadata }: Snapshot, keepEntries: number): Promise<void> {
    const { memory, snapshots, wal } = this;
    await this.saveSnapshot(memory.createSnapshot(metadata.index, metadata.confState, data));
    const last = metadata.index - keepEntries;
    if (last >= memory.firstIndex()) memory.compact(last);
    await snapshots.purge(filesKept);
    await wal.purge(filesKept);
  }

  /** Writes the file before its record in the log. A crash in between leaves a file that is never used. */
  private async saveSnapshot(snapshot: Snapshot): Promise<void> {
    const { index, term, confState } = snapshot.metadata;
    await this.snapshots.save(snapshot);
    await this.wal.saveSnapshot({ index, term, confState });
    await this.wal.release(index);
  }

  close(): Promise<void> {
    return this.wal.close();
  }
}
