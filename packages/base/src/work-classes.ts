/** Describes how the scheduler treats one kind of long work. */
export interface WorkClass {
  /** The classes that have work divide a turn by their weights, however many pieces each class has. */
  readonly weight: number;
  /**
   * A write needs about ten turns, and all members do this work at the same time. So a slice is only as long as the
   * other work before it.
   */
  readonly isBackground?: boolean;
  /** The class leaves the processor to the threads that sync the log for this time before each slice. */
  readonly restMs?: number;
  /**
   * The pieces cannot be divided. If they take more than one slice, the class pays that time back by waiting for up to
   * this number of turns.
   */
  readonly debtTurnsMax?: number;
}

/** The classes besides `apply`, in the order in which they run. */
export const workClasses = {
  /** The backlog of a compaction raises its weight up to eight times. */
  compaction: { weight: 1, isBackground: true },
  /** A compaction without a backlog, while clients write. */
  earlyCompaction: { weight: 1, isBackground: true, restMs: 3 },
  hash: { weight: 1, isBackground: true },
  /** The catch-up of watchers. */
  watch: { weight: 1 },
  /** Long JSON texts and WebSocket frames, and the search for the requests in a long JSON stream. */
  parse: { weight: 1, debtTurnsMax: 10 },
  /** Compressed requests, and the calls that waiters for locks make. */
  request: { weight: 1, debtTurnsMax: 0 },
  /** Connections that continue after a long write. */
  output: { weight: 1, debtTurnsMax: 0 },
  /** Ranges that sort by something other than the key. They read all their keys, even for a short response. */
  sort: { weight: 1 },
  /** Long reads. This class is the last, because its asynchronous work ends a turn. */
  other: { weight: 1 },
} satisfies Record<string, WorkClass>;

/**
 * The class of a piece of work. `apply` means committed entries. They get half of each turn, because all writes and
 * linearizable reads wait for them.
 */
export type SliceShare = 'apply' | keyof typeof workClasses;
