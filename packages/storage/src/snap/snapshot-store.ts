import {
  CodedError,
  type DiskFile,
  type Histogram,
  hasCode,
  messageOf,
  type Random,
  SequentialWriter,
  timeIo,
} from '@quorate/base';
import { freeInSteps } from '@quorate/bbolt';
import { purgeFiles, removeFiles } from '../datadir/purge-files.ts';
import { hex16 } from '../wal/segment-name.ts';
import type { WalDeps, WalSnapshot } from '../wal/types.ts';
import { fsyncBuckets } from '../wal/wal-metrics.ts';
import { decodeSnapshotFile, encodeSnapshotFile, type Snapshot } from './snapshot-codec.ts';

export interface SnapshotStoreDeps extends WalDeps {
  readonly random: Random;
}

const suffix = '.snap';
const databaseSuffix = '.snap.db';
/** Bounds in seconds: 0.1, doubled 9 times. */
const databaseBuckets: readonly number[] = Array.from({ length: 10 }, (_, i) => 2 ** i / 10);

/**
 * Stores the raft snapshots of a member in `member/snap`, next to the database:
 *
 *     TERM-INDEX.snap    16 hexadecimal digits each: the membership, and an index that the database has reached
 *     INDEX.snap.db      a database received from the leader, which replaces `db` when the snapshot is applied
 *     tmpRANDOM          a received database that is not complete yet
 *     NAME.snap.broken   a snapshot that could not be read
 */
export class SnapshotStore {
  readonly directory: string;
  private readonly deps: SnapshotStoreDeps;
  private readonly syncSeconds: Histogram;
  private readonly saveSeconds: Histogram;
  private readonly encodeSeconds: Histogram;
  private readonly databaseSyncSeconds: Histogram;
  private readonly databaseSaveSeconds: Histogram;

  constructor(deps: SnapshotStoreDeps, directory: string) {
    this.deps = deps;
    this.directory = directory;
    const histogram = (name: string, help: string, bounds = fsyncBuckets): Histogram =>
      deps.metrics.histogram(name, help, bounds);
    this.syncSeconds = histogram(
      'etcd_snap_fsync_duration_seconds',
      'The latency distributions of fsync called by snap.',
    );
    this.saveSeconds = histogram(
      'etcd_debugging_snap_save_total_duration_seconds',
      'The total latency distributions of save called by snapshot.',
    );
    this.encodeSeconds = histogram(
      'etcd_debugging_snap_save_marshalling_duration_seconds',
      'The marshalling cost distributions of save called by snapshot.',
    );
    this.databaseSyncSeconds = histogram(
      'etcd_snap_db_fsync_duration_seconds',
      'The latency distributions of fsyncing .snap.db file',
    );
    this.databaseSaveSeconds = histogram(
      'etcd_snap_db_save_total_duration_seconds',
      'The total latency distributions of v3 snapshot save',
      databaseBuckets,
    );
  }

  /**
   * Makes the snapshot's file durable, and removes the file if that fails. A snapshot of index 0 is empty and not
   * saved. The caller records the snapshot in the log afterwards.
   */
  async save(snapshot: Snapshot): Promise<void> {
    const { disk, clock } = this.deps;
    const { index, term } = snapshot.metadata;
    if (index === 0) return;
    const startMs = clock.nowMs();
    const bytes = encodeSnapshotFile(snapshot);
    this.encodeSeconds.observe((clock.nowMs() - startMs) / 1000);
    const path = `${this.directory}/${snapshotName(term, index)}`;
    const file = await disk.open(path, { write: true, create: true, mode: 0o666 });
    let diskMs = 0;
    try {
      await file.truncate(0);
      diskMs += await timeIo(clock, file.write([bytes], 0));
      diskMs += await timeIo(clock, file.sync());
      await file.close();
    } catch (error) {
      await this.discard(file);
      throw error;
    }
    await disk.syncDirectory(this.directory);
    this.syncSeconds.observe(diskMs / 1000);
    this.saveSeconds.observe((clock.nowMs() - startMs) / 1000);
  }

  /**
   * Returns the newest readable snapshot; with `recorded`, the newest of those that the log has recorded. A snapshot
   * that cannot be read is renamed to `.broken`, and the previous one is tried. If it is newer than all recorded ones,
   * a crash has interrupted its save, and it is removed instead.
   */
  async loadNewest(recorded?: readonly WalSnapshot[]): Promise<Snapshot | undefined> {
    for (const name of (await this.names()).reverse()) {
      const snapshot = await this.read(name, recorded);
      if (snapshot === undefined) continue;
      const { index, term } = snapshot.metadata;
      if (recorded === undefined || recorded.some((record) => record.index === index && record.term === term))
        return snapshot;
    }
    return undefined;
  }

