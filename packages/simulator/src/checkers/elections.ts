import { type Message, MessageType } from '@quorate/raft';
import type { Violation } from '../history/history.ts';

/**
 * Checks the messages of all members, also across restarts: a member grants one vote in each term, and each term has
 * one leader.
 */
export class Elections {
  readonly violations: Violation[];
  private readonly votes = new Map<string, bigint>();
  private readonly leaders = new Map<string, bigint>();
  private readonly wipedIds = new Set<bigint>();

  constructor(violations: Violation[] = []) {
    this.violations = violations;
  }

  sent({ type, from, to, term, logTerm, reject }: Message): void {
    switch (type) {
      case MessageType.MsgVoteResp:
        if (!reject) this.vote(from, term, to);
        return;
      case MessageType.MsgVote:
        // Without pre-votes, a wiped member that reaches nobody campaigns like a new one. No member with entries of a
        // leader votes for it.
        if (logTerm > 1 || !this.wipedIds.has(from)) this.vote(from, term, from);
        return;
      case MessageType.MsgApp:
      case MessageType.MsgHeartbeat:
      case MessageType.MsgSnap:
        this.checkUnique(this.leaders, `term ${term}`, from, 'is led by');
        return;
      default:
    }
  }

  /**
   * A member whose log ends in an older term than its snapshot could vote for a candidate that lacks committed entries.
   */
  opened(node: string, { first, last }: { readonly first: number; readonly last: number }): void {
    if (last >= first) return;
    const text = `the log of ${node} ends in term ${last}, after a snapshot of term ${first}`;
    this.violations.push({ checker: 'elections', text });
  }

  /** The votes of a member for itself end with its disk. Those for others still count. */
  forgetCandidacies(id: bigint): void {
    this.wipedIds.add(id);
    for (const [subject, candidate] of this.votes) {
      if (candidate === id && subject.startsWith(`${id.toString(16)} `)) this.votes.delete(subject);
    }
  }

  private vote(voter: bigint, term: number, candidate: bigint): void {
    this.checkUnique(this.votes, `${voter.toString(16)} in term ${term}`, candidate, 'votes for');
  }

  private checkUnique(known: Map<string, bigint>, subject: string, id: bigint, verb: string): void {
    const before = known.get(subject);
    if (before === undefined) known.set(subject, id);
    else if (before !== id) {
      const text = `${subject} ${verb} ${id.toString(16)}, after ${before.toString(16)}`;
      this.violations.push({ checker: 'elections', text });
    }
  }
}
