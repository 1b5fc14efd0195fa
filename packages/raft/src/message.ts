import { createEntry, type Entry, type EntryInit, EntryType, emptyBytes } from './entry.ts';
import { NONE, type Snapshot } from './state.ts';

/**
 * The types of messages, with the numbers of the protocol's `MessageType`. Local messages are never sent over a
 * network, and `step` rejects them, except for the responses of storage threads.
 */
export const MessageType = {
  /** Local. Starts an election. */
  MsgHup: 0,
  /** Local. Makes the leader send a heartbeat. */
  MsgBeat: 1,
  /** Proposes `entries`. Followers forward it to the leader. */
  MsgProp: 2,
  /**
   * Contains the leader's `entries` after the entry at `index` and `logTerm`, and the leader's `commit` index (section
   * 5.3 of the Raft paper).
   */
  MsgApp: 3,
  /**
   * Reports that the log matches up to `index`. With `reject`, the message rejects the append at `index`, and
   * `rejectHint` tells the leader where to continue.
   */
  MsgAppResp: 4,
  /** Requests a vote for `term`. The sender's log ends at `index` and `logTerm` (sections 5.2 and 5.4.1). */
  MsgVote: 5,
  /** Contains the vote, or a rejection with `reject`. */
  MsgVoteResp: 6,
  /**
   * Contains a `snapshot` for a node whose next entries are compacted (section 7). The message is large: use a separate
   * connection for it.
   */
  MsgSnap: 7,
  /** The leader is active. The receiver's entries are committed up to `commit`. `context` confirms reads. */
  MsgHeartbeat: 8,
  /** The response to a heartbeat, with its `context`. */
  MsgHeartbeatResp: 9,
  /** Local. A message to the node `from` could not be sent: see `reportUnreachable`. */
  MsgUnreachable: 10,
  /** Local. Reports the result of sending a snapshot to the node `from`: see `reportSnapshot`. */
  MsgSnapStatus: 11,
  /** Local. Makes a leader step down unless a quorum is active. */
  MsgCheckQuorum: 12,
  /**
   * Requests a transfer of the leadership to the node `from`. Followers forward it to the leader (section 3.10 of the
   * thesis).
   */
  MsgTransferLeader: 13,
  /**
   * Makes the receiver start an election at once, even though the leader is active. The leader sends this message to
   * transfer its leadership.
   */
  MsgTimeoutNow: 14,
  /**
   * Requests a read index. The data of the message's single entry is the context. Followers forward it to the leader.
   */
  MsgReadIndex: 15,
  /** Contains the read index in `index`, and the entry of the request. */
  MsgReadIndexResp: 16,
  /** Does the same as MsgVote for a term that has not begun yet (section 9.6 of the thesis). */
  MsgPreVote: 17,
  /** The response to MsgPreVote. */
  MsgPreVoteResp: 18,
  /**
   * Local, to `LOCAL_APPEND_THREAD`. Stores `snapshot`, `entries` and the hard state durably, then delivers
   * `responses`.
   */
  MsgStorageAppend: 19,
  /** Local. Reports that a MsgStorageAppend is done. */
  MsgStorageAppendResp: 20,
  /** Local, to `LOCAL_APPLY_THREAD`. Applies the committed `entries`, then delivers `responses`. */
  MsgStorageApply: 21,
  /** Local. Reports that a MsgStorageApply is done. */
  MsgStorageApplyResp: 22,
  /** Makes a follower forget its leader: see `forgetLeader`. */
  MsgForgetLeader: 23,
} as const;
export type MessageType = (typeof MessageType)[keyof typeof MessageType];

const messageTypeNames = Object.keys(MessageType) as (keyof typeof MessageType)[];

/** Returns the protocol's name of a type, for example `MsgApp`. */
export function messageTypeName(type: MessageType): string {
  return messageTypeNames[type] ?? String(type);
}

/** Returns the type with this name; undefined when there is none. */
export function messageTypeFromName(name: string): MessageType | undefined {
  return Object.hasOwn(MessageType, name) ? MessageType[name as keyof typeof MessageType] : undefined;
}

/** A message between nodes, or between a node and its storage threads. Fields that a type does not use are zero. */
export interface Message {
  /** The type of the message. */
  readonly type: MessageType;
  /** The receiver: a node or a local thread. */
  readonly to: bigint;
  /** The sender. */
  readonly from: bigint;
  /**
   * The term of the sender, or the term of a requested vote. The term is 0 in messages that are valid in any term:
   * proposals and read requests.
   */
  readonly term: number;
  /** The term of the entry at `index`. */
  readonly logTerm: number;
  /** An index of the log; {@link MessageType} explains its meaning. */
  readonly index: number;
  /** The entries to append or apply, or the context of a read. */
  readonly entries: readonly Entry[];
  /** The commit index of the leader, or a lower index if the receiver may not commit that far yet. */
  readonly commit: number;
  /** Only in MsgStorageAppend: the hard state to store, together with `term` and `commit`. */
  readonly vote: bigint;
  /** The snapshot. It is set only in MsgSnap, MsgStorageAppend and MsgStorageAppendResp. */
  readonly snapshot: Snapshot | undefined;
  /** The response is a rejection. */
  readonly reject: boolean;
  /** In a rejected append: the highest index at which the logs may match. `logTerm` is the term at this index. */
  readonly rejectHint: number;
  /**
   * In heartbeats and their responses: identifies the reads to confirm. In vote requests: marks an election that the
   * leader requested.
   */
  readonly context: Uint8Array;
  /** Only in messages to storage threads: the messages to deliver when the work is done (and durable). */
  readonly responses: readonly Message[];
}