  /**
   * Returns the names of the `.snap` files in ascending order: the last one has the highest term, and the highest index
   * in it.
   */
  async names(): Promise<string[]> {
    return (await this.deps.disk.list(this.directory)).filter((name) => name.endsWith(suffix));
  }

  private async read(name: string, recorded: readonly WalSnapshot[] | undefined): Promise<Snapshot | undefined> {
    const { disk, logger } = this.deps;
    const path = `${this.directory}/${name}`;
    try {
      return decodeSnapshotFile(await disk.readFile(path));
    } catch (error) {
      if (recorded?.every(({ term, index }) => snapshotName(term, index) < name) === true) {
        await removeFiles(this.deps, this.directory, [name], 'removed a leftover file');
        return undefined;
      }
      logger.warn('failed to read a snap file', {
        path,
        error: messageOf(error),
      });
      await disk.rename(path, `${path}.broken`);
      logger.warn('renamed to a broken snap file', { path, 'broken-path': `${path}.broken` });
      return undefined;
    }
  }

  /** Returns the path of the database that was received with the snapshot of this index, if it exists. */
  async databasePath(index: number): Promise<string | undefined> {
    const path = `${this.directory}/${databaseName(index)}`;
    return (await this.deps.disk.exists(path)) ? path : undefined;
  }

  /**
   * Stores a database that the leader sends with the snapshot of this index. An existing one is kept.
   * @returns the received size in bytes.
   */
  async saveDatabase(index: number, chunks: AsyncIterable<Uint8Array>): Promise<number> {
    const { disk, clock, random, logger } = this.deps;
    const startMs = clock.nowMs();
    const file = await disk.open(`${this.directory}/tmp${random.nextUint32()}`, {
      write: true,
      create: true,
      exclusive: true,
      mode: 0o600,
    });
    let size = 0;
    try {
      await SequentialWriter.run(file, 0, async (writer) => {
        for await (const chunk of chunks) {
          await writer.append(chunk);
          size += chunk.length;
        }
      });
      this.databaseSyncSeconds.observe((await timeIo(clock, file.sync())) / 1000);
      await file.close();
      const path = `${this.directory}/${databaseName(index)}`;
      if (await disk.exists(path)) await disk.remove(file.path);
      else await disk.rename(file.path, path);
      await disk.syncDirectory(this.directory);
      logger.info('saved database snapshot to disk', { path, bytes: size });
    } catch (error) {
      await this.discard(file);
      throw error;
    }
    this.databaseSaveSeconds.observe((clock.nowMs() - startMs) / 1000);
    return size;
  }

  /** Returns the same path for a database that must exist. @throws CodedError snap/no-database */
  async requireDatabase(index: number): Promise<string> {
    const path = await this.databasePath(index);
    if (path === undefined) {
      const name = databaseName(index);
      throw new CodedError('snap/no-database', `snap: snapshot file doesn't exist: ${this.directory}/${name}`, {
        damage: { kind: 'unusable', place: 'snapshot' },
      });
    }
    return path;
  }

  /** Removes received databases of snapshots before `index`, which will never be applied. @returns their names. */
  async removeDatabasesBefore(index: number): Promise<string[]> {
    const names = (await this.deps.disk.list(this.directory)).filter(
      (name) => name.endsWith(databaseSuffix) && Number.parseInt(name, 16) < index,
    );
    return removeFiles(this.deps, this.directory, names, 'found orphaned .snap.db file; deleting');
  }

  /**
   * Removes incomplete files that a crash has left: received databases and those of a defragmentation. @returns their
   * names.
   */
  async removeLeftovers(): Promise<string[]> {
    const names = (await this.deps.disk.list(this.directory)).filter((name) => /^(tmp|db\.tmp)/.test(name));
    return removeFiles(this.deps, this.directory, names, 'removed a leftover file');
  }

  /**
   * Removes the oldest `.snap` and `.snap.db` files until `countMax` of each are left; 0 keeps all. @returns their
   * names.
   */
  async purge(countMax: number): Promise<string[]> {
    if (countMax === 0) return [];
    return [
      ...(await purgeFiles(this.deps, this.directory, databaseSuffix, countMax)),
      ...(await purgeFiles(this.deps, this.directory, suffix, countMax)),
    ];
  }

  private async discard(file: DiskFile): Promise<void> {
    try {
      await freeInSteps(file);
      await file.close();
      await this.deps.disk.remove(file.path);
    } catch (error) {
      // The caller reports the first failure, so this one is only logged.
      if (!hasCode(error, 'disk/not-found')) {
        this.deps.logger.warn('failed to remove a broken snapshot file', { path: file.path, error: String(error) });
      }
    }
  }
}

/** @returns `%016x-%016x.snap` */
export function snapshotName(term: number, index: number): string {
  return `${hex16(term)}-${hex16(index)}${suffix}`;
}

/** @returns `%016x.snap.db` */
export function databaseName(index: number): string {
  return `${hex16(index)}${databaseSuffix}`;
}
