import { type Message, MessageType } from '@quorate/raft';
import type { Flight, Frame, LogView, MembersView, NodeView, RaftView } from './views.ts';

export const nodeOf = (frame: Frame, id: number): NodeView | undefined => frame.nodes.find((node) => node.id === id);

/** Returns the running leader with the highest term. A leader of an older term may not know yet that it is replaced. */
export function leaderOf({ nodes }: Frame): RaftView | undefined {
  const leaders = nodes.flatMap(({ raft }) => (raft?.role === 'leader' ? [raft] : []));
  return leaders.sort((a, b) => b.term - a.term)[0];
}

/** Returns the configuration of the leader, or else of the node that has applied most. */
export const membersIn = (frame: Frame): MembersView | undefined =>
  (leaderOf(frame) ?? frame.nodes.toSorted((a, b) => b.applied - a.applied)[0]?.raft)?.members;

/** Tells whether any Ready of the node has tasks left. */
export const isBusy = ({ ready }: NodeView): boolean => ready !== undefined && ready.waiting.length + ready.earlier > 0;

export const lastIndexOf = ({ snapshotIndex, entries }: LogView): number => snapshotIndex + entries.length;

export const termAt = ({ snapshotIndex, entries }: LogView, index: number): number | undefined =>
  entries[index - snapshotIndex - 1]?.term;

/** Returns the index up to which the disk has the same log as raft. A crash loses the entries after it. */
export function syncedIndexOf({ raft, disk }: NodeView): number {
  if (raft === undefined) return lastIndexOf(disk);
  const { log } = raft;
  // A snapshot from the leader is not on the disk until it is stored.
  if (raft.stableIndex === 0 && disk.snapshotIndex < log.snapshotIndex) return 0;
  const isLost = ({ index, term }: { index: number; term: number }) =>
    index > disk.snapshotIndex && termAt(disk, index) !== term;
  return (log.entries.find(isLost)?.index ?? raft.lastIndex + 1) - 1;
}

export const allMembers = ({ voters, outgoing, learners }: MembersView): number[] =>
  [...new Set([...voters, ...outgoing, ...learners])].sort((a, b) => a - b);

/** Tells whether this is a heartbeat or its response that confirms no read. */
export const isPlainHeartbeat = ({ type, context }: Message): boolean =>
  (type === MessageType.MsgHeartbeat || type === MessageType.MsgHeartbeatResp) && context.length === 0;

/** Returns the fraction of its way that a message has covered. */
export function coveredAt({ sinceMs, covered, arrivesMs }: Flight, atMs: number): number {
  if (atMs >= arrivesMs) return 1;
  return covered + ((1 - covered) * (atMs - sinceMs)) / (arrivesMs - sinceMs);
}
