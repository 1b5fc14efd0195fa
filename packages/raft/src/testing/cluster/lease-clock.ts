import type { SimulatedNode } from './simulated-node.ts';

/** The number of ticks of each leader for one tick of another node. */
export const LEADER_TICKS = 4;

/**
 * Creates the conditions under which lease-based reads are correct. A leader checks its quorum once in each election
 * timeout, so it may lead for up to two timeouts after it has lost contact. The other nodes wait for only one. So even
 * with equal clocks, a lease would not last long enough. Therefore the clocks of leaders run faster here, old messages
 * are lost, a node restarts only after all leases have ended, and only ticks start elections.
 */
export class LeaseClock {
  private readonly nodes: readonly SimulatedNode[];
  private readonly electionTick: number;
  /** The ticks of all nodes when this node had its last tick, or when it crashed. */
  private readonly ticksSeen = new Map<bigint, readonly number[]>();

  constructor(nodes: readonly SimulatedNode[], electionTick: number) {
    this.nodes = nodes;
    this.electionTick = electionTick;
  }

  private leadersHad(node: SimulatedNode, ticks: number): boolean {
    const seen = this.ticksSeen.get(node.id);
    return this.nodes.every((other, i) => other === node || !other.isLeader || other.ticks - (seen?.[i] ?? 0) >= ticks);
  }

  recordTicks(node: SimulatedNode): void {
    this.ticksSeen.set(
      node.id,
      this.nodes.map(({ ticks }) => ticks),
    );
  }

  mayTick(node: SimulatedNode): boolean {
    return node.isLeader || this.leadersHad(node, LEADER_TICKS);
  }

  mayStart(node: SimulatedNode): boolean {
    return this.leadersHad(node, 2 * this.electionTick + 1);
  }

  isTooLate(sender: SimulatedNode | undefined, sentAt: number): boolean {
    return sender !== undefined && sender.ticks - sentAt > 1;
  }
}
