// Explains the calls of raft that do not come from another node.
import { isLocalMessage, MessageType, type Ready } from '@quorate/raft';
import type { Explanation } from '../model/views.ts';
import { counted, entriesFromTo, entriesOf, listOf, nameOf } from '../model/words.ts';
import { type Effect, explainCampaign, queuedOf } from './effect.ts';

export function explainTick(effect: Effect): Explanation {
  const { before, after } = effect;
  const me = nameOf(after.id);
  if (before.role === 'leader' && after.role !== 'leader')
    return { by: 'checkQuorum', text: `${me} has not heard from a quorum for an election timeout, and steps down.` };
  if (after.role === 'leader')
    return { by: 'broadcastHeartbeat', text: `${me} ticks and queues a heartbeat for each follower.`, isRoutine: true };
  const text = `${me} counts tick ${after.elapsedTicks} of its election timeout of ${after.timeoutTicks}.`;
  return explainCampaign(effect, 'reaches its election timeout') ?? { by: 'Raft.tick', text, isRoutine: true };
}

/** `cause` follows the name of the node. */
export function explainHup(effect: Effect, cause: string): Explanation {
  const text = `${nameOf(effect.after.id)} ${cause}, but may not campaign: it is no voter, or has a change or snapshot to apply.`;
  return explainCampaign(effect, cause) ?? { by: 'hup', text };
}

export function explainProposal(effect: Effect, what: string): Explanation {
  const { before, after } = effect;
  const me = nameOf(after.id);
  const forwarded = queuedOf(effect, MessageType.MsgProp);
  if (forwarded !== undefined)
    return { by: 'forwardProposal', text: `${me} is a follower, and forwards ${what} to ${nameOf(forwarded.to)}.` };
  if (after.lastIndex === before.lastIndex)
    return { by: 'propose', text: `${me} drops ${what}, because it has no leader or is handing over the leadership.` };
  const entries = entriesFromTo(before.lastIndex + 1, after.lastIndex);
  const text =
    after.log.entries.at(-1)?.label === 'empty'
      ? `${me} appends the empty ${entries} instead of ${what}, because an earlier change is not complete.`
      : `${me} appends ${what} to its unstable log as ${entries}.`;
  return { by: 'appendAndAcknowledge', text };
}

/** `reader` is the node that waits for the read index. */
export function explainReadIndex(effect: Effect, reader: number): Explanation {
  const { after, readIndexes } = effect;
  const me = nameOf(after.id);
  if (after.role === 'follower' && after.leader !== 0)
    return { by: 'forward', text: `${me} asks the leader ${nameOf(after.leader)} for a read index.` };
  if (after.role !== 'leader') return { by: 'Raft.step', text: `${me} has no leader, and drops the read request.` };
  const index = `read index ${after.committed}`;
  if (readIndexes.length > 0) return { by: 'startRead', text: `${me} is a quorum alone, and takes ${index} at once.` };
  if (queuedOf(effect, MessageType.MsgReadIndexResp) !== undefined)
    return {
      by: 'startRead',
      text: `${me} and ${nameOf(reader)} are a quorum in one term, so ${me} answers with ${index} at once.`,
    };
  if (queuedOf(effect, MessageType.MsgHeartbeat) !== undefined)
    return {
      by: 'startRead',
      text: `${me} notes ${index}, and queues heartbeats to learn whether it is still the leader.`,
    };
  return { by: 'handleReadIndex', text: `${me} postpones the read until it has committed an entry of its own term.` };
}

export function explainTransfer(effect: Effect, target: number): Explanation {
  const [me, other] = [nameOf(effect.after.id), nameOf(target)];
  const text =
    queuedOf(effect, MessageType.MsgTimeoutNow) === undefined
      ? `${me} accepts no more proposals, and will hand over to ${other} when that has the whole log.`
      : `${me} accepts no more proposals, and tells ${other}, which has the whole log, to start an election.`;
  return { by: 'handleTransfer', text };
}

export function explainReady(id: number, ready: Ready): Explanation {
  const { entries, committedEntries } = ready;
  const messages = ready.messages
    .flatMap((message) => (isLocalMessage(message.type) ? message.responses : [message]))
    .filter(({ to }) => Number(to) !== id);
  const parts = [
    ready.softState && 'a new role or leader',
    ready.snapshot && 'a snapshot',
    ready.hardState && 'a new hard state',
    entries.length > 0 && `${entriesOf(entries)} to store`,
    committedEntries.length > 0 && `${entriesOf(committedEntries)} to apply`,
    ready.readStates.length > 0 && 'a read index',
    messages.length > 0 && counted(messages.length, 'message'),
  ].filter((part) => typeof part === 'string');
  return {
    by: 'RawNode.ready',
    text: `${nameOf(id)} takes a Ready with ${listOf(parts) || 'only a response to itself'}.`,
  };
}
