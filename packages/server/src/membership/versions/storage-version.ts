import { type Clock, type Logger, latin1FromBytes, latin1ToBytes, PeriodicTask, utf8ToBytes } from '@quorate/base';
import { type Cluster, compareVersions } from '@quorate/state-machine';
import { type Backend, BucketId, MetaKey } from '@quorate/storage';
import { etcdVersion } from '../../version.ts';
import { placeholderVersion } from './cluster-version.ts';

type MetaBackend = Pick<Backend, 'get' | 'put' | 'delete' | 'commit' | 'consistentIndex' | 'consistentTerm'>;

const firstWithKey = '3.6.0';
/** The oldest version that later releases recognize in a database: it stores a term beside the consistent index. */
const oldestVersion = '3.5.0';
const updateIntervalMs = 4_000;

const key = () => latin1ToBytes(MetaKey.storageVersion);

/** Returns the version of the database's format; undefined for a database older than 3.5 or without entries. */
export function storageVersionOf(backend: Pick<MetaBackend, 'get' | 'consistentTerm'>): string | undefined {
  const bytes = backend.get(BucketId.meta, key());
  if (bytes !== undefined) return latin1FromBytes(bytes);
  return backend.consistentTerm > 0 ? oldestVersion : undefined;
}

export interface StorageVersionDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns the current backend. A received snapshot replaces it. */
  readonly backend: () => MetaBackend;
  readonly cluster: Pick<Cluster, 'version' | 'downgrade'>;
  readonly appliedIndex: () => number;
  /** Returns the index of the newest snapshot on disk. */
  readonly snapshotIndex: () => number;
  /** Makes a snapshot as soon as possible. */
  readonly forceSnapshot: () => void;
}

/**
 * Keeps the database's format at the cluster version, so that the releases that can run in the cluster can open the
 * data directory. 3.6 and 3.7 differ only in the version text; up to 3.5 there is none.
 *
 * Before a downgrade the log must not contain entries that the older release does not support. So a snapshot must first
 * cover everything that was written under the higher version.
 */
export class StorageVersion {
  private readonly deps: StorageVersionDeps;
  private readonly task: PeriodicTask;
  /** A downgrade waits for a snapshot of at least this index. */
  private downgradeIndex: number | undefined;
  /** The file still has this version, which an older release would refuse. */
  private higherVersion: string | undefined;

  constructor(deps: StorageVersionDeps) {
    this.deps = deps;
    this.task = new PeriodicTask(deps.clock, updateIntervalMs, () => this.update(), 'approximate');
  }

  /** An operator may replace the member by an older release as soon as this version is low enough. */
  get version(): string | undefined {
    return this.higherVersion ?? storageVersionOf(this.deps.backend());
  }

  start(): void {
    this.update();
    this.task.start();
  }

  stop(): void {
    this.task.stop();
  }

  /**
   * Compares the storage version with the cluster version. Call it also in the turn of the event loop that applies a
   * new cluster version.
   */
  update(): void {
    const target = this.deps.cluster.version;
    if (target === undefined || target === placeholderVersion) return;
    const current = storageVersionOf(this.deps.backend());
    if (current === target) this.downgradeIndex = undefined;
    else if (compareVersions(target, current ?? oldestVersion) >= 0) this.set(target);
    else this.lower(target);
  }

  private lower(target: string): void {
    const { appliedIndex, snapshotIndex, forceSnapshot } = this.deps;
    const backend = this.deps.backend();
    if (backend.get(BucketId.meta, key()) === undefined) return;
    if (this.downgradeIndex === undefined) {
      this.downgradeIndex = Math.max(appliedIndex(), backend.consistentIndex);
      forceSnapshot();
    }
    if (snapshotIndex() < this.downgradeIndex) return;
    this.downgradeIndex = undefined;
    this.set(target);
  }

  private set(target: string): void {
    const backend = this.deps.backend();
    const current = storageVersionOf(backend);
    if (compareVersions(target, firstWithKey) >= 0) backend.put(BucketId.meta, key(), utf8ToBytes(target));
    else if (backend.get(BucketId.meta, key()) !== undefined) backend.delete(BucketId.meta, key());
    else return;
    if (compareVersions(target, current ?? oldestVersion) >= 0) {
      this.report(target, current);
      return;
    }
    this.higherVersion = current;
    const committed = () => {
      this.higherVersion = undefined;
      this.report(target, current);
    };
    // A failed commit stops the member.
    backend.commit().then(committed, () => {});
  }

  private report(target: string, current: string | undefined): void {
    const { cluster, logger } = this.deps;
    logger.info('cluster version differs from storage version.', {
      'cluster-version': target,
      'storage-version': current ?? oldestVersion,
    });
    logger.info('updated storage version', { 'new-storage-version': target });
    const { isEnabled, targetVersion } = cluster.downgrade;
    if (!isEnabled) return;
    logger.info('The server is ready to downgrade', {
      'target-version': targetVersion,
      'server-version': etcdVersion,
    });
  }
}
