import { type Message, MessageType } from '@quorate/raft';
import type { SimulatedNode } from '../member/simulated-node.ts';

/** Messages with which a member that has lost data could harm other members. */
const harmfulMessages = new Set<MessageType>([
  MessageType.MsgPreVote,
  MessageType.MsgPreVoteResp,
  MessageType.MsgVote,
  MessageType.MsgVoteResp,
  MessageType.MsgSnap,
]);

/**
 * Tracks the nodes that may have lost or changed data without detecting it: bbolt has checksums only on its two meta
 * pages, and a misdirected write can leave an older valid page in place. A real member in this state gives no
 * guarantees, so the simulator isolates it: it serves no clients, it neither votes nor leads, and it sends no
 * snapshots. It still accepts and acknowledges entries, and reports its hashes. The other members must stay correct
 * until an administrator replaces it.
 */
export class SuspectNodes {
  private readonly nodes = new Set<SimulatedNode>();
  /** The IDs of all members that were ever suspect. A CORRUPT alarm may name only these. */
  readonly memberIds = new Set<bigint>();
  private lastRemovedMs = Number.NEGATIVE_INFINITY;

  add(node: SimulatedNode): void {
    this.nodes.add(node);
    const id = node.member?.memberId;
    if (id !== undefined) this.memberIds.add(id);
  }

  /** The disk of the node is empty again. */
  remove(node: SimulatedNode): void {
    if (this.nodes.delete(node)) this.lastRemovedMs = node.scheduler.nowMs;
  }

  has(node: SimulatedNode): boolean {
    return this.nodes.has(node);
  }

  /** Returns whether the network delivers nothing between two names: a running suspect node, and a client. */
  isolates(from: string, to: string, nodes: readonly SimulatedNode[]): boolean {
    if (this.nodes.size === 0) return false;
    const isSuspect = (name: string) => [...this.nodes].some((node) => node.name === name && node.isAlive);
    const isNode = (name: string) => nodes.some((node) => node.name === name);
    return (isSuspect(from) && !isNode(to)) || (isSuspect(to) && !isNode(from));
  }

  maySend(node: SimulatedNode, { type }: Message): boolean {
    return !(this.nodes.has(node) && harmfulMessages.has(type));
  }

  /**
   * Returns whether a suspect node can explain a difference that the current process of this node finds when it
   * compares hashes.
   */
  mayExplainDifference(node: SimulatedNode): boolean {
    return this.nodes.size > 0 || node.upSinceMs <= this.lastRemovedMs;
  }
}
