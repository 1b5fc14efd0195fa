import type { Clock, Logger } from '@quorate/base';
import type { ConfState, RawNode } from '@quorate/raft';
import {
  type AppliedEntries,
  SizeMarks,
  type SkippedLog,
  type SnapshotPolicy,
  type SpilledLog,
} from '@quorate/replica/core';
import { type Cluster, encodeV2Store } from '@quorate/state-machine';
import type { Backend } from '@quorate/storage';
import { type MemberConfig, snapshotCountDefault } from '../config/config.ts';
import type { MemoryBudget } from '../config/memory-budget.ts';

export interface DatabaseSnapshotsDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly node: Pick<RawNode, 'withProgress'>;
  /** Takes the entries that a follower needs and that do not fit into memory. */
  readonly spilled: Pick<SpilledLog, 'bytes' | 'firstIndex' | 'spillThrough' | 'clear'>;
  /** Has the entries before those, if the start has left any in the write-ahead log. */
  readonly skipped?: Pick<SkippedLog, 'firstIndex' | 'compact'> | undefined;
  readonly isConnected: (id: bigint) => boolean;
  readonly state: { readonly backend: Backend; readonly cluster: Cluster };
}

export type DatabaseSnapshotsOptions = Pick<MemberConfig, 'snapshotCount' | 'snapshotCatchUpEntries'> &
  Partial<Pick<MemberConfig, 'autopilot'>> & {
    readonly memory: Pick<MemoryBudget, 'logBytes' | 'snapshotEveryBytes'>;
  };

/** A snapshot waits for no more entries than the default of etcd 3.5. */
const waitingEntriesMax = 100_000;
/** A snapshot costs a commit of the database and further syncs, so under load the default count waits this long. */
const snapshotSpacingMs = 15_000;
/** The number of applied entries that a single member keeps in memory. No follower needs them. */
const soleMemberCatchUpEntries = 100;
/** With the autopilot a member keeps no more entries than its database is large, but at least this size. */
const catchUpBytesMin = 64 * 1024 * 1024;
/** A leader keeps up to this size of entries for a follower that is connected, so that a pause costs no snapshot. */
const pausedFollowerBytesMax = 256 * 1024 * 1024;
/** This size of entries stays while no member is missing. A new leader needs it for a follower that lags. */
const healthyLogBytes = 8 * 1024 * 1024;
/** A user who asks for fewer entries than this default wants early snapshots. */
const catchUpEntriesDefault = 5000;
/** The entries in a file may have twice the size of the database, but at least this size. */
const spilledBytesMin = 1024 * 1024 * 1024;
/**
 * After a snapshot was sent, its receiver needs the entries after it. They stay in memory for this time. The value is
 * the same as in etcd.
 */
const retainAfterSendMs = 30_000;

/** A member that has got a snapshot, and has not caught up with the log yet. */
interface Receiver {
  readonly snapshotIndex: number;
  /** It must gain on the log in each period of this length. The first one is for the installation. */
  readonly periodMs: number;
  periodEndMs: number;
  /** The entries that it lacked at the end of the last period. */
  lag: number;
}

/** A member's snapshot is a commit of its database, and a file with the membership. */
export class DatabaseSnapshots implements SnapshotPolicy {
  private readonly deps: DatabaseSnapshotsDeps;
  private readonly options: DatabaseSnapshotsOptions;
  /** The number of snapshots that are being sent to other members. */
  private activeTransfers = 0;
  private retainedUntilMs = Number.NEGATIVE_INFINITY;
  private savedMs = Number.NEGATIVE_INFINITY;
  private readonly marks = new SizeMarks();
  private receivers = new Map<bigint, Receiver>();

  constructor(deps: DatabaseSnapshotsDeps, options: DatabaseSnapshotsOptions) {
    this.deps = deps;
    this.options = options;
  }

  /**
   * While a restart replays the log, the membership and the configuration are those of the database, which is ahead of
   * the entries.
   */
  canSave(index: number): boolean {
    return index >= this.deps.state.backend.consistentIndex;
  }

  isDue(entries: number, bytes: number): boolean {
    const { snapshotCount, memory } = this.options;
    if (bytes >= memory.snapshotEveryBytes) return true;
    if (entries <= snapshotCount) return false;
    const mayWait = snapshotCount === snapshotCountDefault && entries <= waitingEntriesMax;
    return !mayWait || this.deps.clock.nowMs() - this.savedMs >= snapshotSpacingMs;
  }

  logNeededFrom(): number | undefined {
    return this.deps.state.backend.protection?.keptIndex;
  }

  async save(): Promise<Uint8Array> {
    const { backend, cluster } = this.deps.state;
    const data = encodeV2Store(cluster.state);
    this.savedMs = this.deps.clock.nowMs();
    await backend.commit();
    return data;
  }

