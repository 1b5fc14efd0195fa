import { type Clock, latin1ToBytes, noMetrics, type Random, silentLogger } from '@quorate/base';
import { type ConfState, type Entry, EntryType } from '@quorate/raft';
import {
  AlarmStore,
  Applier,
  Cluster,
  encodeConfStateJson,
  type Lessor,
  type MvccStore,
  openStore,
  Quota,
} from '@quorate/state-machine';
import { type Backend, BucketId, MetaKey } from '@quorate/storage';
import { checkClusterVersion } from '../directory/cluster-version-check.ts';
import { changeConfState, simpleChangeOf, storedConfState } from '../directory/replay-membership.ts';
import type { RepairConfig } from '../repair-config.ts';

export type LogReplayDeps = {
  readonly clock: Clock;
  readonly random: Random;
  readonly passwords: { hashNow(password: string): string };
};

/** Applies committed entries to the database of a member that does not run. */
export class LogReplay {
  readonly store: MvccStore;
  readonly cluster: Cluster;
  readonly leases: Lessor;
  /** The indexes of the entries that an old etcd may have applied differently. */
  readonly divergentIndexes: readonly number[];
  private readonly applier: Applier;
  private confState: ConfState;

  private constructor(
    store: MvccStore,
    cluster: Cluster,
    leases: Lessor,
    applier: Applier,
    divergent: readonly number[],
  ) {
    this.divergentIndexes = divergent;
    this.leases = leases;
    this.store = store;
    this.cluster = cluster;
    this.applier = applier;
    this.confState = storedConfState(store.backend, cluster);
  }

  /** Reads the whole database. The caller closes the replay before the backend. */
  static async open(
    { clock, random, passwords }: LogReplayDeps,
    config: RepairConfig,
    backend: Backend,
  ): Promise<LogReplay> {
    // The member has logged and counted these entries before.
    const quiet = { logger: silentLogger, metrics: noMetrics };
    const cluster = new Cluster({ backend }, { learnersMax: config.learnersMax });
    const leases = config.openLessor(quiet, cluster, backend);
    const store = await openStore({ ...quiet, backend, clock, random, leases }, { compactionPauseMs: 0 });
    const membership = {
      setAttributes: cluster.setAttributes.bind(cluster),
      setDowngrade: cluster.setDowngrade.bind(cluster),
      setClusterVersion: (version: string) => {
        checkClusterVersion(version);
        cluster.setClusterVersion(version);
      },
    };
    const divergent: number[] = [];
    const applier = new Applier(
      {
        ...quiet,
        store,
        leases,
        membership,
        alarms: new AlarmStore(backend),
        auth: config.openAuth({ ...quiet, passwords }, cluster, leases, backend),
        // A write above the quota is applied too, and the log has the alarms.
        quota: new Quota(() => 0, -1),
        clusterVersion: () => cluster.version,
        onDivergence: (_, index) => void divergent.push(index),
        isAwaited: () => false,
      },
      backend.consistentIndex,
    );
    return new LogReplay(store, cluster, leases, applier, divergent);
  }

  /** Applies the entry after the last one. */
  apply(entry: Entry): void {
    if (entry.type === EntryType.Normal) {
      this.applier.apply(entry);
      return;
    }
    const change = simpleChangeOf(entry);
    if (this.cluster.apply(change).kind !== 'refused') {
      this.confState = changeConfState(this.confState, change);
      this.store.backend.put(BucketId.meta, latin1ToBytes(MetaKey.confState), encodeConfStateJson(this.confState));
    }
    this.applier.advance(entry.index, entry.term);
  }

  /** Call it every few milliseconds, so that the pending changes stay within their memory. */
  readonly pause = async (): Promise<void> => {
    await this.store.backend.whenBelow();
  };

  /** Ends a running compaction, which the next start resumes. */
  async close(): Promise<void> {
    this.store.close();
    await this.store.whenCompacted().catch(() => undefined);
  }
}
