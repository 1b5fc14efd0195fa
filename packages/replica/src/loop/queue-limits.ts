import type { ReplicaLimits, ReplicaOptions, StateMachine } from './contract.ts';

/** The sizes of the queues of a replica. */
export interface QueueLimitsDeps {
  readonly machine: Pick<StateMachine<unknown>, 'isDiskStalled'>;
  readonly proposer: { readonly pending: number; readonly pendingChanges: number; readonly queuedBytes: number };
  /** Returns the number of entries that are committed and not applied. */
  readonly applyGap: () => number;
  /** Returns the size of the entries that are not durable yet. */
  readonly unsyncedBytes: () => number;
}

export type QueueLimitsOptions = ReplicaLimits & Pick<ReplicaOptions, 'priorityKinds'>;

/** Decides what a replica refuses because a queue is full. */
export class QueueLimits {
  private readonly deps: QueueLimitsDeps;
  private readonly options: QueueLimitsOptions;

  constructor(deps: QueueLimitsDeps, options: QueueLimitsOptions) {
    this.deps = deps;
    this.options = options;
  }

  /** Tells whether too many committed entries wait for a new request of this kind. */
  refusesRequest(kind?: number): boolean {
    const { applyGapMax, priorityKinds } = this.options;
    const gaps = kind !== undefined && priorityKinds?.has(kind) === true ? 2 : 1;
    return this.deps.applyGap() > gaps * applyGapMax;
  }

  /** Tells whether a further request is too much for those that wait for their turn. */
  refusesDelay(requests: number, bytes: number): boolean {
    return requests >= this.options.delayedRequestsMax || bytes > this.options.delayedBytesMax;
  }

  /** A request that alone exceeds the limit of bytes is accepted when the queue is empty. */
  refusesProposal(requestBytes: number): boolean {
    const { waitingCallsMax, queuedBytesMax } = this.options;
    const { pending, queuedBytes } = this.deps.proposer;
    return pending >= waitingCallsMax || (queuedBytes > 0 && queuedBytes + requestBytes > queuedBytesMax);
  }

  refusesChange(): boolean {
    return this.deps.proposer.pendingChanges >= this.options.waitingChangesMax;
  }

  refusesRead(waitingReads: number): boolean {
    return waitingReads >= this.options.waitingReadsMax;
  }

  /** While this is true, a leader delays proposals, and a follower drops entries, which the leader repeats. */
  refusesEntries(): boolean {
    return this.deps.unsyncedBytes() > this.options.unsyncedBytesMax || this.deps.machine.isDiskStalled?.() === true;
  }
}
