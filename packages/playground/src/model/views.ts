// What the page shows at one step. Views never change, so frames share the parts that a step has left alone.
import type { Message, Ready } from '@quorate/raft';
import type { FunctionName } from './functions.ts';

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/** The page shows at most this number of indexes of a log, and of records of a WAL. */
export const cellsMax = 40;

export interface EntryView {
  readonly index: number;
  readonly term: number;
  /** The content in a few characters, for example `x=3`. */
  readonly label: string;
}

export interface LogView {
  /** A snapshot stands for the entries up to this index. */
  readonly snapshotIndex: number;
  readonly entries: readonly EntryView[];
}

export interface ProgressView {
  readonly id: number;
  readonly match: number;
  readonly next: number;
  readonly flow: 'probe' | 'replicate' | 'snapshot';
  readonly inflight: number;
  readonly isPaused: boolean;
}

export interface MembersView {
  readonly voters: readonly number[];
  /** The old voters of a joint configuration. */
  readonly outgoing: readonly number[];
  readonly learners: readonly number[];
}

export interface HardStateView {
  readonly term: number;
  /** 0 stands for no node, here and in all other views. */
  readonly vote: number;
  readonly committed: number;
}

/** The two parts of raft's log. They overlap during a sync, and raft then reads the unstable part. */
export interface LogPartsView {
  /** The index of the first unstable entry, even if there is none yet. */
  readonly unstableOffset: number;
  /** The index of the unstable snapshot. */
  readonly unstableSnapshot: number | undefined;
  readonly unstableEntries: readonly EntryView[];
  /** The index before the first entry of the storage. */
  readonly storageOffset: number;
  /** The last entries of the storage. */
  readonly storageEntries: readonly EntryView[];
}

/** The state of raft in a running node. */
export interface RaftView extends HardStateView {
  readonly id: number;
  readonly role: Role;
  readonly leader: number;
  readonly elapsedTicks: number;
  readonly timeoutTicks: number;
  readonly log: LogView;
  readonly parts: LogPartsView;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The entries after this index are unstable. */
  readonly stableIndex: number;
  readonly members: MembersView;
  /** Only a leader has any. */
  readonly progress: readonly ProgressView[];
  /** The highest index that a quorum has according to `progress`. */
  readonly quorumIndex: number;
}

/** What a restart would find. */
export interface DiskView extends HardStateView, LogView {}

export type RecordContent =
  | ({ readonly kind: 'entry' } & EntryView)
  | ({ readonly kind: 'state' } & HardStateView)
  | { readonly kind: 'snapshot'; readonly index: number };

/** The numbers of the records begin at 1. */
export type RecordView = RecordContent & { readonly number: number };

export interface WalView {
  /** The last records, in the order in which they were appended. */
  readonly records: readonly RecordView[];
  /** The records after this number are not synced. */
  readonly syncedNumber: number;
  /** The position in the file at which the synced records end. */
  readonly syncedOffset: number;
}

/** `send` is for the messages that leave at once, and `deliver` for those that need a durable log. */
export type ReadyTask = 'send' | 'append' | 'apply' | 'sync' | 'deliver';

export interface ReadyView {
  readonly content: Ready;
  /** The tasks in the order in which the replica has done them. */
  readonly done: readonly ReadyTask[];
  readonly waiting: readonly ReadyTask[];
  /** The number of earlier Readys that have tasks left. */
  readonly earlier: number;
}

export interface NodeView {
  readonly id: number;
  /** A node that is down has none. */
  readonly raft: RaftView | undefined;
  readonly applied: number;
  /** The value of `x` in the state machine. */
  readonly value: number;
  /** The last Ready that had more than heartbeats. */
  readonly ready: ReadyView | undefined;
  readonly disk: DiskView;
  readonly wal: WalView;
  readonly isDiskStalled: boolean;
}

/** A message in flight. */
export interface Flight {
  readonly id: number;
  readonly message: Message;
  /** At this time the message has covered the fraction `covered` of its way. A delay changes both. */
  readonly sinceMs: number;
  readonly covered: number;
  readonly arrivesMs: number;
}

export interface RequestView {
  readonly id: number;
  readonly node: number;
  readonly what: string;
  readonly state: 'waiting' | 'done' | 'failed';
  readonly outcome: string;
}

export interface ElectionOptions {
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
}

export interface Explanation {
  /** The function that took the step. Steps of the user and of the network have none. */
  readonly by?: FunctionName;
  /** One sentence. */
  readonly text: string;
  /** Ticks and heartbeats that change nothing else are routine. */
  readonly isRoutine?: boolean;
}

/** The parts of a cluster outside its nodes. */
export interface Surroundings {
  readonly flights: readonly Flight[];
  /** These nodes reach each other and no other node. */
  readonly cutOff: readonly number[];
  /** The nodes whose removal some node has applied. */
  readonly removed: readonly number[];
  readonly requests: readonly RequestView[];
  readonly options: ElectionOptions;
}

/** A step, and the cluster after it. */
export interface Frame {
  readonly atMs: number;
  /** The number of the scheduler's event in which the step happened. */
  readonly event: number;
  /** The node that the step is about. */
  readonly node: number;
  readonly step: Explanation;
  readonly nodes: readonly NodeView[];
  readonly around: Surroundings;
}
