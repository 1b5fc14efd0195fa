import { DecodeError } from '@quorate/api';
import type { Timer } from '@quorate/base';
import type { Snapshot } from '@quorate/raft';
import { checkRevision } from '@quorate/recovery';
import {
  AlarmStore,
  type AuthStore,
  type Cluster,
  type Lessor,
  loadStore,
  type MvccStore,
  readerIdleMsMax,
} from '@quorate/state-machine';
import { type Backend, invalidRecord } from '@quorate/storage';
import type { MemberConfig } from '../config/config.ts';
import { memoryBudgetOf } from '../config/memory-budget.ts';
import type { PartDeps } from '../contracts/member-deps.ts';
import type { MemberStorage } from '../membership/bootstrap/member-storage.ts';
import { protectDatabase, replaceDatabase } from '../membership/bootstrap/open-database.ts';
import { openAuth, openLessor } from '../membership/bootstrap/open-stores.ts';
import { restoreReceivedMembership } from '../membership/bootstrap/start-point.ts';

/** A snapshot for a client pins no revision. It may read a replaced database for this time. */
const unpinnedReadersMs = 10_000;

interface Database {
  readonly backend: Backend;
  readonly store: MvccStore;
}

/**
 * All state that entries change, stored in one database. A snapshot from the leader brings a new database: it is opened
 * and read beside the old one, and then replaces it in one synchronous step. Cluster, lessor, alarms and auth stay the
 * same objects. Backend and store are replaced, so read them from here each time.
 */
export class MemberState {
  readonly cluster: Cluster;
  readonly lessor: Lessor;
  readonly alarms: AlarmStore;
  readonly auth: AuthStore;
  private readonly deps: PartDeps;
  private readonly config: MemberConfig;
  private readonly files: Pick<MemberStorage, 'snapshots' | 'directory' | 'wal'>;
  private current: Database;
  /** The last replaced database, while it has readers. */
  private replaced: Database | undefined;
  private closeTimer: Timer | undefined;
  /** Tells whether the member lacks the memory for the history that slow readers keep. */
  lacksMemory: () => boolean = () => false;
  /** Returns the quota that most voters have, or 0 while it is unknown. */
  voterQuotaBytes: () => number = () => 0;
  /** Returns the size that the data can still grow by before the alarm NOSPACE. */
  roomBytes: () => number = () => Number.POSITIVE_INFINITY;

  private constructor(deps: PartDeps, config: MemberConfig, storage: MemberStorage, lessor: Lessor, store: MvccStore) {
    const { cluster, backend, snapshots, directory, wal } = storage;
    this.deps = deps;
    this.config = config;
    this.files = { snapshots, directory, wal };
    backend.followLog(() => wal.whenDurable());
    protectDatabase(config, backend);
    this.cluster = cluster;
    this.lessor = lessor;
    this.current = { backend, store };
    this.reportRoom(store);
    this.alarms = new AlarmStore(backend);
    this.auth = openAuth(deps, cluster, lessor, backend);
  }

  /** Restores the leases and then the keys from an open database. */
  static async open(deps: PartDeps, config: MemberConfig, storage: MemberStorage): Promise<MemberState> {
    const { backend, cluster } = storage;
    try {
      const lessor = openLessor(deps, config, cluster, backend);
      const finishStore = await loadStoreOver(deps, config, backend, lessor);
      return new MemberState(deps, config, storage, lessor, finishStore());
    } catch (cause) {
      throw cause instanceof DecodeError
        ? invalidRecord(`the database has an invalid record: ${cause.message}`, cause)
        : cause;
    }
  }

  get backend(): Backend {
    return this.current.backend;
  }

  get store(): MvccStore {
    return this.current.store;
  }

  /**
   * Opens and reads the database of a snapshot from the leader, while readers still see the current state.
   * @returns the function that replaces the state. No entry may be applied before it has run.
   */
  async prepare({ metadata, data }: Snapshot): Promise<() => MvccStore> {
    const { deps, config, files } = this;
    // The memory is enough for two key indexes.
    this.closeReplaced();
    const received = await files.snapshots.requireDatabase(metadata.index);
    const path = files.directory.layout.database;
    const backend = await replaceDatabase(deps, config, this.backend, received, path, { checkContent: checkRevision });
    backend.followLog(() => files.wal.whenDurable());
    const finishStore = await loadStoreOver(deps, config, backend, this.lessor);
    return () => {
      this.release(this.current);
      protectDatabase(config, backend);
      // The leases must come first, because the keys attach to them.
      this.lessor.restore(backend);
      this.current = { backend, store: finishStore() };
      this.reportRoom(this.store);
      this.cluster.restore(backend);
      this.alarms.restore(backend);
      this.auth.restore(backend);
      restoreReceivedMembership(this.cluster, backend, data);
      return this.store;
    };
  }

  /** Clients that keep reading finish on the replaced database, unless the next snapshot comes first. */
  private release(database: Database): void {
    const { backend, store } = database;
    store.setObserver(undefined);
    store.close();
    // Uncommitted changes are not needed: the old file is already unlinked.
    backend.abandon();
    this.replaced = database;
    const isClosed = () => this.replaced !== database;
    const { clock } = this.deps;
    // A replaced database does not count for the quota.
    const urgency = () => (this.lacksMemory() ? 'room' : 'none');
    const wait = { clock, idleMsMax: readerIdleMsMax, urgency, isStopped: isClosed };
    void store.pins.waitBelow(Number.POSITIVE_INFINITY, wait).then(() => {
      if (!isClosed()) this.closeTimer = clock.setTimer(unpinnedReadersMs, () => this.closeReplaced());
    });
  }

  private closeReplaced(): void {
    const { replaced } = this;
    this.replaced = undefined;
    this.closeTimer?.cancel();
    replaced?.store.pins.breakAll();
    replaced?.backend.close().catch((error: unknown) => {
      this.deps.logger.warn('failed to close the database before a snapshot', { error: String(error) });
    });
  }

  private reportRoom(store: MvccStore): void {
    store.compactor.room = {
      freeBytes: () => this.roomBytes(),
      isLacking: () => this.alarms.hasNoSpace || this.lacksMemory(),
    };
  }

  /** Stops background work and closes the replaced database. The current backend stays open. */
  close(): void {
    this.store.close();
    this.store.pins.breakAll();
    this.closeReplaced();
  }
}

async function loadStoreOver(
  deps: PartDeps,
  config: MemberConfig,
  backend: Backend,
  leases: Lessor,
): Promise<() => MvccStore> {
  const { clock, slices, random, logger, metrics, onStartStep } = deps;
  const { recordCacheSlots, responseBytes, pendingBytes } = {
    ...memoryBudgetOf(config),
    ...config.tuning?.caches,
  };
  const finish = await loadStore(
    { backend, clock, slices, random, logger, metrics, leases },
    {
      compactionBatch: config.compactionBatchLimit,
      // A commit may delete more than it can write, so that the compaction keeps up with the writes.
      compactionCommitBytes: 2 * pendingBytes,
      compactionPauseMs: config.compactionSleepMs,
      recordCacheSlots,
      sortedBytesMax: responseBytes / 4,
    },
    (step, share) => onStartStep?.(step === 'read' ? 'reading the keys' : 'sorting the keys', share),
  );
  onStartStep?.('waiting for the cluster');
  return () => {
    const store = finish();
    logger.info('kvstore restored', { 'current-rev': store.currentRevision });
    return store;
  };
}
