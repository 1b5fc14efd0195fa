import { VoteResult } from './vote-result.ts';

/** Returns the highest index that a voter is known to have stored; undefined when nothing is known. */
export type AckedIndex<Voter = bigint> = (voter: Voter) => number | undefined;
/** Returns the vote of a voter; undefined when it has not voted. */
export type CastVote = (id: bigint) => boolean | undefined;

/** The sorted indexes. Each synchronous call overwrites them. */
const scratch: number[] = [];

/**
 * Returns the highest index that a majority of the voters has stored. The voters are ids or other objects; a voter
 * without known index counts as 0. Without voters the result is Infinity, so that an empty set of outgoing voters has
 * no effect.
 */
export function majorityCommittedIndex<Voter>(voters: Iterable<Voter>, acked: AckedIndex<Voter>): number {
  let count = 0;
  for (const voter of voters) {
    // This is an insertion sort in ascending order. There are few voters, and a new one usually belongs at an end.
    const index = acked(voter) ?? 0;
    let i = count++;
    for (; i > 0 && (scratch[i - 1] as number) > index; i--) scratch[i] = scratch[i - 1] as number;
    scratch[i] = index;
  }
  // There are floor(count / 2) + 1 voters from this position on.
  return count === 0 ? Number.POSITIVE_INFINITY : (scratch[count - ((count >> 1) + 1)] as number);
}

/** Returns whether a majority has voted yes. Without voters the vote is won, see {@link majorityCommittedIndex}. */
export function majorityVoteResult(voters: ReadonlySet<bigint>, votes: CastVote): VoteResult {
  if (voters.size === 0) return VoteResult.Won;
  let yes = 0;
  let missing = 0;
  for (const id of voters) {
    const vote = votes(id);
    if (vote === undefined) missing++;
    else if (vote) yes++;
  }
  const needed = (voters.size >> 1) + 1;
  if (yes >= needed) return VoteResult.Won;
  return yes + missing >= needed ? VoteResult.Pending : VoteResult.Lost;
}
