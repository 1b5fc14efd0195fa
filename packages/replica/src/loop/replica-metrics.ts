/** Receives the measurements of a replica. */
export interface ReplicaMetrics {
  /** A proposal was applied (`isApplied`) or has failed. `tookMs` is the time since it was made. */
  requestEnded(kind: number, tookMs: number, isApplied: boolean): void;
  /** A request is proposed after it has waited this time for its turn. */
  requestDelayed?(waitedMs: number): void;
  /** The member knows a new leader. */
  /** Counts proposals that a former leader has lost, and that are proposed again. */
  proposalsRepeated?(count: number): void;
  leaderChanged(): void;
  /** ReadIndex requests that timed out. */
  readIndexesSlow(count: number): void;
  /** ReadIndex requests that failed because the leader changed. */
  readIndexesFailed(count: number): void;
  /** The leader's tick came more than two heartbeat intervals late. */
  heartbeatsLate(): void;
  installingSnapshot(isInstalling: boolean): void;
  /** The disk or the event loop has blocked the member for longer than an election timeout. */
  stalled(what: 'disk' | 'loop'): void;
}

export const noReplicaMetrics: ReplicaMetrics = {
  requestEnded() {},
  leaderChanged() {},
  readIndexesSlow() {},
  readIndexesFailed() {},
  heartbeatsLate() {},
  installingSnapshot() {},
  stalled() {},
};
