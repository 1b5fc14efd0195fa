// Explains what raft has done with a message from another node.
import { isResponseMessage, type Message, MessageType, messageTypeName } from '@quorate/raft';
import { isPlainHeartbeat, termAt } from '../model/queries.ts';
import type { Explanation, RaftView } from '../model/views.ts';
import { entriesFromTo, entriesOf, nameOf } from '../model/words.ts';
import { explainHup, explainProposal, explainReadIndex } from './calls.ts';
import { type Effect, explainCampaign, explainCommit, explainSnapshotSent, queuedOf } from './effect.ts';

interface Delivery extends Effect {
  readonly message: Message;
  /** The name of the receiver. It also says when the message has moved the receiver to another term. */
  readonly me: string;
  readonly sender: string;
}

export function explainMessage(message: Message, effect: Effect): Explanation {
  const { before, after } = effect;
  const { type, term } = message;
  const [name, sender] = [nameOf(after.id), nameOf(message.from)];
  const what = `the ${messageTypeName(type)} of ${sender}`;
  const isRoutine = isPlainHeartbeat(message) && effect.queued.length === 0;
  if (term !== 0 && term < before.term) {
    const reaction = effect.queued.length === 0 ? 'ignores' : `answers with its own term ${after.term} to`;
    return { by: 'handleLowerTerm', text: `${name} ${reaction} ${what} from the old term ${term}.`, isRoutine };
  }
  const follows = after.term > before.term && after.role === 'follower';
  if (follows && isResponseMessage(type))
    return { by: 'handleHigherTerm', text: `${name} sees the higher term ${term} in ${what}, and becomes a follower.` };
  const me = follows ? `${name}, now a follower in term ${term},` : name;
  const explanation = explainByType({ ...effect, message, me, sender });
  return explanation ?? { by: 'Raft.step', text: `${me} has no use for ${what} any more.`, isRoutine };
}

/** Returns undefined for a message that does not concern the role of the node. */
function explainByType(delivery: Delivery): Explanation | undefined {
  const { message, me, sender, after } = delivery;
  switch (message.type) {
    case MessageType.MsgVote:
    case MessageType.MsgPreVote:
      return explainVoteRequest(delivery);
    case MessageType.MsgVoteResp:
    case MessageType.MsgPreVoteResp:
      return explainVoteResponse(delivery);
    case MessageType.MsgApp:
      return explainAppend(delivery);
    case MessageType.MsgAppResp:
      return explainAppendResponse(delivery);
    case MessageType.MsgHeartbeat:
      return explainHeartbeat(delivery);
    case MessageType.MsgHeartbeatResp:
      return explainHeartbeatResponse(delivery);
    case MessageType.MsgSnap:
      return explainSnapshot(delivery);
    case MessageType.MsgProp:
      return explainProposal(delivery, `the proposal of ${sender}`);
    case MessageType.MsgReadIndex:
      return explainReadIndex(delivery, Number(message.from));
    case MessageType.MsgReadIndexResp:
      if (delivery.readIndexes.length === 0) return undefined;
      return { by: 'handleReadIndexResponse', text: `${me} may read when it has applied entry ${message.index}.` };
    case MessageType.MsgTimeoutNow:
      return delivery.before.role === 'follower' || after.term > delivery.before.term
        ? explainHup(delivery, `is asked by ${sender} to take over`)
        : undefined;
    default:
      return undefined;
  }
}

function explainVoteRequest({ message, me, sender, after, queued }: Delivery): Explanation {
  const vote = message.type === MessageType.MsgVote ? 'vote' : 'pre-vote';
  const [response] = queued;
  if (response === undefined) {
    const reason =
      after.role === 'leader' ? 'it is the leader' : 'it has heard from its leader within the election timeout';
    return { by: 'handleHigherTerm', text: `${me} ignores the ${vote} request of ${sender}, because ${reason}.` };
  }
  if (!response.reject) return { by: 'handleVoteRequest', text: `${me} grants its ${vote} to ${sender}.` };
  const reason = reasonToRefuse(after, message);
  return { by: 'handleVoteRequest', text: `${me} refuses its ${vote} to ${sender}, because ${reason}.` };
}

function reasonToRefuse({ lastTerm, lastIndex, vote, id }: RaftView, { logTerm, index }: Message): string {
  if (lastTerm > logTerm || (lastTerm === logTerm && lastIndex > index)) return 'its own log is more up to date';
  if (vote === 0) return 'it has a leader in this term';
  return `it has voted for ${vote === id ? 'itself' : nameOf(vote)} in this term`;
}

