import type { Message } from '../message.ts';
import { StateType } from '../state.ts';
import type { ReadOnlyQueue } from './read-only-queue.ts';

export interface FollowerRole {
  readonly state: typeof StateType.Follower;
}

export interface PreCandidateRole {
  readonly state: typeof StateType.PreCandidate;
}

export interface CandidateRole {
  readonly state: typeof StateType.Candidate;
}

/** The state that only a leader has. It ends with the leadership. */
export interface LeaderRole {
  readonly state: typeof StateType.Leader;
  /** The target of a running leadership transfer; 0 when there is none. Proposals are dropped meanwhile. */
  transferee: bigint;
  /**
   * A node was told to campaign, and followers vote for it at once. So another leader may exist before this leader's
   * lease ends.
   */
  isLeaseVoid: boolean;
  /**
   * No configuration change is proposed until this index is applied. It is the index of the last proposed change. When
   * the leadership begins, it is the end of the log, because there may be a change before it.
   */
  pendingConfIndex: number;
  /** The payload bytes that were proposed in this term and are not committed yet. */
  uncommittedBytes: number;
  /** Reads that wait for a quorum to confirm the leadership. */
  readonly reads: ReadOnlyQueue;
  /** Reads that wait for the first entry of the term to be committed. */
  postponedReads: Message[];
}

export type Role = FollowerRole | PreCandidateRole | CandidateRole | LeaderRole;

export const follower: FollowerRole = { state: StateType.Follower };
export const preCandidate: PreCandidateRole = { state: StateType.PreCandidate };
export const candidate: CandidateRole = { state: StateType.Candidate };
