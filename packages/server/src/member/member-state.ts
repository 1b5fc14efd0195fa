import { formatDuration } from '@quorate/infrastructure';
import {
  AlarmStore,
  type AuthStore,
  type Cluster,
  compareVersions,
  Lessor,
  leaseTtlSecondsMin,
  type MvccStore,
  openStore,
} from '@quorate/state-machine';
import { type Backend, type BackendOptions, openBackend } from '@quorate/storage';
import type { MemberConfig } from '../config/config.ts';
import type { MemberStorage } from '../membership/bootstrap/open-storage.ts';
import { openAuth } from './member-auth.ts';
import type { MemberDeps, PartDeps } from './member-deps.ts';

/** Since this cluster version all members store lease checkpoints. */
const persistingVersion = '3.6.0';
/** Reads of a replaced database may continue for this time before its file is closed; as long as a compaction waits for them. */
const replacedReadersMs = 10_000;

/** A database that {@link MemberState.prepare} has opened for {@link MemberState.install}. */
export interface PreparedState {
  readonly backend: Backend;
  readonly store: MvccStore;
}

/**
 * All state that entries change, stored in one database. A snapshot from the leader brings a new database: it is opened and read beside the
 * old one, and then replaces it in one synchronous step. Cluster, lessor, alarms and auth stay the same objects. Backend and store are
 * replaced, so read them from here each time.
 */
export class MemberState {
  readonly cluster: Cluster;
  readonly lessor: Lessor;
  readonly alarms: AlarmStore;
  readonly auth: AuthStore;
  private readonly deps: PartDeps;
  private readonly config: MemberConfig;
  private current: PreparedState;
  /** Replaced databases that may still have readers, with the timer that closes each of them. */
  private readonly replacedBackends = new Map<Backend, { cancel(): void }>();

  private constructor(deps: PartDeps, config: MemberConfig, cluster: Cluster, lessor: Lessor, current: PreparedState) {
    this.deps = deps;
    this.config = config;
    this.cluster = cluster;
    this.lessor = lessor;
    this.current = current;
    this.alarms = new AlarmStore(current.backend);
    this.auth = openAuth(deps, cluster, lessor, current.backend);
  }

  /** Restores the leases and then the keys from an open database. */
  static async open(deps: PartDeps, config: MemberConfig, storage: MemberStorage): Promise<MemberState> {
    const { backend, cluster } = storage;
    const electionTicks = Math.floor(config.electionMs / config.heartbeatMs);
    const lessor = new Lessor(
      { backend, logger: deps.logger, metrics: deps.metrics },
      {
        ttlSecondsMin: leaseTtlSecondsMin(electionTicks, config.heartbeatMs),
        persistsCheckpoints: () =>
          config.featureGates.get('LeaseCheckpointPersist') === true ||
          compareVersions(cluster.version ?? '0.0.0', persistingVersion) >= 0,
      },
    );
    const store = await openStoreOver(deps, config, backend, lessor);
    return new MemberState(deps, config, cluster, lessor, { backend, store });
  }

  get backend(): Backend {
    return this.current.backend;
  }

  get store(): MvccStore {
    return this.current.store;
  }

  /** Moves the database of a snapshot to `path` and restores leases and keys from it. No entry may be applied until {@link install}. */
  async prepare(received: string, path: string): Promise<PreparedState> {
    const { deps, config } = this;
    const backend = await replaceDatabase(deps, config, this.backend, received, path);
    // The leases must come first, because the keys attach to them.
    this.lessor.restore(backend);
    return { backend, store: await openStoreOver(deps, config, backend, this.lessor) };
  }

  /** Replaces the current database with the prepared one. Reads in progress finish on the old one. */
  install(next: PreparedState): void {
    const { backend, store } = this.current;
    this.current = next;
    this.cluster.restore(next.backend);
    this.alarms.restore(next.backend);
    this.auth.restore(next.backend);
    store.setObserver(undefined);
    store.close();
    // Uncommitted changes are not needed: the old file is already unlinked.
    backend.abandon();
    this.replacedBackends.set(
      backend,
      this.deps.clock.setTimer(replacedReadersMs, () => this.closeReplaced(backend)),
    );
  }

  private closeReplaced(backend: Backend): void {
    this.replacedBackends.delete(backend);
    backend.close().catch((error: unknown) => {
      this.deps.logger.warn('failed to close the database before a snapshot', { error: String(error) });
    });
  }

  /** Stops background work and closes replaced databases. The current backend stays open. */
  close(): void {
    this.store.close();
    for (const [backend, timer] of this.replacedBackends) {
      timer.cancel();
      this.closeReplaced(backend);
    }
  }
}

async function openStoreOver(
  deps: PartDeps,
  config: MemberConfig,
  backend: Backend,
  leases: Lessor,
): Promise<MvccStore> {
  const { clock, slices, random, logger, metrics } = deps;
  const store = await openStore(
    { backend, clock, slices, random, logger, metrics, leases },
    { compactionBatch: config.compactionBatchLimit, compactionPauseMs: config.compactionSleepMs },
  );
  deps.logger.info('kvstore restored', { 'current-rev': store.currentRevision });
  return store;
}

/** Opens the database of a snapshot in place of `old`, so that `path` names a locked file at all times. The caller closes `old`. */
export async function replaceDatabase(
  deps: MemberDeps,
  config: MemberConfig,
  old: Backend | undefined,
  received: string,
  path: string,
): Promise<Backend> {
  await old?.retire();
  const backend = await openDatabase(deps, config, path, { replacement: received });
  await old?.markReplaced?.();
  return backend;
}

/** Opens a database file with this member's settings. */
export async function openDatabase(
  deps: MemberDeps,
  config: MemberConfig,
  path: string,
  file: Pick<BackendOptions, 'mustExist' | 'replacement'> = {},
): Promise<Backend> {
  const sinceMs = deps.clock.nowMs();
  const backend = await openBackend(deps, path, {
    ...file,
    batchIntervalMs: config.backendBatchIntervalMs,
    batchLimit: config.backendBatchLimit,
    onFatal: deps.onFatal,
  });
  deps.logger.info('opened backend db', { path, took: formatDuration(deps.clock.nowMs() - sinceMs) });
  return backend;
}
