import type { Message } from '@quorate/raft';
import type { PeerNetwork } from '../../replica/peer-network.ts';

/** A network that sends no message and has no streams until {@link release}. Raft repeats what is dropped. */
export class HeldNetwork implements PeerNetwork {
  private readonly network: PeerNetwork;
  /** The changes of the peers that wait for the release. */
  private held: (() => void)[] | undefined = [];

  constructor(network: PeerNetwork) {
    this.network = network;
  }

  get isHeld(): boolean {
    return this.held !== undefined;
  }

  release(): void {
    const { held } = this;
    if (held === undefined) return;
    this.held = undefined;
    for (const change of held) change();
  }

  send(messages: readonly Message[]): void {
    if (this.held === undefined) this.network.send(messages);
  }

  setPeer(id: bigint, urls: readonly string[]): void {
    this.change(() => this.network.setPeer(id, urls));
  }

  removePeer(id: bigint): void {
    this.change(() => this.network.removePeer(id));
  }

  addRemote(id: bigint, urls: readonly string[]): void {
    this.change(() => this.network.addRemote(id, urls));
  }

  activeSince(id: bigint): number | undefined {
    return this.network.activeSince(id);
  }

  stop(): Promise<void> {
    return this.network.stop();
  }

  private change(action: () => void): void {
    if (this.held === undefined) action();
    else this.held.push(action);
  }
}
