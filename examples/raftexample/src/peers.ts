import type { Message, RaftNode, Snapshot } from '@quorate/raft';
import {
  type ListeningPeerTransport,
  makePeerTransport,
  type OutgoingSnapshot,
  type RaftPeerSource,
} from '@quorate/rafthttp';
import { listenPeers, NodePeerDialer, type PeerListener } from '@quorate/rafthttp/node';
import type { NodeDeps } from './durable-log.ts';
import type { Members } from './members.ts';

/** The transport rejects nodes with another cluster ID. */
export const clusterId = 0x1000n;
const dialTimeoutMs = 1000;

export interface PeersDeps extends NodeDeps {
  readonly node: RaftNode;
  readonly members: Members;
  /** Returns a snapshot of the current state. */
  readonly snapshot: () => Snapshot;
  /** Called when this node was removed from the cluster. */
  readonly onRemoved: () => void;
}

/**
 * Connects this node to the others. It uses the transport of etcd members, which sends Raft messages over HTTP streams
 * and reconnects broken ones. The transport needs an object that provides a few values and receives the messages.
 */
export class Peers implements RaftPeerSource {
  readonly memberId: bigint;
  readonly clusterId = clusterId;
  private readonly deps: PeersDeps;
  private readonly listener: PeerListener;
  private readonly dialer = new NodePeerDialer({ dialTimeoutMs });
  private readonly transport: ListeningPeerTransport;
  private readonly dialed = new Map<bigint, string>();

  private constructor(deps: PeersDeps, id: bigint, listener: PeerListener) {
    this.memberId = id;
    this.deps = deps;
    this.listener = listener;
    const options = { peerUrls: listener.urls };
    this.transport = makePeerTransport({ ...deps, dialer: this.dialer }, options, this);
  }

  /** @param cluster the URL of each node, by ID from 1 on; the log may contain newer addresses */
  static async open(deps: PeersDeps, id: bigint, cluster: readonly string[]): Promise<Peers> {
    const listener = await listenPeers([cluster[Number(id) - 1] as string], deps);
    const peers = new Peers(deps, id, listener);
    cluster.forEach((url, i) => {
      peers.dial(BigInt(i + 1), url);
    });
    listener.serve(peers.transport.handler);
    return peers;
  }

  async close(): Promise<void> {
    await this.transport.stop();
    this.dialer.close();
    await this.listener.close();
  }

  send(messages: readonly Message[]): void {
    this.transport.send(messages);
  }

  /** Updates the connections after a membership change. */
  update(): void {
    const { members, clock, onRemoved } = this.deps;
    for (const [id, url] of members.urls) this.dial(id, url);
    for (const id of members.removed) this.transport.removePeer(id);
    // The callback runs later, because there may be more entries to apply.
    if (members.removed.has(this.memberId)) clock.defer(onRemoved);
  }

  private dial(id: bigint, url: string): void {
    if (this.dialed.get(id) === url) return;
    this.dialed.set(id, url);
    this.transport.setPeer(id, [url]);
  }

  /**
   * A removed node learns of its removal when it connects. It may not know it, because no node sends it any more
   * entries.
   */
  isRemoved(id: bigint): boolean {
    return this.deps.members.removed.has(id);
  }

  removedByPeer(): void {
    this.deps.onRemoved();
  }

  receive(message: Message): void {
    // Raft ignores late messages and those of unknown nodes.
    this.deps.node.step(message);
  }

  reportUnreachable(id: bigint): void {
    this.deps.node.reportUnreachable(id);
  }

  reportSnapshot(id: bigint, status: 'finished' | 'failed'): void {
    this.deps.node.reportSnapshot(id, status);
  }

  /**
   * Sends the current state instead of the snapshot that Raft found in the log. That one may be older than the
   * receiver, and a node does not accept a configuration without itself. The message contains the whole store. A member
   * of etcd sends its database after the message.
   */
  async openSnapshot(message: Message): Promise<OutgoingSnapshot> {
    const snapshot = this.deps.snapshot();
    return { message: { ...message, snapshot }, sizeBytes: 0, async *chunks() {}, close() {} };
  }

  async receiveSnapshot(message: Message): Promise<void> {
    const error = this.deps.node.step(message);
    if (error !== undefined) throw error;
  }
}