  keepAfter(applied: AppliedEntries, confState: ConfState): number {
    const { marks } = this;
    marks.add(applied.appliedIndex, applied.appliedBytes);
    const isRetained = this.activeTransfers > 0 || this.deps.clock.nowMs() < this.retainedUntilMs;
    if (isRetained) this.deps.logger.info('skip compaction since there is an inflight snapshot');
    const wanted = isRetained ? 0 : this.wantedAfter(applied.appliedIndex, confState);
    const fitting = marks.indexWithin(this.options.memory.logBytes);
    marks.dropBefore(isRetained ? 0 : wanted);
    const { spilled, state } = this.deps;
    const isNeeded = fitting > wanted && (isRetained || this.hasFollowerBetween(wanted, fitting));
    if (isNeeded && spilled.bytes < Math.max(spilledBytesMin, 2 * state.backend.size())) spilled.spillThrough(fitting);
    else spilled.clear();
    this.deps.skipped?.compact(wanted);
    return Math.max(wanted, fitting);
  }

  /** Returns the index after which followers may need the entries, however large these are. */
  private wantedAfter(appliedIndex: number, { voters, learners, votersOutgoing }: ConfState): number {
    const count = this.options.snapshotCatchUpEntries;
    const isSoleMember = voters.length + learners.length + votersOutgoing.length === 1;
    let index = appliedIndex - (isSoleMember ? Math.min(count, soleMemberCatchUpEntries) : count);
    // A new member gets a snapshot faster than a longer log, whose history would also swell its file.
    if (this.options.autopilot !== undefined)
      index = Math.max(index, this.marks.indexBefore(Math.max(catchUpBytesMin, this.deps.state.backend.size())));
    if (count === catchUpEntriesDefault) index = Math.max(index, this.unneededThrough([...voters, ...learners]));
    if (count >= catchUpEntriesDefault) index = this.keepForConnected(index);
    return this.receivers.size === 0 ? index : this.keepForReceivers(index, appliedIndex);
  }

  /** Returns the index up to which all members have the entries. A follower assumes that of connected members. */
  private unneededThrough(ids: readonly bigint[]): number {
    const { node, isConnected } = this.deps;
    // A member has no connection to itself.
    if (ids.filter((id) => !isConnected(id)).length > 1) return 0;
    let index = this.marks.indexBefore(healthyLogBytes);
    node.withProgress((id, { match }) => {
      if (match > 0 && isConnected(id)) index = Math.min(index, match);
    });
    return index;
  }

  private firstIndex(): number {
    return (this.deps.skipped ?? this.deps.spilled).firstIndex();
  }

  private keepForConnected(index: number): number {
    const { node, isConnected } = this.deps;
    const first = Math.max(this.firstIndex() - 1, this.marks.indexWithin(pausedFollowerBytesMax), 1);
    let kept = index;
    node.withProgress((id, { match }) => {
      if (match >= first && match < kept && isConnected(id)) kept = match;
    });
    return kept;
  }

  private hasFollowerBetween(from: number, to: number): boolean {
    const first = Math.max(from, this.firstIndex() - 1);
    let hasFollower = false;
    this.deps.node.withProgress((_, { match }) => {
      hasFollower ||= match >= first && match < to;
    });
    return hasFollower;
  }

  /**
   * Under load, the receiver of a large snapshot would otherwise need the next one each time that it has installed the
   * last.
   */
  private keepForReceivers(index: number, appliedIndex: number): number {
    const nowMs = this.deps.clock.nowMs();
    const { receivers } = this;
    this.receivers = new Map();
    let kept = index;
    this.deps.node.withProgress((id, { match }) => {
      const receiver = receivers.get(id);
      if (receiver === undefined || match < receiver.snapshotIndex) return;
      if (nowMs >= receiver.periodEndMs) {
        if (match >= index || appliedIndex - match >= receiver.lag) return;
        receiver.lag = appliedIndex - match;
        receiver.periodEndMs = nowMs + receiver.periodMs;
      }
      this.receivers.set(id, receiver);
      kept = Math.min(kept, match);
    });
    return kept;
  }

  /**
   * Keeps the entries in memory while a snapshot is sent, because its receiver needs those after it.
   * @returns a function that ends this. It gets the index of the snapshot, if there was one.
   */
  retainEntries(to: bigint): (snapshotIndex?: number) => void {
    const { clock } = this.deps;
    const startMs = clock.nowMs();
    this.activeTransfers++;
    return (snapshotIndex) => {
      const nowMs = clock.nowMs();
      this.activeTransfers--;
      this.retainedUntilMs = nowMs + retainAfterSendMs;
      if (snapshotIndex === undefined) return;
      const periodMs = Math.max(retainAfterSendMs, nowMs - startMs);
      this.receivers.set(to, { snapshotIndex, periodMs, periodEndMs: nowMs + periodMs, lag: Number.POSITIVE_INFINITY });
    };
  }
}
