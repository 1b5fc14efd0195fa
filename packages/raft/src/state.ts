import { emptyBytes } from './entry.ts';

/** The id that means "no node": for a missing vote and an unknown leader. */
export const NONE = 0n;
/** The receiver of messages to the thread that appends to the log (asynchronous storage writes). */
export const LOCAL_APPEND_THREAD = 0xffff_ffff_ffff_ffffn;
/** The receiver of messages to the thread that applies committed entries (asynchronous storage writes). */
export const LOCAL_APPLY_THREAD = 0xffff_ffff_ffff_fffen;

/** Tells whether the id belongs to a local thread and not to a node. */
export function isLocalTarget(id: bigint): boolean {
  return id === LOCAL_APPEND_THREAD || id === LOCAL_APPLY_THREAD;
}

/**
 * The state that must be durable before the node sends messages that depend on this state (figure 2 of the Raft paper,
 * section 3.8 of the thesis).
 */
export interface HardState {
  /** The current term of the node; 0 before the first term. */
  readonly term: number;
  /** The node that this node has voted for in this term; {@link NONE} if this node has not voted. */
  readonly vote: bigint;
  /**
   * The highest index known to be committed. The application may store this index later, because the stored index only
   * saves work after a restart.
   */
  readonly commit: number;
}

/** The hard state of a node that was never started. */
export const emptyHardState: HardState = { term: 0, vote: NONE, commit: 0 };

/** Tells whether the state is `emptyHardState`. */
export function isEmptyHardState(state: HardState): boolean {
  return state.term === 0 && state.vote === NONE && state.commit === 0;
}

/** Tells whether all three fields are equal. */
export function equalHardState(a: HardState, b: HardState): boolean {
  return a.term === b.term && a.vote === b.vote && a.commit === b.commit;
}

/** The role of a node (section 5.1 of the Raft paper). */
export const StateType = {
  /** Receives the log from the leader, if there is one. Learners are followers too. */
  Follower: 'StateFollower',
  /** Requests votes in a new term. */
  Candidate: 'StateCandidate',
  /** Accepts proposals and sends its log to the others. */
  Leader: 'StateLeader',
  /** Asks the others whether it could win an election, without starting a new term (section 9.6 of the thesis). */
  PreCandidate: 'StatePreCandidate',
} as const;
export type StateType = (typeof StateType)[keyof typeof StateType];

/** The state that matters only while the node is running. It need not be stored. */
export interface SoftState {
  /** The leader of the node's term; {@link NONE} when it is unknown. */
  readonly leader: bigint;
  /** The node's own role. */
  readonly state: StateType;
}

/**
 * A configuration as it is stored and sent. No id is in two lists, except that outgoing voters may also be in `voters`
 * or `learnersNext`.
 */
export interface ConfState {
  /** The voters. In a joint configuration, these are the new (incoming) voters. */
  readonly voters: readonly bigint[];
  /** The nodes that get the log and have no vote. */
  readonly learners: readonly bigint[];
  /** The old (outgoing) voters. The list is empty unless the configuration is joint. */
  readonly votersOutgoing: readonly bigint[];
  /** The outgoing voters that become learners when the joint configuration is left. */
  readonly learnersNext: readonly bigint[];
  /** The leader leaves the joint configuration automatically. */
  readonly autoLeave: boolean;
}

/** The configuration without nodes. */
export const emptyConfState: ConfState = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};

/** Creates a configuration. Missing lists are empty. */
export function createConfState(init: Partial<ConfState>): ConfState {
  return { ...emptyConfState, ...init };
}

/** The position of a snapshot in the log. */
export interface SnapshotMetadata {
  /** The configuration at that index, as `applyConfChange` returned it. */
  readonly confState: ConfState;
  /** The index of the last entry that the snapshot contains; 0 means an empty snapshot. */
  readonly index: number;
  /** The term of that entry. */
  readonly term: number;
}

/** The state machine at an index (section 7 of the Raft paper, chapter 5 of the thesis). */
export interface Snapshot {
  /** The application's own bytes. Raft sends them but does not read them. */
  readonly data: Uint8Array;
  /** The part that raft reads. */
  readonly metadata: SnapshotMetadata;
}

/** The empty snapshot, with index 0. */
export const emptySnapshot: Snapshot = {
  data: emptyBytes,
  metadata: { confState: emptyConfState, index: 0, term: 0 },
};

/** Returns true if the snapshot is undefined or has index 0. */
export function isEmptySnapshot(snapshot: Snapshot | undefined): boolean {
  return snapshot === undefined || snapshot.metadata.index === 0;
}

/**
 * The response to a read-index request. The read is linearizable as soon as `index` is applied (section 6.4 of the
 * thesis).
 */
export interface ReadState {
  /** The commit index of the leader when the leader received the request. */
  readonly index: number;
  /** The bytes that were passed to `readIndex`. */
  readonly requestContext: Uint8Array;
}
