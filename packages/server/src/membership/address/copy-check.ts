import { copyError } from '@quorate/autopilot';
import { type Clock, delay, type Logger, nextUint64, type Random, RateLimitedLogger } from '@quorate/base';
import type { Message } from '@quorate/raft';
import type { PeerClient } from '@quorate/rafthttp';
import type { Cluster } from '@quorate/state-machine';
import { areCompatible } from '@quorate/storage';
import { areSameUrls } from '@quorate/text-formats';
import type { PeerNetwork } from '../../replica/peer-network.ts';
import { type AskingMember, askInstance, dialSlackMs } from '../instance/ask-instance.ts';
import type { InstanceReport } from '../instance/instance-protocol.ts';
import { HeldNetwork } from './held-network.ts';

export interface CopyCheckDeps extends AskingMember {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly random: Random;
  readonly peerClient: Pick<PeerClient, 'instance' | 'members'>;
  readonly cluster: Pick<Cluster, 'members' | 'member'>;
  readonly onFatal: (error: unknown) => void;
}

export interface CopyCheckOptions {
  readonly electionMs: number;
  /** It is empty if the member has no fixed peer port. */
  readonly advertisedUrls: readonly string[];
}

/** The member of this cluster that responds at a URL. etcd does not tell its member id. */
type Answer = { readonly url: string } & (
  | { readonly kind: 'none' | 'etcd' | 'this-process' | 'twin' }
  | { readonly kind: 'other'; readonly connectedUrls: InstanceReport['connectedUrls'] }
);

const stopOther = 'To move the member, stop its other process. To add a member, start it with an empty directory.';
const startOthers =
  'Start the other members. If all members have new addresses, they need the steps for a lost majority.';

/**
 * Holds back the raft messages of a member at a new address while its id may be in use elsewhere. A copy of a directory
 * would acknowledge entries and vote in the name of the original (docs/spec/start.md#a-new-address).
 */
export class CopyCheck {
  /** Lets this process recognize its own responses. It is undefined if the member starts at its listed URLs. */
  readonly processId: bigint | undefined;
  private readonly deps: CopyCheckDeps;
  private readonly options: CopyCheckOptions;
  private network: HeldNetwork | undefined;
  private isStopped = false;

  constructor(deps: CopyCheckDeps, options: CopyCheckOptions) {
    this.deps = deps;
    this.options = options;
    this.processId = this.isMoved ? nextUint64(deps.random) : undefined;
  }

  /** Returns the network that the member must use. */
  guard(network: PeerNetwork): PeerNetwork {
    if (this.processId === undefined) return network;
    this.network = new HeldNetwork(network);
    return this.network;
  }

  /**
   * Returns the function that passes received messages to raft. A member without streams gets a message only at the
   * URLs that the sender lists for it. So the list leads here, although this member's own list may be too old for that.
   */
  observe(deliver: (message: Message) => boolean): (message: Message) => boolean {
    if (this.processId === undefined) return deliver;
    return (message) => {
      this.network?.release();
      return deliver(message);
    };
  }

  start(): void {
    if (this.network !== undefined) void this.run(this.network);
  }

  stop(): void {
    this.isStopped = true;
  }

  private get listedUrls(): readonly string[] {
    return this.deps.cluster.member(this.deps.memberId)?.peerUrls ?? [];
  }

  /** The member applies its log meanwhile, which can update its URLs or leave it as the only member. */
  private get isMoved(): boolean {
    const { listedUrls } = this;
    const { advertisedUrls } = this.options;
    const differs = advertisedUrls.length > 0 && listedUrls.length > 0 && !areSameUrls(listedUrls, advertisedUrls);
    return differs && this.deps.cluster.members.length > 1;
  }

