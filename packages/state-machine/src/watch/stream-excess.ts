import type { Watcher } from './watcher.ts';

/** Counts what all streams together have queued although they were full. */
export interface ExcessBudget {
  bytes: number;
  readonly bytesMax: number;
}

/**
 * These are the shares of the budget for one stream. The last one is at most the limit of a connection, so that the
 * other calls of the client continue.
 */
const share = { rescueMin: 1 / 16, normalMax: 1 / 4, rescueMax: 1 / 2 };
/**
 * etcd keeps 128 responses for a client that does not read. One has up to 1,000 revisions if the watcher is not synced.
 */
const etcdKeeps = { responses: 128, unsyncedRevisions: 1000 };

/**
 * Decides which responses of catch-up a stream queues although it is full. The decisions hold until the stream drains.
 *
 * - If the stream has several watchers, each may queue one response. A scan has a response for many of them at once,
 *   and would otherwise read the history again for each few that fit.
 * - In a *rescue*, the stream queues events that a compaction is about to delete.
 */
export class StreamExcess {
  isRescue = false;
  private readonly budget: ExcessBudget;
  private served: Set<Watcher> | undefined = undefined;
  private bytes = 0;
  /** The number of responses in which etcd would have sent the same events. */
  private etcdResponses = 0;

  constructor(budget: ExcessBudget) {
    this.budget = budget;
  }

  /** Tells whether the stream has queued all that a rescue grants, which is more than etcd would keep. */
  get isRescueOver(): boolean {
    return this.isRescue && this.etcdResponses >= etcdKeeps.responses && this.hasUsed(share.rescueMin);
  }

  /** @param watcher is undefined for a watcher that has queued nothing yet */
  allows(watcherCount: number, watcher?: Watcher): boolean {
    if (this.budget.bytes >= this.budget.bytesMax) return false;
    if (this.isRescue) return !this.isRescueOver && !this.hasUsed(share.rescueMax);
    const isServed = watcher !== undefined && this.served?.has(watcher) === true;
    return watcherCount > 1 && !isServed && !this.hasUsed(share.normalMax);
  }

  private hasUsed(shareOfBudget: number): boolean {
    return this.bytes >= shareOfBudget * this.budget.bytesMax;
  }

  add(watcher: Watcher, bytes: number, revisions: number): void {
    this.served ??= new Set();
    this.served.add(watcher);
    this.bytes += bytes;
    this.budget.bytes += bytes;
    this.etcdResponses += watcher.wasSynced ? revisions : revisions / etcdKeeps.unsyncedRevisions;
  }

  /** The stream has drained, or is closed. */
  clear(): void {
    this.budget.bytes -= this.bytes;
    this.isRescue = false;
    this.served = undefined;
    this.bytes = 0;
    this.etcdResponses = 0;
  }
}
