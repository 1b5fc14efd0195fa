import { type AckedIndex, type CastVote, majorityCommittedIndex, majorityVoteResult } from './majority.ts';
import { VoteResult } from './vote-result.ts';

/**
 * The voters of a configuration. In a joint configuration both majorities must agree (section 6 of the Raft paper);
 * otherwise `outgoing` is empty.
 */
export interface JointVoters {
  /** The ids of the voters; in a joint configuration, those of the new half. */
  readonly incoming: ReadonlySet<bigint>;
  /** The ids of the old half. */
  readonly outgoing: ReadonlySet<bigint>;
}

/** Returns the highest index that both halves have committed; Infinity when both are empty. */
export function jointCommittedIndex(voters: JointVoters, acked: AckedIndex): number {
  const incoming = majorityCommittedIndex(voters.incoming, acked);
  if (voters.outgoing.size === 0) return incoming;
  return Math.min(incoming, majorityCommittedIndex(voters.outgoing, acked));
}

/** Returns the result of a vote. It is won if both halves have won, and lost if one half has lost. */
export function jointVoteResult(voters: JointVoters, votes: CastVote): VoteResult {
  const incoming = majorityVoteResult(voters.incoming, votes);
  const outgoing = majorityVoteResult(voters.outgoing, votes);
  if (incoming === outgoing) return incoming;
  if (incoming === VoteResult.Lost || outgoing === VoteResult.Lost) return VoteResult.Lost;
  return VoteResult.Pending;
}

/** Returns the ids of both halves in ascending order. */
export function jointIds(voters: JointVoters): bigint[] {
  return sortedIds(new Set([...voters.incoming, ...voters.outgoing]));
}

/** Returns the ids as an array in ascending order. */
export function sortedIds(ids: Iterable<bigint>): bigint[] {
  return [...ids].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
}
