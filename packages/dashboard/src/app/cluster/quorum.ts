/**
 * A member is `leaderless` if it responds but follows no leader, and `unknown` if neither a status nor metrics tell
 * about it.
 */
export type Condition = 'connected' | 'leaderless' | 'unreachable' | 'unknown';

/** Numbers of voting members. */
export interface Quorum {
  readonly voters: number;
  readonly majority: number;
  readonly connected: number;
  readonly unknown: number;
  /** So many of the connected members can fail. It is negative if they are no majority. */
  readonly spare: number;
}

export function quorumOf(voters: readonly Condition[]): Quorum {
  const count = (wanted: Condition) => voters.filter((condition) => condition === wanted).length;
  const majority = Math.floor(voters.length / 2) + 1;
  const connected = count('connected');
  return { voters: voters.length, majority, connected, unknown: count('unknown'), spare: connected - majority };
}
