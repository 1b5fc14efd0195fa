import { type AckedIndex, type CastVote, majorityCommittedIndex, majorityVoteResult } from './majority.ts';
import { VoteResult } from './vote-result.ts';

/**
 * The voters of a configuration. In a joint configuration, a decision needs a majority in each of two halves: the new
 * voters (`incoming`) and the old voters (`outgoing`). See section 6 of the Raft paper. In other configurations
 * `outgoing` is empty.
 */
export interface JointVoters {
  /** The ids of the voters. In a joint configuration, these are the new voters. */
  readonly incoming: ReadonlySet<bigint>;
  /** The ids of the old voters of a joint configuration. */
  readonly outgoing: ReadonlySet<bigint>;
}

/**
 * Returns the highest index that a majority of the incoming voters and a majority of the outgoing voters have stored.
 * Returns Infinity when both sets are empty.
 */
export function jointCommittedIndex(voters: JointVoters, acked: AckedIndex): number {
  const incoming = majorityCommittedIndex(voters.incoming, acked);
  if (voters.outgoing.size === 0) return incoming;
  return Math.min(incoming, majorityCommittedIndex(voters.outgoing, acked));
}

/**
 * Returns the result of a vote. The vote is won if it is won among both the incoming and the outgoing voters. The vote
 * is lost if it is lost in either set.
 */
export function jointVoteResult(voters: JointVoters, votes: CastVote): VoteResult {
  const incoming = majorityVoteResult(voters.incoming, votes);
  const outgoing = majorityVoteResult(voters.outgoing, votes);
  if (incoming === outgoing) return incoming;
  if (incoming === VoteResult.Lost || outgoing === VoteResult.Lost) return VoteResult.Lost;
  return VoteResult.Pending;
}

/** Returns the ids of the incoming and the outgoing voters in ascending order. */
export function jointIds(voters: JointVoters): bigint[] {
  return sortedIds(new Set([...voters.incoming, ...voters.outgoing]));
}

/** Returns the ids as an array in ascending order. */
export function sortedIds(ids: Iterable<bigint>): bigint[] {
  return [...ids].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
}
