import type { Clock, Logger } from '@quorate/base';
import type { ConfState } from '@quorate/raft';
import type { AppliedEntries, SnapshotPolicy } from '@quorate/replica/core';
import { type Cluster, encodeV2Store } from '@quorate/state-machine';
import type { Backend } from '@quorate/storage';
import type { MemberConfig } from '../config/config.ts';

export interface DatabaseSnapshotsDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly state: { readonly backend: Backend; readonly cluster: Cluster };
}

export type DatabaseSnapshotsOptions = Pick<MemberConfig, 'snapshotCount' | 'snapshotCatchUpEntries'>;

/** A snapshot is also made after this size of entries, because a restart reads all entries after the last snapshot into memory. */
const snapshotEveryBytes = 256 * 1024 * 1024;
/** The number of applied entries that a single member keeps in memory. No follower needs them. */
const soleMemberCatchUpEntries = 100;
/**
 * After a snapshot was sent, its receiver needs the entries after it. They stay in memory for this time. The value is the same as in etcd.
 */
const retainAfterSendMs = 30_000;

/** A member's snapshot is a commit of its database, and a file with the membership. */
export class DatabaseSnapshots implements SnapshotPolicy {
  private readonly deps: DatabaseSnapshotsDeps;
  private readonly options: DatabaseSnapshotsOptions;
  /** The number of snapshots that are being sent to other members. */
  private activeTransfers = 0;
  private retainedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(deps: DatabaseSnapshotsDeps, options: DatabaseSnapshotsOptions) {
    this.deps = deps;
    this.options = options;
  }

  /** While a restart replays the log, the membership and the configuration are those of the database, which is ahead of the entries. */
  canSave(index: number): boolean {
    return index >= this.deps.state.backend.consistentIndex;
  }

  isDue(entries: number, bytes: number): boolean {
    return entries > this.options.snapshotCount || bytes >= snapshotEveryBytes;
  }

  async save(): Promise<Uint8Array> {
    const { backend, cluster } = this.deps.state;
    const data = encodeV2Store(cluster.state);
    await backend.commit();
    return data;
  }

  keepAfter({ appliedIndex }: AppliedEntries, { voters, learners, votersOutgoing }: ConfState): number {
    if (this.activeTransfers > 0 || this.deps.clock.nowMs() < this.retainedUntilMs) {
      this.deps.logger.info('skip compaction since there is an inflight snapshot');
      return 0;
    }
    const count = this.options.snapshotCatchUpEntries;
    const isSoleMember = voters.length + learners.length + votersOutgoing.length === 1;
    return appliedIndex - (isSoleMember ? Math.min(count, soleMemberCatchUpEntries) : count);
  }

  /**
   * Keeps the entries in memory while a snapshot is sent, because its receiver needs those after it.
   * @returns a function that ends this.
   */
  retainEntries(): () => void {
    this.activeTransfers++;
    return () => {
      this.activeTransfers--;
      this.retainedUntilMs = this.deps.clock.nowMs() + retainAfterSendMs;
    };
  }
}
