import { assert } from '../../assert.ts';
import type { Raft } from '../../core/raft.ts';
import { type Message, MessageType } from '../../message.ts';
import { type HardState, NONE, StateType } from '../../state.ts';
import { broken } from './broken.ts';
import { type Halves, isQuorum } from './quorums.ts';

/** Checks terms and votes: which nodes may lead, and that votes are binding. */
export class ElectionInvariants {
  private readonly leaders = new Map<number, bigint>();
  /** The candidate of each vote, by `term/voter`, as seen in the response. */
  private readonly grants = new Map<string, bigint>();
  /** The granted pre-votes as `term/voter/candidate`. */
  private readonly preGrants = new Set<string>();

  /** The number of terms that had a leader. */
  get count(): number {
    return this.leaders.size;
  }

  /** Checks a hard state that is about to replace another one. */
  beforeStoring(id: bigint, previous: HardState, after: HardState): void {
    assert(after.term >= previous.term, `durable term went back: on ${id} from ${previous.term} to ${after.term}`);
    assert(
      after.commit >= previous.commit,
      `durable commit went back: on ${id} from ${previous.commit} to ${after.commit}`,
    );
    assert(
      after.term > previous.term || previous.vote === NONE || after.vote === previous.vote,
      `durable vote changed: that of ${id} in term ${after.term} from ${previous.vote} to ${after.vote}`,
    );
  }

  /** Checks a granted vote that is about to be sent. It must be durable, and the only one of the node in this term. */
  beforeSendingVote({ from, to, term }: Message, durable: HardState): void {
    assert(
      durable.term > term || (durable.term === term && durable.vote === to),
      `vote not durable: that of ${from} for ${to} in term ${term}`,
    );
    const key = `${term}/${from}`;
    const known = this.grants.get(key);
    assert(known === undefined || known === to, `two votes: ${from} votes for ${known} and ${to} in term ${term}`);
    this.grants.set(key, to);
  }

  beforeSendingPreVote({ from, to, term }: Message): void {
    this.preGrants.add(`${term}/${from}/${to}`);
  }

  /** Checks that terms never decrease, and that a vote never changes within a term. */
  checkTerm(id: bigint, raft: Raft, termBefore: number, voteBefore: bigint): void {
    if (raft.term < termBefore) broken(`term went back: on ${id} from ${termBefore} to ${raft.term}`);
    if (raft.term === termBefore && voteBefore !== NONE && raft.vote !== voteBefore) {
      broken(`vote changed: that of ${id} in term ${raft.term} from ${voteBefore} to ${raft.vote}`);
    }
  }

  /**
   * Checks that with pre-votes a candidate has the pre-votes of a quorum, unless the leader has requested the election.
   */
  checkPreElection(raft: Raft, config: Halves): void {
    const { id, term } = raft;
    const agreed = (voter: bigint) => voter === id || this.preGrants.has(`${term}/${voter}/${id}`);
    assert(isQuorum(config, agreed), `pre-election: ${id} campaigns in term ${term} without a quorum of pre-votes`);
  }

  /** @returns whether the node is a leader that was not known before. */
  checkLeader(raft: Raft, config: Halves, durable: HardState): boolean {
    if (raft.role.state !== StateType.Leader) return false;
    const { id, term } = raft;
    const known = this.leaders.get(term);
    assert(known === undefined || known === id, `election safety: ${known} and ${id} lead term ${term}`);
    if (known !== undefined) return false;
    this.leaders.set(term, id);
    const votedForIt = (voter: bigint) =>
      voter === id ? durable.term === term && durable.vote === id : this.grants.get(`${term}/${voter}`) === id;
    assert(isQuorum(config, votedForIt), `election without quorum: ${id} leads term ${term}`);
    return true;
  }
}

/**
 * Checks the rules of figure 2 of the Raft paper for a node that has received a message, in any state.
 * @param termBefore the term of the node before the message; `voteBefore` is its vote.
 */
export function checkFigure2(raft: Raft, message: Message, termBefore: number, voteBefore: bigint): void {
  const { type, term, from } = message;
  const { id } = raft;
  if (type === MessageType.MsgPreVote) {
    const isUnchanged = raft.term === termBefore && raft.vote === voteBefore;
    if (!isUnchanged) broken(`pre-vote binds: ${id} changed term or vote for a pre-vote`);
    return;
  }
  const isLeased = type === MessageType.MsgVote && raft.settings.checkQuorum;
  const isPreGrant = type === MessageType.MsgPreVoteResp && !message.reject;
  if (raft.term < term && !isLeased && !isPreGrant) {
    broken(`higher term ignored: ${id} stays in term ${raft.term} though it met ${term}`);
  }
  const isOfLeader = type === MessageType.MsgApp || type === MessageType.MsgHeartbeat || type === MessageType.MsgSnap;
  if (!isOfLeader || term < termBefore || raft.term !== term) return;
  const follows = raft.role.state === StateType.Follower && raft.lead === from;
  if (!follows) broken(`leader ignored: ${id} does not follow ${from}, which leads its term ${term}`);
}
