/**
 * The logger of a node. A level without a method is off: raft never creates the text for that level, so the level costs
 * nothing. A method may also be a getter, which can switch a level on and off while the node is running.
 */
export interface RaftLogger {
  /** Logs steps of the protocol: rejected appends, probing, flow control. */
  readonly debug?: ((text: string) => void) | undefined;
  /** Logs changes of role, term, leader and configuration, votes, and dropped proposals. */
  readonly info?: ((text: string) => void) | undefined;
  /** Logs rare events: reached limits, and a leader that steps down because no quorum is active. */
  readonly warn?: ((text: string) => void) | undefined;
  /** Logs invalid input that is ignored. */
  readonly error?: ((text: string) => void) | undefined;
  /** Logs a broken invariant. Directly afterwards, an `InvariantError` with the same text is thrown. */
  readonly fatal?: ((text: string) => void) | undefined;
}

/** Drops all log lines. */
export const silentLogger: RaftLogger = {};
