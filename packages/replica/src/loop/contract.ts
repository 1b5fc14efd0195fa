import type { Clock, Logger, Slice, SliceScheduler } from '@quorate/base';
import type { ConfState, Entry, HardState, MemoryStorage, RawNode, Ready, Snapshot } from '@quorate/raft';
import type { Proposer } from './proposer.ts';
import type { ReplicaMetrics } from './replica-metrics.ts';

/** Stores the raft log: hard states and entries. */
export interface EntryLog {
  /** Adds to the buffer that the next {@link sync} writes. */
  append(hardState: HardState | undefined, entries: readonly Entry[]): void;
  /** Makes everything appended so far durable. When it rejects, the member must stop. */
  sync(): Promise<void>;
  /** The total time that finished syncs have waited for the event loop. */
  readonly loopWaitMs?: number;
}

export interface AppliedRequest<Result> {
  /** The id of the request, as two 32-bit halves. */
  readonly idHigh: number;
  readonly idLow: number;
  readonly result: Result;
}

export interface AppliedConfChange<Result> {
  /** The id of the request. */
  readonly id: bigint;
  readonly result: Result;
  /** Raft's new configuration. */
  readonly confState: ConfState;
}

/** The state machine as the replica uses it. `Result` is the type of what one applied request returns to its caller. */
export interface StateMachine<Result> {
  /** The index of the last applied entry. */
  readonly appliedIndex: number;
  /**
   * Applies a committed entry of type `EntryNormal` and returns its result; undefined when it has none. If the slice
   * ends before a long entry is done, the result is `unfinished`, and the next call passes the same entry.
   */
  apply(entry: Entry, slice: Slice): AppliedRequest<Result> | 'unfinished' | undefined;
  /**
   * Applies a membership change to raft and to the member list. Returns undefined when the state machine already
   * contains it.
   */
  applyConfChange(entry: Entry): AppliedConfChange<Result> | undefined;
  /**
   * Replaces the state with a snapshot from the leader, which is durable. No entry is applied until the promise
   * resolves.
   */
  restore(snapshot: Snapshot): Promise<void>;
  /** The replica calls it after each batch of entries, and after a snapshot. */
  batchApplied(): void;
  /**
   * Returns undefined unless the state machine has too many changes in memory that are not on disk yet. Then the
   * promise resolves once the disk has caught up. It rejects when the disk has failed; the state machine reports that
   * failure itself.
   */
  whenDiskCaughtUp?(): Promise<void> | undefined;
  /** Tells whether those changes wait for a disk that hangs. The member then takes no further entries. */
  isDiskStalled?(): boolean;
}

export interface ReplicaDeps<Result, Failure, Author> {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Divides the time of the event loop among long operations, such as long entries. */
  readonly slices: SliceScheduler;
  readonly node: RawNode;
  readonly raftStorage: MemoryStorage;
  readonly log: EntryLog;
  readonly machine: StateMachine<Result>;
  readonly snapshotter: {
    /** Makes a snapshot from the leader durable, together with the hard state and the entries of the same `Ready`. */
    saveReceived(snapshot: Snapshot, ready: Ready): Promise<void>;
    /** Tells whether the member is writing a snapshot of its own, for which `saveReceived` would wait. */
    readonly isSaving?: boolean;
  };
  readonly proposer: Proposer<Result, Failure, Author>;
  readonly metrics: ReplicaMetrics;
  /** The replica calls it once, with the cause, when the member has failed and must stop. */
  readonly onFatal: (error: unknown) => void;
  /** The raft role, the leader or the term has changed. */
  readonly onRoleChange: (status: RoleStatus) => void;
  /** Writes the buffered responses to the sockets. The replica calls it after each batch of results. */
  readonly flushResponses?: () => void;
  /** The replica will call {@link flushResponses} before it returns. */
  readonly announceFlush?: () => void;
}

export interface ReplicaOptions {
  readonly heartbeatMs: number;
  readonly electionMs: number;
  /** Raft uses pre-votes, so followers may replace a dead leader before the election timeout. */
  readonly preVote: boolean;
  /** A member with a higher number is preferred as the leader. The default is 1. */
  readonly priority?: number | undefined;
  /**
   * The leader gives way to any higher priority. Leave it out if a `SpeedMonitor` chooses the leader, because that may
   * prefer a faster member.
   */
  readonly followsPriorities?: boolean | undefined;
  /** The heartbeats of the leader keep its `LeaderConfirmation` up to date. */
  readonly confirmsLeader?: boolean | undefined;
  readonly readTimeoutMs: number;
  /** Requests of these kinds are accepted up to twice `applyGapMax` (the same factor as in etcd). */
  readonly priorityKinds?: ReadonlySet<number>;
  readonly limits?: Partial<ReplicaLimits>;
}

/** Limits of the replica's queues. */
export interface ReplicaLimits {
  /** Proposals without a result. */
  readonly waitingCallsMax: number;
  /** Bytes of the entries that are queued for the next batch. */
  readonly queuedBytesMax: number;
  /** Membership changes without a result. Such a call has no timeout of its own, only that of its client. */
  readonly waitingChangesMax: number;
  /** Linearizable reads that wait for their read index, or until it is applied. */
  readonly waitingReadsMax: number;
  /**
   * Raft messages from other members that are not processed yet. The replica drops further ones, which raft tolerates.
   * The figure is etcd's.
   */
  readonly receivedMessagesMax: number;
  /**
   * Entries that are committed and not applied. Above this number the replica rejects proposals. The value is the same
   * as in etcd.
   */
  readonly applyGapMax: number;
  /** The requests of connections may have at least this number of bytes proposed and not applied. Others wait. */
  readonly windowBytesMin: number;
  /** The number and the size of the requests that wait for this reason. The replica rejects further requests. */
  readonly delayedRequestsMax: number;
  readonly delayedBytesMax: number;
  /**
   * Bytes of the entries that arrive while a snapshot is installed. The replica drops further ones, and the leader
   * repeats them.
   */
  readonly installBacklogBytesMax: number;
  /**
   * Bytes of the entries that are not durable on this member. Above this size a leader delays proposals, and a follower
   * drops entries, which the leader repeats.
   */
  readonly unsyncedBytesMax: number;
  /** The longest time in milliseconds that entries are applied in one turn of the event loop. */
  readonly sliceMs: number;
}

export const defaultLimits: ReplicaLimits = {
  waitingCallsMax: 100_000,
  queuedBytesMax: 256 * 1024 * 1024,
  waitingChangesMax: 1000,
  waitingReadsMax: 100_000,
  receivedMessagesMax: 4096,
  applyGapMax: 5_000,
  windowBytesMin: 512 * 1024,
  delayedRequestsMax: 100_000,
  delayedBytesMax: 384 * 1024 * 1024,
  installBacklogBytesMax: 64 * 1024 * 1024,
  unsyncedBytesMax: 128 * 1024 * 1024,
  sliceMs: 4,
};

export interface RoleStatus {
  readonly leader: bigint;
  readonly isLeader: boolean;
  readonly term: number;
}

/** The entries that this member has applied. */
export interface AppliedEntries {
  /** The index of the last applied entry. */
  readonly appliedIndex: number;
  /** The term of the last applied entry; 0 before the first one. */
  readonly appliedTerm: number;
  /** The size of all entries applied since the start. */
  readonly appliedBytes: number;
}

/** Raft's current state. */
export interface RaftStatus extends RoleStatus {
  readonly configuration: ConfState;
  /** Tells whether a snapshot of the leader is replacing the state of this member, or is queued for that. */
  readonly isRestoring: boolean;
}
