import { type Message, MessageType } from '@quorate/raft';
import type { Explanation, RaftView } from '../model/views.ts';
import { entriesFromTo, nameOf } from '../model/words.ts';

/** What one call of raft has changed. All explanations are derived from it, not from a model of raft. */
export interface Effect {
  readonly before: RaftView;
  readonly after: RaftView;
  /** The messages that the call has queued. */
  readonly queued: readonly Message[];
  /** The read indexes that the call has confirmed for this node. */
  readonly readIndexes: readonly number[];
}

export const queuedOf = ({ queued }: Effect, type: MessageType): Message | undefined =>
  queued.find((message) => message.type === type);

/** Explains that the node has started or won an election, if it has. `cause` follows the name of the node. */
export function explainCampaign(effect: Effect, cause: string): Explanation | undefined {
  const { before, after } = effect;
  const start = `${nameOf(after.id)} ${cause}`;
  if (after.role === 'leader' && before.role !== 'leader') {
    const text = `${start}, becomes the leader of term ${after.term} and appends the empty entry ${after.lastIndex}.`;
    return { by: 'Raft.becomeLeader', text };
  }
  if (after.role === 'candidate' && after.term > before.term)
    return { by: 'Raft.becomeCandidate', text: `${start}, begins term ${after.term} and votes for itself.` };
  const asksItself = effect.queued.some(
    ({ type, to }) => type === MessageType.MsgPreVoteResp && Number(to) === after.id,
  );
  if (!asksItself) return undefined;
  const text = `${start} and asks whether it could win term ${after.term + 1}, without leaving term ${after.term}.`;
  return { by: 'Raft.becomePreCandidate', text };
}

/**
 * Explains what a leader has concluded from a new acknowledgement, if anything. `cause` follows the name of the node.
 */
export function explainCommit({ before, after }: Effect, cause: string): Explanation | undefined {
  if (before.role !== 'leader' || after.role !== 'leader') return undefined;
  const start = `${nameOf(after.id)} ${cause}`;
  if (after.committed > before.committed) {
    const text = `${start}, finds a quorum and commits ${entriesFromTo(before.committed + 1, after.committed)}.`;
    return { by: 'Raft.maybeCommit', text };
  }
  if (after.quorumIndex <= Math.max(before.quorumIndex, after.committed)) return undefined;
  return {
    by: 'RaftLog.maybeCommit',
    text: `${start} and finds a quorum for entry ${after.quorumIndex}, but does not commit it, because it is from an earlier term.`,
  };
}

export function explainSnapshotSent(effect: Effect): Explanation | undefined {
  const message = queuedOf(effect, MessageType.MsgSnap);
  if (message === undefined) return undefined;
  const text = `${nameOf(effect.after.id)} has compacted the entries that ${nameOf(message.to)} needs, and queues a snapshot instead.`;
  return { by: 'maybeSendSnapshot', text };
}
