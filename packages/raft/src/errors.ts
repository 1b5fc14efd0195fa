import { shareErrorClass } from './share-error-class.ts';

/**
 * The stable codes of {@link RaftError}. Applications check the code and never parse the message.
 *
 * | code | meaning |
 * | --- | --- |
 * | `raft/stopped` | the `RaftNode` is stopped |
 * | `raft/aborted` | the signal of a waiting proposal has aborted it |
 * | `raft/proposal-dropped` | no leader, a leadership transfer, a reached limit, or forwarding is off |
 * | `raft/step-local-message` | `step` got a message type that only the node itself may create |
 * | `raft/step-peer-not-found` | a response came from a node that is not in the configuration |
 * | `raft/invalid-message` | a message is malformed, for example because its entries have gaps |
 * | `raft/invalid-config` | the options contradict each other |
 * | `raft/invalid-conf-change` | a configuration change is malformed or not allowed |
 * | `raft/bootstrap` | bootstrap was called without peers, or with a log that is not empty |
 * | `raft/compacted` | the entry is compacted |
 * | `raft/snapshot-out-of-date` | there is a newer snapshot already |
 * | `raft/unavailable` | the entry is not in the log yet |
 * | `raft/snapshot-temporarily-unavailable` | the snapshot is still being created |
 */
export type RaftErrorCode =
  | 'raft/stopped'
  | 'raft/aborted'
  | 'raft/proposal-dropped'
  | 'raft/step-local-message'
  | 'raft/step-peer-not-found'
  | 'raft/invalid-message'
  | 'raft/invalid-config'
  | 'raft/invalid-conf-change'
  | 'raft/bootstrap'
  | 'raft/compacted'
  | 'raft/snapshot-out-of-date'
  | 'raft/unavailable'
  | 'raft/snapshot-temporarily-unavailable';

/** An operational error: the library cannot do what was requested, or has rejected the request. */
export class RaftError extends Error {
  /** `RaftError`. */
  override readonly name = 'RaftError';
  /** The stable code of the error. */
  readonly code: RaftErrorCode;

  /** The message is for humans and may change. */
  constructor(code: RaftErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}
shareErrorClass(RaftError, 'RaftError');

/**
 * The proposal was not accepted: there is no leader, a leadership transfer is running, or a limit is reached. Try again
 * later.
 */
export const proposalDropped = new RaftError('raft/proposal-dropped', 'raft proposal dropped');
/** `step` got a message type that only the node itself may create. */
export const stepLocalMessage = new RaftError('raft/step-local-message', 'raft: cannot step raft local message');
/** A response came from a node that is not in the configuration. */
export const stepPeerNotFound = new RaftError('raft/step-peer-not-found', 'raft: cannot step as peer not found');
/** The `RaftNode` is stopped. */
export const nodeStopped = new RaftError('raft/stopped', 'raft: stopped');
/** Creates the error for a compacted entry. Each call creates a new error object, because the caller throws it. */
export function logCompacted(): RaftError {
  return new RaftError('raft/compacted', 'requested index is unavailable due to compaction');
}

/** Creates the error for a snapshot that is older than the existing snapshot. */
export function snapshotOutOfDate(): RaftError {
  return new RaftError('raft/snapshot-out-of-date', 'requested index is older than the existing snapshot');
}

/** Creates the error for an entry that is not in the log yet. */
export function entryUnavailable(): RaftError {
  return new RaftError('raft/unavailable', 'requested entry at index is unavailable');
}

/** Creates the error that a `Storage` must throw while it is still creating its snapshot. Raft tries again later. */
export function snapshotTemporarilyUnavailable(): RaftError {
  return new RaftError('raft/snapshot-temporarily-unavailable', 'snapshot is temporarily unavailable');
}
