import type { ErrorSymbol, MemberInfo } from '@quorate/api';
import { CodedError, quorumOf } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import { areSameUrls, holdersOf, isLoopbackUrl, movedMemberAdvice, placeholderUrl } from '@quorate/text-formats';
import type { ActionLog } from '../actions.ts';
import type { AutopilotOptions, PilotedMember } from '../contract.ts';
import type { AutopilotClient, MemberStatus, Search, SearchResult } from '../protocol.ts';

/** The address of this process. */
export interface OwnAddress {
  /** A copy of the directory has the same member id, but another process id. */
  readonly processId: bigint;
  readonly advertisedUrls: readonly string[];
  /** Writes the peer URLs of a member into the member list. */
  update(id: bigint, urls: readonly string[]): Promise<ErrorSymbol | undefined>;
  /** Connects to a member at URLs that this member has not applied yet. */
  connect(member: MemberInfo): void;
}

export interface AddressKeeperDeps {
  readonly member: PilotedMember;
  readonly client: AutopilotClient;
  readonly peerClient: Pick<PeerClient, 'members'>;
  readonly log: ActionLog;
  readonly address: OwnAddress;
}

type State =
  /** The member has not caught up since its start. */
  | { readonly kind: 'new' }
  /** These URLs were listed at the start, or are the placeholder of this member. */
  | { readonly kind: 'replaces'; readonly urls: readonly string[] }
  /** The list has been right, or an operator has changed it. The flags follow such a change at a restart. */
  | { readonly kind: 'keeps' };

/** Listed URLs that have worked are replaced only after this number of further checks, and not after a short outage. */
const graceChecks = 3;

export const copyError = (urls: readonly string[], evidence = ''): CodedError =>
  new CodedError(
    'config/start',
    `this member already runs at ${urls}, so this directory is a copy. ${evidence && `${evidence} `}To add a member, start it with an empty directory`,
  );

/** Moves a member's peer URLs to the address at which it has started (docs/spec/autopilot.md#a-new-address). */
export class AddressKeeper {
  private readonly deps: AddressKeeperDeps;
  private readonly timeoutMs: number;
  private state: State = { kind: 'new' };
  private checksToWait = 0;

  constructor(deps: AddressKeeperDeps, { electionMs }: AutopilotOptions) {
    this.deps = deps;
    this.timeoutMs = electionMs;
  }

  /** @throws CodedError config/start if another process runs this member */
  async check(): Promise<void> {
    const { address } = this.deps;
    // The original may have been silent during the start. A copy must stop even if it reaches no majority.
    if (!areSameUrls(this.ownUrls, address.advertisedUrls)) await this.stopIfCopy();
    if (this.state.kind === 'keeps' && !this.isPlaceholder(this.ownUrls)) return;
    const members = await this.readMembers();
    const urls = this.ownUrlsIn(members);
    if (members === undefined || urls.length === 0) return;
    const isChanged = this.state.kind === 'replaces' && !areSameUrls(this.state.urls, urls);
    const isKept = !this.isPlaceholder(urls) && (isChanged || areSameUrls(urls, address.advertisedUrls));
    this.state = isKept ? { kind: 'keeps' } : { kind: 'replaces', urls };
    if (this.state.kind === 'replaces') await this.replace(urls, members);
  }

  /** Looks for a member at its listed URLs, and at the URLs that it wants to publish. */
  async search({ sought, soughtUrls }: Search): Promise<SearchResult> {
    const listed = this.deps.member.cluster.member(sought);
    const find = async (urls: readonly string[]) => (await this.ask(urls)).filter(({ id }) => id === sought);
    const [atListed, atSought] = await Promise.all([find(listed?.peerUrls ?? []), find((listed && soughtUrls) ?? [])]);
    const reachesSought = atListed.length > 0;
    return { reachesSought, foundProcessIds: atSought.flatMap(({ processId }) => processId ?? []) };
  }

  private isPlaceholder(urls: readonly string[]): boolean {
    return areSameUrls(urls, [placeholderUrl(this.deps.member.memberId)]);
  }

  private ownUrlsIn(members: readonly MemberInfo[] | undefined): readonly string[] {
    return members?.find(({ id }) => id === this.deps.member.memberId)?.peerUrls ?? [];
  }

  private get ownUrls(): readonly string[] {
    return this.ownUrlsIn(this.deps.member.cluster.members);
  }

  /**
   * Returns the current members, or undefined without a leader. A moved member cannot catch up if the leader has moved
   * too, or sends a snapshot to the listed URLs. That member uses the newest list of another member.
   */
  private async readMembers(): Promise<readonly MemberInfo[] | undefined> {
    const { member, peerClient, address } = this.deps;
    if (await member.catchUp()) return member.cluster.members;
    if (areSameUrls(this.ownUrls, address.advertisedUrls)) return undefined;
    const read = async (url: string) => {
      const [status] = await this.ask([url]);
      if (status === undefined || status.leader === 0n || status.appliedIndex < member.appliedIndex()) return [];
      const list = await peerClient.members(url, this.timeoutMs).catch(() => undefined);
      return list === undefined || member.isOtherCluster(list.clusterId, list.instance) ? [] : { ...status, ...list };
    };
    const others = member.cluster.members.filter(({ id }) => id !== member.memberId);
    const lists = (await Promise.all(others.flatMap(({ peerUrls }) => peerUrls.map(read)))).flat();
    const [newest] = lists.filter(({ id }) => id !== member.memberId).sort((a, b) => b.appliedIndex - a.appliedIndex);
    const leader = newest?.members.find(({ id }) => id === newest.leader);
    if (leader !== undefined) address.connect(leader);
    return newest?.members;
  }