  private async run(network: HeldNetwork): Promise<void> {
    const { clock, logger, onFatal } = this.deps;
    const { advertisedUrls, electionMs } = this.options;
    const warnings = new RateLimitedLogger(clock, logger);
    while (this.isMoved && network.isHeld) {
      const { listedUrls } = this;
      const answers = await this.survey(listedUrls);
      if (this.isStopped) return;
      const twin = answers.find(({ kind }) => kind === 'twin');
      if (twin !== undefined) return onFatal(copyError([twin.url]));
      const doubt = this.findDoubt(listedUrls, answers);
      if (doubt === undefined || !this.isMoved || !network.isHeld) break;
      warnings.warn('', 'this member sends no raft message until it knows that its directory is no copy', {
        'listed-peer-urls': listedUrls,
        'advertised-peer-urls': advertisedUrls,
        ...doubt,
      });
      await delay(clock, electionMs / 4);
      if (this.isStopped) return;
    }
    network.release();
  }

  private get otherUrls(): string[] {
    const { cluster, memberId } = this.deps;
    return cluster.members.flatMap(({ id, peerUrls }) => (id === memberId ? [] : peerUrls));
  }

  /** Asks at the listed URLs, and asks the other members, which may reach a process that this machine does not. */
  private async survey(listedUrls: readonly string[]): Promise<Answer[]> {
    const askAll = (urls: readonly string[]) => Promise.all(urls.map((url) => this.ask(url)));
    const asking = askAll(this.otherUrls);
    const own = await askAll(listedUrls);
    // A silent member does not delay these results.
    if (own.some(({ kind }) => kind === 'twin') || own.every(({ kind }) => kind === 'this-process')) return own;
    const answers = [...own, ...(await asking)];
    // The member may have moved since this directory was copied.
    const laterUrls = answers.flatMap((one) => (one.kind === 'other' ? (one.connectedUrls ?? []) : []));
    return [...answers, ...(await askAll([...new Set(laterUrls)].filter((url) => !listedUrls.includes(url))))];
  }

  private findDoubt(listedUrls: readonly string[], answers: readonly Answer[]) {
    const isListed = ({ url }: Answer) => listedUrls.includes(url);
    if (answers.filter(isListed).every(({ kind }) => kind === 'this-process')) return undefined;
    const witness = answers.find((one) => one.kind === 'other' && one.connectedUrls !== undefined);
    if (witness !== undefined)
      return { reason: `the member at ${witness.url} is connected to a process with this id`, advice: stopOther };
    // After a swap of addresses, etcd at the listed URLs is the member whose address this process has.
    const maySwap = this.otherUrls.some((url) => this.options.advertisedUrls.includes(url));
    const etcd = answers.find((one) => one.kind === 'etcd' && isListed(one));
    if (etcd !== undefined && !maySwap)
      return { reason: `etcd runs a member of this cluster at ${etcd.url}`, advice: stopOther };
    // A machine whose network is not up yet reaches no original either.
    const isConnected = answers.some(({ kind }) => kind === 'other' || kind === 'etcd');
    return isConnected ? undefined : { reason: 'no other member responds', advice: startOthers };
  }

  private async ask(url: string): Promise<Answer> {
    const { peerClient, clusterId } = this.deps;
    const timeoutMs = this.options.electionMs + dialSlackMs;
    try {
      const report = await askInstance(this.deps, url, timeoutMs);
      if (report !== undefined) return this.answerOf(url, report);
      return { url, kind: (await peerClient.members(url, timeoutMs)).clusterId === clusterId ? 'etcd' : 'none' };
    } catch {
      return { url, kind: 'none' };
    }
  }

  private answerOf(url: string, report: InstanceReport): Answer {
    const { clusterId, memberId, instance } = this.deps;
    const own = instance.current;
    // A member without an instance id adopts the id of the others, unless it was restored.
    const mayAdopt = own.id === undefined && own.origin !== 'restored';
    if (report.clusterId !== clusterId || !(mayAdopt || areCompatible(own, report.instance)))
      return { url, kind: 'none' };
    if (report.memberId !== memberId) return { url, kind: 'other', connectedUrls: report.connectedUrls };
    return { url, kind: report.processId === this.processId ? 'this-process' : 'twin' };
  }
}