/** The fields with which a message is created. Missing fields are zero. */
export interface MessageInit extends Pick<Message, 'type'>, Partial<Omit<Message, 'type' | 'entries'>> {
  /** The entries to append or apply, or the context of a read. */
  readonly entries?: readonly EntryInit[];
}

export const noEntries: readonly Entry[] = Object.freeze([]);
const noResponses: readonly Message[] = Object.freeze([]);

/**
 * Creates a message and adds missing fields. Complete entries are used directly; incomplete entries are copied. The
 * order of the fields is the same as in {@link draftMessage}, so that all messages have the same hidden class in V8.
 */
export function createMessage(init: MessageInit): Message {
  return {
    type: init.type,
    to: init.to ?? NONE,
    from: init.from ?? NONE,
    term: init.term ?? 0,
    logTerm: init.logTerm ?? 0,
    index: init.index ?? 0,
    entries: init.entries === undefined ? noEntries : completeEntries(init.entries),
    commit: init.commit ?? 0,
    vote: init.vote ?? NONE,
    snapshot: init.snapshot,
    reject: init.reject ?? false,
    rejectHint: init.rejectHint ?? 0,
    context: init.context ?? emptyBytes,
    responses: init.responses ?? noResponses,
  };
}

/** Returns the message itself if it is complete, and otherwise a completed copy. */
export function completeMessage(init: MessageInit): Message {
  return isCompleteMessage(init) ? init : createMessage(init);
}

function isCompleteMessage(init: MessageInit): init is Message {
  return (
    init.to !== undefined &&
    init.from !== undefined &&
    init.term !== undefined &&
    init.logTerm !== undefined &&
    init.index !== undefined &&
    init.entries !== undefined &&
    init.commit !== undefined &&
    init.vote !== undefined &&
    init.reject !== undefined &&
    init.rejectHint !== undefined &&
    init.context !== undefined &&
    init.responses !== undefined &&
    areComplete(init.entries)
  );
}

/** A message that is still being created, for example by a decoder. */
export type MessageDraft = { -readonly [Field in keyof Message]: Message[Field] };

/**
 * Creates a message of this type whose other fields are zero. The caller fills them in. This is the cheapest way to
 * create a {@link Message}.
 */
export function draftMessage(type: MessageType, to: bigint): MessageDraft {
  return {
    type,
    to,
    from: NONE,
    term: 0,
    logTerm: 0,
    index: 0,
    entries: noEntries,
    commit: 0,
    vote: NONE,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context: emptyBytes,
    responses: noResponses,
  };
}

function areComplete(entries: readonly EntryInit[]): entries is readonly Entry[] {
  for (let i = 0; i < entries.length; i++) {
    const { term, index, type, data } = entries[i] as EntryInit;
    if (term === undefined || index === undefined || type === undefined || data === undefined) return false;
  }
  return true;
}

/** Returns the entries themselves if all are complete, and otherwise completed copies. */
export function completeEntries(entries: readonly EntryInit[]): readonly Entry[] {
  if (areComplete(entries)) return entries;
  return entries.map((entry) =>
    createEntry(entry.term ?? 0, entry.index ?? 0, entry.type ?? EntryType.Normal, entry.data ?? emptyBytes),
  );
}

/**
 * Tells whether only the node itself or its storage threads may create messages of this type. Such messages never come
 * from another node.
 */
export function isLocalMessage(type: MessageType): boolean {
  switch (type) {
    case MessageType.MsgHup:
    case MessageType.MsgBeat:
    case MessageType.MsgUnreachable:
    case MessageType.MsgSnapStatus:
    case MessageType.MsgCheckQuorum:
    case MessageType.MsgStorageAppend:
    case MessageType.MsgStorageAppendResp:
    case MessageType.MsgStorageApply:
    case MessageType.MsgStorageApplyResp:
      return true;
    default:
      return false;
  }
}

/** Tells whether this type is a response. `step` rejects a response from a node that is not in the configuration. */
export function isResponseMessage(type: MessageType): boolean {
  switch (type) {
    case MessageType.MsgAppResp:
    case MessageType.MsgVoteResp:
    case MessageType.MsgHeartbeatResp:
    case MessageType.MsgUnreachable:
    case MessageType.MsgReadIndexResp:
    case MessageType.MsgPreVoteResp:
    case MessageType.MsgStorageAppendResp:
    case MessageType.MsgStorageApplyResp:
      return true;
    default:
      return false;
  }
}

/** Returns the response type for a vote request of this type. */
export function voteResponseType(type: MessageType): MessageType {
  return type === MessageType.MsgPreVote ? MessageType.MsgPreVoteResp : MessageType.MsgVoteResp;
}
