import { type Entry, type Message, MessageType } from '@quorate/raft';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { NodeObserver, SimulatedCluster } from './simulated-cluster.ts';

/** The state that a node has claimed to have on disk, in the latest term of such a claim. */
interface Claim {
  readonly term: number;
  vote?: string;
  index: number;
}

/**
 * Checks after each restart that the disk has everything that the member has claimed in its acknowledgements, votes and
 * vote requests.
 */
export class DurableMessages implements NodeObserver {
  private readonly cluster: SimulatedCluster;
  private readonly claims = new Map<SimulatedNode, Claim>();
  /** The last index that each node has applied in its latest process. */
  private readonly appliedIndexes = new Map<SimulatedNode, number>();

  constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
  }

  sent(node: SimulatedNode, { type, from, to, term, index, reject }: Message): void {
    if (reject || (type !== MessageType.MsgAppResp && type !== MessageType.MsgVoteResp && type !== MessageType.MsgVote))
      return;
    const known = this.claims.get(node);
    if (known !== undefined && known.term > term) return;
    const claim = known?.term === term ? known : { term, index: 0 };
    this.claims.set(node, claim);
    if (type === MessageType.MsgAppResp) claim.index = Math.max(claim.index, index);
    else claim.vote = (type === MessageType.MsgVote ? from : to).toString(16);
  }

  applied(node: SimulatedNode, { index }: Entry): void {
    this.appliedIndexes.set(node, index);
  }

  /** The member has told a client that it has this entry. */
  acknowledged(node: SimulatedNode, term: number, index: number): void {
    const known = this.claims.get(node);
    if (known === undefined || known.term <= term) this.claims.set(node, { term, index });
  }

  /** The earlier claims of the node no longer count. */
  forget(node: SimulatedNode): void {
    this.claims.delete(node);
  }

  opened(node: SimulatedNode): void {
    const { cluster } = this;
    const { member } = node;
    const claim = this.claims.get(node);
    if (member === undefined || claim === undefined) return;
    const lastIndex = member.lastIndex();
    if ((this.appliedIndexes.get(node) ?? 0) > lastIndex) cluster.count('restart without applied entries');
    this.appliedIndexes.delete(node);
    const { term, vote } = JSON.parse(member.raftStatus()) as { term: number; vote: string };
    // The leader of a later term may have replaced the acknowledged entries.
    if (term > claim.term || (term === claim.term && lastIndex >= claim.index && (claim.vote ?? vote) === vote)) return;
    const text = `${node.name} has claimed ${JSON.stringify(claim)}, but has ${JSON.stringify({ term, vote, lastIndex })}`;
    cluster.violations.push({ checker: 'durable', text });
  }
}