function explainVoteResponse(delivery: Delivery): Explanation | undefined {
  const { message, me, sender, before, after } = delivery;
  const isPreVote = message.type === MessageType.MsgPreVoteResp;
  if (before.role !== (isPreVote ? 'pre-candidate' : 'candidate')) return undefined;
  if (isPreVote && !message.reject && message.term !== before.term + 1) return undefined;
  const vote = isPreVote ? 'pre-vote' : 'vote';
  const counts = `counts the ${message.reject ? 'refusal' : vote} of ${sender}`;
  const result = after.role === 'follower' ? 'can no longer win, and becomes a follower' : 'and has no quorum yet';
  const won = explainCampaign(delivery, `has a quorum with the ${vote} of ${sender}`);
  return won ?? { by: 'handleVoteResponse', text: `${me} ${counts}, ${result}.` };
}

function explainAppend(delivery: Delivery): Explanation {
  const { message, me, sender, before, after } = delivery;
  const by = 'handleAppend';
  if (queuedOf(delivery, MessageType.MsgAppResp)?.reject) {
    const own = termAt(after.log, message.index);
    const reason =
      own === undefined
        ? `it has no entry ${message.index}`
        : `its entry ${message.index} is from term ${own}, not ${message.logTerm}`;
    return { by, text: `${me} rejects the append of ${sender}, because ${reason}.` };
  }
  const conflict = before.log.entries.find(({ index, term }) => termAt(after.log, index) !== term);
  if (conflict !== undefined) {
    const [old, fresh] = [before, after].map(({ lastIndex }) => entriesFromTo(conflict.index, lastIndex));
    return {
      by: 'Unstable.truncateAndAppend',
      text: `${me} replaces its conflicting ${old} with ${fresh} of ${sender}.`,
    };
  }
  if (after.lastIndex > before.lastIndex)
    return {
      by,
      text: `${me} appends ${entriesFromTo(before.lastIndex + 1, after.lastIndex)} of ${sender} to its unstable log.`,
    };
  if (after.committed > before.committed)
    return { by, text: `${me} learns from ${sender} that the log is committed up to entry ${after.committed}.` };
  const content = message.entries.length === 0 ? `entry ${message.index}` : entriesOf(message.entries);
  return { by, text: `${me} has ${content} already, and tells ${sender} so.` };
}

function explainAppendResponse(delivery: Delivery): Explanation | undefined {
  const { message, me, sender } = delivery;
  const [before, after] = [delivery.before, delivery.after].map(({ progress }) =>
    progress.find(({ id }) => id === Number(message.from)),
  );
  if (before === undefined || after === undefined) return undefined;
  const snapshot = explainSnapshotSent(delivery);
  if (snapshot !== undefined) return snapshot;
  if (message.reject) {
    const probe = queuedOf(delivery, MessageType.MsgApp);
    const text = probe
      ? `${me} follows the hint of ${sender}, and tries next whether their logs match at entry ${probe.index}.`
      : `${me} ignores an outdated rejection of ${sender}.`;
    return { by: 'handleRejection', text };
  }
  const learns = `learns that ${sender} has entry ${message.index}`;
  const flow = before.flow === after.flow ? '' : ', and now sends to it without waiting';
  const isNew = after.match > before.match || flow !== '';
  const text = isNew ? `${me} ${learns}${flow}.` : `${me} knows already that ${sender} has entry ${message.index}.`;
  return explainCommit(delivery, learns) ?? { by: 'handleAppendResponse', text };
}

function explainHeartbeat({ message, me, sender, before, after }: Delivery): Explanation {
  const by = 'handleHeartbeat';
  if (after.leader !== before.leader || after.term !== before.term)
    return { by, text: `${me} learns from a heartbeat that ${sender} is the leader.` };
  if (after.committed > before.committed)
    return { by, text: `${me} learns from a heartbeat that the log is committed up to entry ${after.committed}.` };
  if (!isPlainHeartbeat(message)) return { by, text: `${me} confirms for a read that ${sender} is still its leader.` };
  return { by, text: `${me} restarts its election timer at the heartbeat of ${sender}.`, isRoutine: true };
}

function explainHeartbeatResponse(delivery: Delivery): Explanation | undefined {
  const { message, me, sender, after } = delivery;
  if (!after.progress.some(({ id }) => id === Number(message.from))) return undefined;
  const index = delivery.readIndexes[0] ?? queuedOf(delivery, MessageType.MsgReadIndexResp)?.index;
  if (index !== undefined)
    return {
      by: 'confirmReads',
      text: `${me} has a quorum with the response of ${sender}, which confirms read index ${index}.`,
    };
  const by = 'handleHeartbeatResponse';
  if (queuedOf(delivery, MessageType.MsgApp) !== undefined)
    return { by, text: `${me} hears from ${sender}, which has not acknowledged the whole log, and queues an append.` };
  return explainSnapshotSent(delivery) ?? { by, text: `${me} notes that ${sender} is active.`, isRoutine: true };
}

function explainSnapshot({ me, sender, before, after }: Delivery): Explanation {
  const { snapshotIndex } = after.log;
  const text =
    snapshotIndex > before.log.snapshotIndex
      ? `${me} replaces its log with the snapshot of ${sender} at index ${snapshotIndex}, which is unstable at first.`
      : `${me} does not need the snapshot of ${sender}.`;
  return { by: 'handleSnapshot', text };
}
