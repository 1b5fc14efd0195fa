import type { ErrorSymbol } from '@quorate/api';
import { CodedError, quorumOf } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import { movedMemberAdvice } from '@quorate/text-formats';
import type { ActionLog } from '../actions.ts';
import type { AutopilotOptions, PilotedMember } from '../contract.ts';
import type { AutopilotClient, MemberStatus } from '../protocol.ts';

/** The address of this process. */
export interface OwnAddress {
  /** A copy of the directory has the same member id, but another process id. */
  readonly processId: bigint;
  readonly advertisedUrls: readonly string[];
  /** Writes the advertised URLs into the member list. */
  publish(): Promise<ErrorSymbol | undefined>;
}

export interface AddressKeeperDeps {
  readonly member: PilotedMember;
  readonly client: AutopilotClient;
  readonly peerClient: Pick<PeerClient, 'members'>;
  readonly log: ActionLog;
  readonly address: OwnAddress;
}

/** Moves a member's peer URLs to the address at which it has started, unless the member still runs elsewhere. */
export class AddressKeeper {
  private readonly deps: AddressKeeperDeps;
  private readonly timeoutMs: number;
  /** The member list has led to this process. Only an operator changes it later, and the flags follow at a restart. */
  private isSettled = false;

  constructor(deps: AddressKeeperDeps, { electionMs }: AutopilotOptions) {
    this.deps = deps;
    this.timeoutMs = electionMs;
  }

  /** @throws CodedError config/start if another process runs this member */
  async check(): Promise<void> {
    const { member, address, log } = this.deps;
    // A copy must stop even if it reaches no majority.
    if (!this.isListed) await this.stopIfCopy();
    if (this.isSettled || !(await member.catchUp())) return;
    const listedUrls = this.listedUrls(member.memberId);
    if (listedUrls.length === 0) return;
    this.isSettled = this.isListed || (await this.stopIfCopy());
    if (this.isSettled) return;
    const fields = { 'listed-peer-urls': listedUrls, 'advertised-peer-urls': address.advertisedUrls };
    const reason = (await this.findObstacle()) ?? (await address.publish());
    if (reason === undefined) {
      log.record('move', 'this member has started at another address', fields);
      return;
    }
    const advice = movedMemberAdvice(member.memberId, address.advertisedUrls);
    log.warn('cannot update the peer URLs of this member', { reason, ...fields, advice });
  }

  /** Tells whether a process with this member id responds at its listed URLs. */
  async reaches(id: bigint): Promise<boolean> {
    return (await this.ask(this.listedUrls(id))).some((status) => status.id === id);
  }

  private get isListed(): boolean {
    const { member, address } = this.deps;
    return String(this.listedUrls(member.memberId).toSorted()) === String(address.advertisedUrls.toSorted());
  }

  private listedUrls(id: bigint): readonly string[] {
    return this.deps.member.cluster.member(id)?.peerUrls ?? [];
  }

  /** @returns true if the listed URLs lead to this process */
  private async stopIfCopy(): Promise<boolean> {
    const { member, address } = this.deps;
    const urls = this.listedUrls(member.memberId);
    const twins = (await this.ask(urls)).filter(({ id }) => id === member.memberId);
    if (twins.every(({ processId }) => processId === address.processId)) return twins.length > 0;
    if (!(await this.isOwnCluster(urls))) return false;
    throw new CodedError(
      'config/start',
      `this member already runs at ${urls}, so this directory is a copy. To add a member, start it with an empty directory`,
    );
  }

  /** A cluster that was restored or forced from this one, or founded with the same flags, has the same member ids. */
  private async isOwnCluster(urls: readonly string[]): Promise<boolean> {
    const { member, peerClient } = this.deps;
    const lists = await Promise.all(urls.map((url) => peerClient.members(url, this.timeoutMs).catch(() => undefined)));
    return lists.some((list) => list !== undefined && !member.isOtherCluster(list.clusterId, list.instance));
  }

  private async findObstacle(): Promise<string | undefined> {
    const { member, address } = this.deps;
    const own = (await this.ask(address.advertisedUrls)).filter(({ processId }) => processId === address.processId);
    if (own.length < address.advertisedUrls.length) return 'the advertised URLs do not lead to this process';
    const others = member.cluster.voters.filter(({ id }) => id !== member.memberId);
    const views = await Promise.all(
      others.map(async (other) => (await this.ask(other.peerUrls, member.memberId)).find(({ id }) => id === other.id)),
    );
    if (views.some((view) => view?.reachesSought === true)) return 'other members reach this member at the listed URLs';
    const silent = views.filter((view) => view?.reachesSought === undefined).length;
    const { length } = member.cluster.voters;
    return length - silent < quorumOf(length) ? 'no majority confirms that the listed URLs are unused' : undefined;
  }

  /** @param sought the other process tries to reach this member, which takes its own timeout */
  private async ask(urls: readonly string[], sought?: bigint): Promise<MemberStatus[]> {
    const timeoutMs = sought === undefined ? this.timeoutMs : 3 * this.timeoutMs;
    const statuses = urls.map((url) => this.deps.client.status(url, timeoutMs, sought).catch(() => undefined));
    return (await Promise.all(statuses)).filter((status) => status?.kind === 'member');
  }
}
