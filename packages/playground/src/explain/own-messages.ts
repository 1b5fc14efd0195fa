// Explains the responses that the replica gives to its own raft node when it has stored or applied something.
import { type Message, MessageType, messageTypeName } from '@quorate/raft';
import type { Explanation } from '../model/views.ts';
import { entriesFromTo, entriesOf, nameOf } from '../model/words.ts';
import { type Effect, explainCampaign, explainCommit } from './effect.ts';

export function explainOwnMessage(message: Message, effect: Effect): Explanation {
  const { type, term } = message;
  const me = nameOf(effect.after.id);
  const what = `its own ${messageTypeName(type)}`;
  if (term !== 0 && term < effect.before.term && message.snapshot === undefined)
    return { by: 'handleLowerTerm', text: `${me} ignores ${what} from the old term ${term}.` };
  return explainByType(message, effect, me) ?? { by: 'Raft.step', text: `${me} has no use for ${what} any more.` };
}

function explainByType(message: Message, effect: Effect, me: string): Explanation | undefined {
  const { before, after } = effect;
  switch (message.type) {
    case MessageType.MsgPreVoteResp:
      return before.role === 'pre-candidate' ? explainOwnVote(effect, 'counts its own pre-vote') : undefined;
    case MessageType.MsgVoteResp:
      return before.role === 'candidate' ? explainOwnVote(effect, 'counts its own synced vote') : undefined;
    case MessageType.MsgAppResp: {
      if (!before.progress.some(({ id }) => id === after.id)) return undefined;
      const counts = `counts its own copy of entry ${message.index}`;
      return explainCommit(effect, counts) ?? { by: 'handleAppendResponse', text: `${me} ${counts}, which is synced.` };
    }
    case MessageType.MsgStorageAppendResp:
      return explainStored(message, effect, me);
    case MessageType.MsgStorageApplyResp: {
      const text =
        after.lastIndex > before.lastIndex
          ? `${me} has applied the joint configuration, and appends entry ${after.lastIndex} to leave it.`
          : `${me} tells raft that it has applied ${entriesOf(message.entries)}.`;
      return { by: 'Raft.appliedTo', text };
    }
    default:
      return undefined;
  }
}

function explainOwnVote(effect: Effect, counts: string): Explanation {
  const text = `${nameOf(effect.after.id)} ${counts}, and has no quorum yet.`;
  return explainCampaign(effect, counts) ?? { by: 'handleVoteResponse', text };
}

function explainStored({ snapshot, index }: Message, { before, after }: Effect, me: string): Explanation {
  if (snapshot !== undefined)
    return { by: 'Raft.appliedTo', text: `${me} tells raft that it has stored snapshot ${snapshot.metadata.index}.` };
  if (after.stableIndex <= before.stableIndex)
    return { by: 'handleAppended', text: `${me} reports the sync of entry ${index}, which changes nothing in raft.` };
  const entries = entriesFromTo(before.stableIndex + 1, after.stableIndex);
  return { by: 'Unstable.stableTo', text: `${me} reports the sync, so raft removes ${entries} from the unstable log.` };
}
