/** The last entry of a raft log. */
export interface LogEnd {
  readonly index: number;
  readonly term: number;
}

/** Orders logs as a raft election does, the oldest first. */
export const compareLogEnds = (a: LogEnd, b: LogEnd): number => a.term - b.term || a.index - b.index;
