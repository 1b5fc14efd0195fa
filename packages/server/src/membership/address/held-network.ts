import type { Message } from '@quorate/raft';
import type { PeerNetwork } from '../../replica/peer-network.ts';

/** A network that sends no message and has no streams while it is held. Raft repeats what is dropped. */
export class HeldNetwork implements PeerNetwork {
  private readonly network: PeerNetwork;
  private readonly peers = new Map<bigint, readonly string[]>();
  private held = false;

  constructor(network: PeerNetwork) {
    this.network = network;
  }

  get isHeld(): boolean {
    return this.held;
  }

  hold(): void {
    this.held = true;
    for (const id of this.peers.keys()) this.network.removePeer(id);
  }

  release(): void {
    if (!this.held) return;
    this.held = false;
    for (const [id, urls] of this.peers) this.network.setPeer(id, urls);
  }

  send(messages: readonly Message[]): void {
    if (!this.held) this.network.send(messages);
  }

  setPeer(id: bigint, urls: readonly string[]): void {
    this.peers.set(id, urls);
    if (!this.held) this.network.setPeer(id, urls);
  }

  removePeer(id: bigint): void {
    this.peers.delete(id);
    this.network.removePeer(id);
  }

  /** A remote has no streams. */
  addRemote(id: bigint, urls: readonly string[]): void {
    this.network.addRemote(id, urls);
  }

  activeSince(id: bigint): number | undefined {
    return this.network.activeSince(id);
  }

  announcedUrls(id: bigint): readonly string[] | undefined {
    return this.network.announcedUrls?.(id);
  }

  stop(): Promise<void> {
    return this.network.stop();
  }
}
