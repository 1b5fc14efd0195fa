import { type Message, MessageType } from '@quorate/raft';

/** The messages of a `Ready`, by the time at which they may be delivered. */
export interface ReadyMessages {
  /** These messages promise nothing about the disk of this member. */
  readonly atOnce: Message[];
  /** Acknowledgements, votes and vote requests. Some of these messages are for this member itself. */
  readonly afterSync: Message[];
  /** Tells raft that the committed entries are applied. */
  afterApply: Message | undefined;
}

/**
 * Sorts the messages of a `Ready`. Raft would send a vote request at once. But a candidate can win without its own
 * vote, and could then lead in a term that it forgets in a crash.
 */
export function sortMessages(messages: readonly Message[]): ReadyMessages {
  const sorted: ReadyMessages = { atOnce: [], afterSync: [], afterApply: undefined };
  for (const message of messages) {
    if (message.type === MessageType.MsgStorageAppend) sorted.afterSync.push(...message.responses);
    else if (message.type === MessageType.MsgStorageApply) sorted.afterApply = message.responses[0];
    else if (message.type === MessageType.MsgVote) sorted.afterSync.push(message);
    else sorted.atOnce.push(message);
  }
  return sorted;
}