  private async stopIfCopy(): Promise<void> {
    const { member, address } = this.deps;
    const urls = this.ownUrls;
    const isTwin = ({ id, processId }: MemberStatus) => id === member.memberId && processId !== address.processId;
    if ((await this.ask(urls)).some(isTwin) && (await this.isOwnCluster(urls))) throw copyError(urls);
  }

  /** A cluster that was restored or forced from this one, or founded with the same flags, has the same member ids. */
  private async isOwnCluster(urls: readonly string[]): Promise<boolean> {
    const { member, peerClient } = this.deps;
    const lists = await Promise.all(urls.map((url) => peerClient.members(url, this.timeoutMs).catch(() => undefined)));
    return lists.some((list) => list !== undefined && !member.isOtherCluster(list.clusterId, list.instance));
  }

  private async replace(listedUrls: readonly string[], members: readonly MemberInfo[]): Promise<void> {
    const { member, address, log } = this.deps;
    const { advertisedUrls } = address;
    const voters = members.filter(({ isLearner }) => !isLearner);
    const applied = this.ownUrls;
    const isAlone = voters.every(({ id }) => id === member.memberId);
    const { isListedRight, obstacle } = await (isAlone ? this.judgeAlone(listedUrls) : this.askVoters(voters));
    this.checksToWait = isListedRight ? graceChecks + 1 : Math.max(0, this.checksToWait - 1);
    // An operator may have changed the list meanwhile.
    if (this.checksToWait > 0 || !areSameUrls(applied, this.ownUrls)) return;
    const reason = obstacle ?? (await this.publish(members));
    const fields = { 'listed-peer-urls': listedUrls, 'advertised-peer-urls': advertisedUrls };
    if (reason === undefined) {
      log.record('move', 'this member has started at another address', fields);
      return;
    }
    const advice = movedMemberAdvice(member.memberId, advertisedUrls, members);
    log.warn('cannot update the peer URLs of this member', { reason, ...fields, advice });
  }

  /**
   * No two members can be listed with the same URL, so a swap of addresses needs a step in between. The voters have
   * found this process at the advertised URLs, which proves that any other member with these URLs has left them.
   */
  private async publish(members: readonly MemberInfo[]): Promise<ErrorSymbol | undefined> {
    const { member, address, log } = this.deps;
    const { advertisedUrls } = address;
    for (const { id, name, peerUrls } of holdersOf(advertisedUrls, member.memberId, members)) {
      const rest = peerUrls.filter((url) => !advertisedUrls.includes(url));
      const error = await address.update(id, rest.length > 0 ? rest : [placeholderUrl(id)]);
      if (error !== undefined) return error;
      log.warn('has taken the peer URLs of another member', { member: name, 'peer-urls': advertisedUrls });
    }
    return address.update(member.memberId, advertisedUrls);
  }

  private async askVoters(voters: readonly MemberInfo[]): Promise<Verdict> {
    const { member, address } = this.deps;
    const search = { sought: member.memberId, soughtUrls: address.advertisedUrls };
    const others = voters.filter(({ id }) => id !== member.memberId);
    const statuses = await Promise.all(
      others.map(async (other) => (await this.ask(other.peerUrls, search)).find(({ id }) => id === other.id)),
    );
    const isListedRight = statuses.some((status) => status?.reachesSought === true);
    const results = statuses.flatMap((status) => (status?.foundProcessIds === undefined ? [] : status));
    if (results.length + voters.length - others.length < quorumOf(voters.length))
      return { isListedRight, obstacle: 'no majority confirms the new address' };
    const failed = results.find((result) => !this.isAtAdvertisedUrls(result));
    const name = failed && voters.find(({ id }) => id === failed.id)?.name;
    return {
      isListedRight,
      obstacle: failed && `the voter ${name} does not reach this process at the advertised URLs`,
    };
  }

  /** The only voter has no witness. It reaches its loopback URLs, but members on other machines would not. */
  private async judgeAlone(listedUrls: readonly string[]): Promise<Verdict> {
    const { member, address } = this.deps;
    const [atListed, result] = await Promise.all([
      this.ask(listedUrls),
      this.search({ sought: member.memberId, soughtUrls: address.advertisedUrls }),
    ]);
    const [isListedLocal, isLocal] = [listedUrls, address.advertisedUrls].map((urls) => urls.every(isLoopbackUrl));
    const leadsHere = atListed.some(({ processId }) => processId === address.processId);
    const isListedRight = leadsHere && (isLocal === true || isListedLocal === false);
    if (isLocal && !isListedLocal) return { isListedRight, obstacle: 'the advertised URLs work only on this machine' };
    const obstacle = this.isAtAdvertisedUrls(result) ? undefined : 'the advertised URLs do not lead to this process';
    return { isListedRight, obstacle };
  }

  private isAtAdvertisedUrls({ foundProcessIds = [] }: SearchResult): boolean {
    const { processId, advertisedUrls } = this.deps.address;
    return foundProcessIds.filter((id) => id === processId).length === advertisedUrls.length;
  }

  /** @param search the other process tries to reach this member, which takes its own timeout */
  private async ask(urls: readonly string[], search?: Search): Promise<MemberStatus[]> {
    const timeoutMs = search === undefined ? this.timeoutMs : 3 * this.timeoutMs;
    const statuses = urls.map((url) => this.deps.client.status(url, timeoutMs, search).catch(() => undefined));
    return (await Promise.all(statuses)).filter((status) => status?.kind === 'member');
  }
}

interface Verdict {
  /** The member is reached at its listed URLs. */
  readonly isListedRight: boolean;
  /** Tells why the advertised URLs must not be published. */
  readonly obstacle: string | undefined;
}
