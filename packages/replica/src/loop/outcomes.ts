/** The errors with which calls fail. The application chooses their values. */
export interface Failures<Failure> {
  readonly stopped: Failure;
  /** A queue is full, or too many committed entries wait to be applied. */
  readonly overloaded: Failure;
  readonly tooLarge: Failure;
  /** Raft has rejected the proposal. */
  readonly dropped: Failure;
  /** The proposal has timed out or was cancelled before raft received it, for example without a leader. */
  readonly notProposed: Failure;
  /** After this and the next two errors a proposal may still be applied. */
  readonly timeout: Failure;
  readonly timeoutAfterLeaderLoss: Failure;
  readonly timeoutWhileDisconnected: Failure;
}

export type FailureName = keyof Failures<unknown>;

/** Uses the name of each failure as its value. */
export const failureNames: Failures<FailureName> = {
  stopped: 'stopped',
  overloaded: 'overloaded',
  tooLarge: 'tooLarge',
  dropped: 'dropped',
  notProposed: 'notProposed',
  timeout: 'timeout',
  timeoutAfterLeaderLoss: 'timeoutAfterLeaderLoss',
  timeoutWhileDisconnected: 'timeoutWhileDisconnected',
};

/** Receives the outcome of a proposal. The replica calls exactly one of the two methods, once. */
export interface ProposalOutcome<Result, Failure> {
  /** The caller no longer waits. If raft does not have the proposal yet, it never gets it. */
  readonly isCancelled?: boolean | undefined;
  applied(result: Result): void;
  failed(failure: Failure): void;
}

/** A linearizable read that waits. The replica calls exactly one of the two methods, once. */
export interface PendingRead<Failure> {
  /** The state machine has applied the read index: the read may run now. */
  readable(): void;
  failed(failure: Failure): void;
}
