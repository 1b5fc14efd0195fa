import type { PeerClient } from '@quorate/rafthttp';
import type { MemberInfo } from '@quorate/state-machine';

export interface MemberListsDeps {
  readonly peerClient: Pick<PeerClient, 'members'>;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  /** Returns the members that this one knows by itself. They may be outdated. */
  readonly knownMembers: () => readonly MemberInfo[];
  /** Is called with each response. */
  readonly onList: (url: string, members: readonly MemberInfo[]) => void;
}

const timeoutMs = 3_000;

/** A member publishes its client URLs through the log before it serves for the first time. */
export const hasServed = (member: MemberInfo | undefined): boolean => (member?.clientUrls.length ?? 0) > 0;

/** Collects the member lists of the other members, for a member that cannot rely on its own. */
export class MemberLists {
  private readonly deps: MemberListsDeps;
  private readonly configuredUrls: readonly string[];
  /** The newest list from each peer URL that responds. */
  private readonly lists = new Map<string, readonly MemberInfo[]>();
  private readonly inFlight = new Set<string>();

  constructor(deps: MemberListsDeps, configuredUrls: readonly string[]) {
    this.deps = deps;
    this.configuredUrls = configuredUrls;
  }

  /** Returns the other members, once for each list that has them. A list in which no member has served may only repeat old flags. */
  others(): MemberInfo[] {
    return this.withoutSelf([...this.lists.values()].filter((list) => list.some(hasServed)).flat());
  }

  urlsOf(id: bigint): string[] {
    return this.everyone().flatMap((member) => (member.id === id ? member.peerUrls : []));
  }

  hasListOf(id: bigint): boolean {
    return this.urlsOf(id).some((url) => this.lists.has(url));
  }

  /** Asks all members. */
  requestAll(): void {
    for (const url of [...this.configuredUrls, ...this.everyone().flatMap(({ peerUrls }) => peerUrls)])
      void this.request(url);
  }

  private everyone(): MemberInfo[] {
    return this.withoutSelf([this.deps.knownMembers(), ...this.lists.values()].flat());
  }

  private withoutSelf(members: readonly MemberInfo[]): MemberInfo[] {
    return members.filter(({ id }) => id !== this.deps.memberId);
  }

  private async request(url: string): Promise<void> {
    if (this.inFlight.has(url)) return;
    this.inFlight.add(url);
    const response = await this.deps.peerClient.members(url, timeoutMs).catch(() => undefined);
    this.inFlight.delete(url);
    if (response?.clusterId !== this.deps.clusterId) {
      // The list of a member that was removed meanwhile would name it for ever.
      this.lists.delete(url);
      return;
    }
    this.lists.set(url, response.members);
    this.deps.onList(url, response.members);
  }
}
