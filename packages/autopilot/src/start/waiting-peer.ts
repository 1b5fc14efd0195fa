import type { Clock } from '@quorate/base';
import type { WaitingPeerSource } from '@quorate/rafthttp';
import { decodeRequest, encodeMessage, type WaitingStatus } from '../protocol.ts';

const contactsMax = 32;
const contactMs = 30_000;

/** Answers the other members while this one has no usable files. */
export class WaitingPeer implements WaitingPeerSource {
  kind: WaitingStatus['kind'];
  readonly id: bigint;
  private readonly clock: Clock;
  private readonly contactedMs = new Map<string, number>();

  constructor(clock: Clock, { kind, id }: WaitingStatus) {
    this.clock = clock;
    this.kind = kind;
    this.id = id;
  }

  async autopilot(request: string): Promise<string> {
    const { kind, id } = this;
    const isStatus = decodeRequest(request).kind === 'status';
    return encodeMessage(isStatus ? { kind, id } : { kind: 'later', reason: 'the former leader is starting' });
  }

  contacted(peerUrls: readonly string[]): void {
    for (const url of peerUrls) {
      if (this.contactedMs.size < contactsMax || this.contactedMs.has(url))
        this.contactedMs.set(url, this.clock.nowMs());
    }
  }

  /**
   * Returns the URLs of members that have sent raft requests lately. They may have joined after the flags were written.
   */
  contacts(): string[] {
    for (const [url, timeMs] of this.contactedMs) {
      if (this.clock.nowMs() - timeMs > contactMs) this.contactedMs.delete(url);
    }
    return [...this.contactedMs.keys()];
  }
}
