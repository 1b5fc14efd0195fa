import { type Clock, delay, type Logger, RateLimitedLogger } from '@quorate/base';
import { isResponseMessage, type Message } from '@quorate/raft';
import type { PeerClient } from '@quorate/rafthttp';
import type { Cluster, MemberInfo } from '@quorate/state-machine';
import { dialSlackMs } from '../instance/ask-instance.ts';

export interface EtcdWitnessesDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly peerClient: Pick<PeerClient, 'members'>;
  readonly cluster: Pick<Cluster, 'member'>;
  readonly memberId: bigint;
}

export interface EtcdWitnessesOptions {
  readonly electionMs: number;
  readonly advertisedUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

const advice =
  'If the member has moved, start it with its newer directory, and delete this one. ' +
  'If it has never run at the listed peer URLs, advertise those URLs, or correct them with "member update".';

/**
 * Keeps the old directory of a moved member from forming a majority with etcd. A starting member reads the member list
 * of each etcd peer. While that list shows the member elsewhere, the member gives that peer no vote and no
 * acknowledgement. The list may also be older than the directory. Then this member has the newer log, so it wins the
 * peer's vote and updates the peer. That is why responses pass.
 */
export class EtcdWitnesses {
  private readonly deps: EtcdWitnessesDeps;
  private readonly options: EtcdWitnessesOptions;
  private readonly warnings: RateLimitedLogger;
  /** These peers have not confirmed this process yet. The value is the URL of the peer's latest stream. */
  private readonly doubting = new Map<bigint, string>();
  private hasEnded = false;

  constructor(deps: EtcdWitnessesDeps, options: EtcdWitnessesOptions) {
    this.deps = deps;
    this.options = options;
    this.warnings = new RateLimitedLogger(deps.clock, deps.logger);
  }

  admits({ from, type }: Message): boolean {
    return this.doubting.size === 0 || !this.doubting.has(from) || isResponseMessage(type);
  }

  add(id: bigint, url: string): void {
    const { cluster, memberId } = this.deps;
    // A member without client URLs has never served with this directory.
    if (this.hasEnded || !cluster.member(memberId)?.clientUrls?.length) return;
    const isAsking = this.doubting.has(id);
    this.doubting.set(id, url);
    if (!isAsking) void this.ask(id);
  }

  end(): void {
    this.hasEnded = true;
    this.doubting.clear();
  }

  private async ask(id: bigint): Promise<void> {
    const { clock, peerClient, memberId } = this.deps;
    const { electionMs } = this.options;
    for (let url = this.doubting.get(id); url !== undefined; url = this.doubting.get(id)) {
      const response = await peerClient.members(url, electionMs + dialSlackMs).catch(() => undefined);
      const listed = response?.members.find((member) => member.id === memberId);
      if (response !== undefined && (listed === undefined || !this.isElsewhere(listed))) break;
      if (listed !== undefined && !this.hasEnded) {
        const fields = { 'remote-peer-id': id, 'listed-peer-urls': listed.peerUrls, advice };
        this.warnings.warn(String(id), 'this member does not follow a peer that knows it at another address', fields);
      }
      await delay(clock, response === undefined ? electionMs / 10 : electionMs);
    }
    this.doubting.delete(id);
  }

  /** Tells whether a peer lists other peer URLs than those of this process, and has URLs that this directory lacks. */
  private isElsewhere({ peerUrls, clientUrls = [] }: MemberInfo): boolean {
    const { cluster, memberId } = this.deps;
    const { advertisedUrls } = this.options;
    if (advertisedUrls.length === 0 || peerUrls.some((url) => advertisedUrls.includes(url))) return false;
    const own = cluster.member(memberId);
    const known = [...(own?.peerUrls ?? []), ...(own?.clientUrls ?? []), ...this.options.clientUrls];
    return [...peerUrls, ...clientUrls].some((url) => !known.includes(url));
  }
}
