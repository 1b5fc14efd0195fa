import { draftMessage, type Message, MessageType } from '../message.ts';
import type { Ready } from '../ready.ts';
import { isEmptySnapshot, LOCAL_APPEND_THREAD, LOCAL_APPLY_THREAD } from '../state.ts';
import type { Raft } from './raft.ts';

type ReadyParts = Pick<Ready, 'hardState' | 'entries' | 'snapshot' | 'committedEntries'>;

/**
 * Returns the message with the work of the append thread, and the responses to deliver when it is durable; undefined
 * without work.
 */
export function storageAppendMessage(raft: Raft, ready: ReadyParts): Message | undefined {
  const { hardState, entries, snapshot } = ready;
  const hasSnapshot = !isEmptySnapshot(snapshot);
  if (hardState === undefined && entries.length === 0 && !hasSnapshot && raft.messagesAfterAppend.length === 0) {
    return undefined;
  }
  const message = draftMessage(MessageType.MsgStorageAppend, LOCAL_APPEND_THREAD);
  message.from = raft.id;
  message.entries = entries;
  if (hardState !== undefined) {
    message.term = hardState.term;
    message.vote = hardState.vote;
    message.commit = hardState.commit;
  }
  if (hasSnapshot) message.snapshot = snapshot;
  // The thread works in order, so the responses also wait for all earlier work.
  const stable = storageAppendResponse(raft, ready);
  message.responses = stable === undefined ? raft.messagesAfterAppend : [...raft.messagesAfterAppend, stable];
  return message;
}

/**
 * Returns the message which reports that all current entries and the snapshot are durable; undefined when nothing is
 * unstable. It has the term in which it was created, as step() explains. At this time the log contains only entries
 * that this Ready or earlier ones have returned. So the last entry is the last one that is being stored.
 */
export function storageAppendResponse(raft: Raft, ready: ReadyParts): Message | undefined {
  const hasEntries = raft.log.unstable.count > 0;
  const hasSnapshot = !isEmptySnapshot(ready.snapshot);
  if (!hasEntries && !hasSnapshot) return undefined;
  const message = draftMessage(MessageType.MsgStorageAppendResp, raft.id);
  message.from = LOCAL_APPEND_THREAD;
  message.term = raft.term;
  if (hasEntries) {
    const last = raft.log.lastEntryId();
    message.index = last.index;
    message.logTerm = last.term;
  }
  if (hasSnapshot) message.snapshot = ready.snapshot;
  return message;
}

/** Returns the message with the work of the apply thread; undefined without work. */
export function storageApplyMessage(raft: Raft, ready: ReadyParts): Message | undefined {
  const response = storageApplyResponse(raft, ready);
  if (response === undefined) return undefined;
  const message = draftMessage(MessageType.MsgStorageApply, LOCAL_APPLY_THREAD);
  message.from = raft.id;
  message.entries = ready.committedEntries;
  message.responses = [response];
  return message;
}

/** Returns the message which reports that the committed entries are applied. It is valid in any term. */
export function storageApplyResponse(raft: Raft, ready: ReadyParts): Message | undefined {
  if (ready.committedEntries.length === 0) return undefined;
  const message = draftMessage(MessageType.MsgStorageApplyResp, raft.id);
  message.from = LOCAL_APPLY_THREAD;
  message.entries = ready.committedEntries;
  return message;
}
