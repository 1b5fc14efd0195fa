import { type ConfChangeSingle, ConfChangeType } from './conf-change.ts';
import { type Message, MessageType, messageTypeName } from './message.ts';
import type { HardState, StateType } from './state.ts';

/**
 * The kind that a message has in etcd's TLA+ model of raft. Heartbeats and snapshots count as appends, and the model
 * has no pre-votes.
 */
export type TraceMessageKind =
  'AppendEntriesRequest' | 'AppendEntriesResponse' | 'RequestVoteRequest' | 'RequestVoteResponse';

/** The name of an event: a change of role or log, a sent or received message, a step of a configuration change. */
export type TraceEventName =
  | 'InitState'
  | 'BecomeFollower'
  | 'BecomeCandidate'
  | 'BecomeLeader'
  /** The leader has checked which entries a quorum has stored, even if it could not commit more. */
  | 'Commit'
  /** A leader appends a normal entry. */
  | 'Replicate'
  /** A leader appends a configuration change. */
  | 'ChangeConf'
  /** A configuration is about to take effect. */
  | 'ApplyConfChange'
  /** A Ready was accepted. */
  | 'Ready'
  | `Send${TraceMessageKind}`
  | `Receive${TraceMessageKind}`;

/** The details of some events. */
export interface TraceDetails {
  /** The message, if the event is the sending or the receipt of a message. */
  readonly message?: Message;
  /** The progress that the sender of a MsgApp has recorded for itself. */
  readonly progress?: { readonly match: number; readonly next: number };
  /** The changes, in ChangeConf. */
  readonly changes?: readonly ConfChangeSingle[];
  /** The new (incoming) voters in ascending order, in ApplyConfChange. */
  readonly newVoters?: readonly bigint[];
}

/** An event with the state at that time. etcd's TLA+ specification of raft checks traces of these events. */
export interface TraceEvent extends TraceDetails {
  /** The name of the event. */
  readonly name: TraceEventName;
  /** The id of the node. */
  readonly nodeId: bigint;
  /** The role of the node. */
  readonly state: StateType;
  /** The term, vote and commit index of the node. */
  readonly hardState: HardState;
  /** The index of the last entry in the node's log, stored or not. */
  readonly lastIndex: number;
  /** The voters in ascending order. In a joint configuration, these are the new (incoming) voters. */
  readonly voters: readonly bigint[];
  /** The old (outgoing) voters of a joint configuration, in ascending order. */
  readonly votersOutgoing: readonly bigint[];
}

/** Receives each event when it happens. The tracer must not call the node. */
export type RaftTracer = (event: TraceEvent) => void;

/** Returns the kind that a message has in event names; undefined when the type is not traced. */
export function traceMessageKind(type: MessageType): TraceMessageKind | undefined {
  switch (type) {
    case MessageType.MsgApp:
    case MessageType.MsgHeartbeat:
    case MessageType.MsgSnap:
      return 'AppendEntriesRequest';
    case MessageType.MsgAppResp:
    case MessageType.MsgHeartbeatResp:
      return 'AppendEntriesResponse';
    case MessageType.MsgVote:
      return 'RequestVoteRequest';
    case MessageType.MsgVoteResp:
      return 'RequestVoteResponse';
    default:
      return undefined;
  }
}

/** Converts the event to a line of JSON for etcd's trace validation. */
export function traceEventToJson(event: TraceEvent): string {
  const { hardState, message } = event;
  const ids = (all: readonly bigint[]) => all.map(String);
  const { newVoters } = event;
  const properties = {
    ...(event.changes === undefined ? {} : { cc: { changes: event.changes.flatMap(describeChange) } }),
    ...(newVoters === undefined ? {} : { cc: newVoters.length === 0 ? {} : { newconf: ids(newVoters) } }),
    ...event.progress,
  };
  return JSON.stringify({
    name: event.name,
    nid: String(event.nodeId),
    state: { term: hardState.term, vote: String(hardState.vote), commit: hardState.commit },
    role: event.state,
    log: event.lastIndex,
    conf: [ids(event.voters), ids(event.votersOutgoing)],
    msg: message === undefined ? undefined : describeTracedMessage(message),
    prop: Object.keys(properties).length === 0 ? undefined : properties,
  });
}

function describeTracedMessage(message: Message): Record<string, unknown> {
  // A snapshot counts as an append of all entries that it replaces.
  const isSnapshot = message.type === MessageType.MsgSnap;
  return {
    type: messageTypeName(message.type),
    term: message.term,
    from: String(message.from),
    to: String(message.to),
    entries: isSnapshot ? (message.snapshot?.metadata.index ?? 0) : message.entries.length,
    logTerm: isSnapshot ? 0 : message.logTerm,
    index: isSnapshot ? 0 : message.index,
    commit: message.commit,
    vote: String(message.vote),
    reject: message.reject,
    rejectHint: message.rejectHint,
  };
}

const changeActions: Readonly<Partial<Record<ConfChangeType, string>>> = {
  [ConfChangeType.AddNode]: 'AddNewServer',
  [ConfChangeType.RemoveNode]: 'RemoveServer',
  [ConfChangeType.AddLearnerNode]: 'AddLearner',
};

function describeChange({ type, nodeId }: ConfChangeSingle): { nid: string; action: string }[] {
  const action = changeActions[type];
  return action === undefined ? [] : [{ nid: String(nodeId), action }];
}
