import type { Clock, Disk, Logger, Metrics } from '@quorate/base';

/**
 * An entry of the raft log. It has the same shape as the type of the raft package, which this package does not import.
 */
export interface Entry {
  readonly term: number;
  readonly index: number;
  /** 0 normal, 1 ConfChange, 2 ConfChangeV2. */
  readonly type: 0 | 1 | 2;
  readonly data: Uint8Array;
}

/** The state that raft must persist together with its entries. All zero means that there is none. */
export interface HardState {
  readonly term: number;
  readonly vote: bigint;
  readonly commit: number;
}

export interface ConfState {
  readonly voters: readonly bigint[];
  readonly learners: readonly bigint[];
  readonly votersOutgoing: readonly bigint[];
  readonly learnersNext: readonly bigint[];
  readonly autoLeave: boolean;
}

/** Records in the log that a snapshot with this index and term exists. */
export interface WalSnapshot {
  readonly index: number;
  readonly term: number;
  /** etcd 3.5 and later write it when the index is above 0. */
  readonly confState?: ConfState | undefined;
}

/** Identifies the owner of the log. Every segment begins with it. */
export interface WalMetadata {
  readonly nodeId: bigint;
  readonly clusterId: bigint;
}

/** Asks for blocks after the end of the log, which no other program can take. */
export interface LogAllocation {
  readonly bytes: number;
  /** A log with long writes calls `onLow` too, for example because the disk may soon be full. */
  readonly isUrgent: boolean;
  /** A log with short writes calls it once, when it has used half of the blocks or has begun another segment. */
  readonly onLow: () => void;
}

export interface WalDeps {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export const emptyHardState: HardState = { term: 0, vote: 0n, commit: 0 };
export const zeroSnapshot: WalSnapshot = { index: 0, term: 0 };

export function isEmptyHardState(state: HardState): boolean {
  return state.term === 0 && state.commit === 0 && state.vote === 0n;
}
