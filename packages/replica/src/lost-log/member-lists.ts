export interface ListedMember {
  readonly id: bigint;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
  /** The log records that the member has run with a complete log. */
  readonly hasServed: boolean;
}

export interface MemberListsDeps {
  /** Returns the list of the member at this URL; undefined if that belongs to another cluster. It may reject. */
  readonly fetchMembers: (url: string, timeoutMs: number) => Promise<readonly ListedMember[] | undefined>;
  readonly memberId: bigint;
  /** Returns the members that this one knows by itself. They may be outdated. */
  readonly knownMembers: () => readonly ListedMember[];
  /** Is called with each response. */
  readonly onList: (url: string, members: readonly ListedMember[]) => void;
}

const timeoutMs = 3_000;

/** Collects the member lists of the other members, for a member that cannot rely on its own. */
export class MemberLists {
  private readonly deps: MemberListsDeps;
  private readonly configuredUrls: readonly string[];
  /** The newest list from each peer URL that responds. */
  private readonly lists = new Map<string, readonly ListedMember[]>();
  private readonly inFlight = new Set<string>();

  constructor(deps: MemberListsDeps, configuredUrls: readonly string[]) {
    this.deps = deps;
    this.configuredUrls = configuredUrls;
  }

  /**
   * Returns the other members, once for each list that has them. A list in which no member has served may only repeat
   * old flags.
   */
  others(): ListedMember[] {
    return this.withoutSelf([...this.lists.values()].filter((list) => list.some(({ hasServed }) => hasServed)).flat());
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

  private everyone(): ListedMember[] {
    return this.withoutSelf([this.deps.knownMembers(), ...this.lists.values()].flat());
  }

  private withoutSelf(members: readonly ListedMember[]): ListedMember[] {
    return members.filter(({ id }) => id !== this.deps.memberId);
  }

  private async request(url: string): Promise<void> {
    if (this.inFlight.has(url)) return;
    this.inFlight.add(url);
    const members = await this.deps.fetchMembers(url, timeoutMs).catch(() => undefined);
    this.inFlight.delete(url);
    if (members === undefined) {
      // The list of a member that was removed meanwhile would name it for ever.
      this.lists.delete(url);
      return;
    }
    this.lists.set(url, members);
    this.deps.onList(url, members);
  }
}
