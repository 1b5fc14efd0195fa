import { copyError } from '@quorate/autopilot';
import { delay, type Logger, nextUint64, type Random, RateLimitedLogger } from '@quorate/base';
import type { Message } from '@quorate/raft';
import type { CopyGate } from '@quorate/rafthttp';
import { areSameUrls } from '@quorate/text-formats';
import type { PeerNetwork } from '../../replica/peer-network.ts';
import { dialSlackMs } from '../instance/ask-instance.ts';
import { EtcdWitnesses } from './etcd-witnesses.ts';
import { type Finding, findTwin, glanceForTwin, type TwinSearch, type TwinSearchDeps } from './find-twin.ts';
import { FormerAddressCheck } from './former-address-check.ts';
import type { FormerUrlsFile } from './former-urls-file.ts';
import { HeldNetwork } from './held-network.ts';

export interface CopyCheckDeps extends TwinSearchDeps {
  readonly logger: Logger;
  readonly random: Random;
  readonly raft: { readonly leader: bigint };
  readonly formerUrls: Pick<FormerUrlsFile, 'hasAdvertisedUrls'>;
  readonly onFatal: (error: unknown) => void;
}

export interface CopyCheckOptions {
  readonly electionMs: number;
  /** It is empty if the member has no fixed peer port. */
  readonly advertisedUrls: readonly string[];
  readonly listenUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

/**
 * Holds back the raft messages of a starting member while its id may be in use elsewhere. A copy of a directory would
 * acknowledge entries and vote in the name of the original (docs/spec/start.md#a-new-address).
 *
 * The check runs if the member's own list has another address, and if another member knows it at another address. It
 * takes only a short look if the advertised address may lead to another machine, as after a clone with unchanged flags.
 */
export class CopyCheck implements CopyGate {
  /** The first check draws this number, by which the process recognizes its own responses. */
  processId: bigint | undefined;
  private readonly deps: CopyCheckDeps;
  private readonly options: CopyCheckOptions;
  private readonly witnesses: EtcdWitnesses;
  private network: HeldNetwork | undefined;
  /** It exists while the member may have started at a former address, and has not served. */
  private former: FormerAddressCheck | undefined;
  /** It is undefined once the member serves or stops, and if the member has no fixed address. */
  private checked: ReadonlySet<string> | undefined;
  /** The running check. It has URLs if another member has demanded it. */
  private running: { readonly demandedUrls?: readonly string[] } | undefined;

  constructor(deps: CopyCheckDeps, options: CopyCheckOptions) {
    this.deps = deps;
    this.options = options;
    this.witnesses = new EtcdWitnesses(deps, options);
    if (options.advertisedUrls.length > 0) this.checked = new Set([...options.advertisedUrls, ...this.listedUrls]);
    if (this.isMoved || this.isIndirect) this.running = {};
    if (this.isMoved) this.former = new FormerAddressCheck(deps);
  }

  /** Returns the network that the member must use. */
  guard(network: PeerNetwork): PeerNetwork {
    this.network = new HeldNetwork(network);
    if (this.running !== undefined) this.network.hold();
    return this.network;
  }

  /**
   * Tells whether raft gets a message that has arrived. A member without streams gets a message only at the URLs that
   * the sender lists for it. So the list leads here, although this member's own list may be too old for that. Beside a
   * member that knows other URLs, such a message proves nothing.
   */
  admits(message: Message): boolean {
    if (!this.witnesses.admits(message) || this.former?.admits(message) === false) return false;
    if (this.running === undefined) return true;
    if (this.running.demandedUrls !== undefined || this.former?.isInformed(message.from) === false) return false;
    this.release();
    return true;
  }

  start(): void {
    void this.run();
  }

  /** A majority has accepted this process, so it is the member from now on. */
  served(): void {
    this.checked = undefined;
    this.former = undefined;
    this.witnesses.end();
    this.release();
  }

  stop(): void {
    this.checked = undefined;
    this.former = undefined;
    this.witnesses.end();
    this.running = undefined;
  }

  checkedUrls(): readonly string[] | undefined {
    const { raft, memberId } = this.deps;
    return this.checked === undefined || raft.leader === memberId ? undefined : [...this.checked];
  }

  /** Returns the URLs at which this member knows another member: the listed ones, and those of its open stream. */
  knownUrls(id: bigint): readonly string[] {
    const listedUrls = this.deps.cluster.member(id)?.peerUrls ?? [];
    return [...new Set([...listedUrls, ...(this.network?.announcedUrls(id) ?? [])])];
  }

  /**
   * A held member opens no stream, although single requests reach it. A stream to a dead machine stays open for long.
   */
  hasStreamTo(id: bigint): boolean {
    return this.network?.announcedUrls(id) !== undefined && this.network.activeSince(id) !== undefined;
  }

  uncheckedUrls(senderId: bigint, checkedUrls: readonly string[]): readonly string[] {
    return this.knownUrls(senderId).filter((url) => !checkedUrls.includes(url));
  }

  refused(uncheckedUrls: readonly string[]): void {
    const checkedUrls = this.checkedUrls();
    if (this.running !== undefined || checkedUrls === undefined) return;
    // The refused request may be older than the last check.
    const demandedUrls = uncheckedUrls.filter((url) => !checkedUrls.includes(url));
    if (demandedUrls.length === 0) return;
    this.deps.logger.info('another member knows this member at other peer URLs', { 'known-peer-urls': demandedUrls });
    this.running = { demandedUrls };
    this.network?.hold();
    void this.run();
  }

  readsFromEtcd(id: bigint, url: string): void {
    this.witnesses.add(id, url);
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

  /** A member that listens at its advertised URLs has them for itself. */
  private get isIndirect(): boolean {
    const { advertisedUrls, listenUrls } = this.options;
    return advertisedUrls.some((url) => !listenUrls.includes(url)) && this.deps.cluster.members.length > 1;
  }

  private release(): void {
    this.running = undefined;
    this.network?.release();
  }

  private async search(search: TwinSearch): Promise<Finding> {
    if (!search.isDemanded && !this.isMoved) return glanceForTwin(this.deps, search);
    const finding = await findTwin(this.deps, search);
    if (search.isDemanded || finding.kind !== 'none' || finding.leadsHere) return finding;
    return (await this.former?.askVoters(search)) ?? finding;
  }

  private async run(): Promise<void> {
    const { deps, running } = this;
    if (running === undefined) return;
    const { advertisedUrls, clientUrls, electionMs } = this.options;
    this.processId ??= nextUint64(deps.random);
    const isDemanded = running.demandedUrls !== undefined;
    if (this.former !== undefined && !(await deps.formerUrls.hasAdvertisedUrls())) this.former = undefined;
    if (this.running !== running) return;
    const search = {
      isDemanded,
      isFormerAddress: this.former !== undefined,
      advertisedUrls,
      clientUrls,
      processId: this.processId,
      timeoutMs: electionMs + dialSlackMs,
      graceMs: electionMs / 4,
    };
    const warnings = new RateLimitedLogger(deps.clock, deps.logger);
    for (let round = 0; isDemanded || this.isMoved || this.isIndirect; round++) {
      const urls = running.demandedUrls ?? this.listedUrls;
      const finding = await this.search({ ...search, urls });
      if (this.checked === undefined) return;
      if (finding.kind === 'twin') return deps.onFatal(copyError([finding.url], finding.evidence));
      if (this.running !== running) return;
      if (finding.kind === 'none') {
        this.checked = new Set([...this.checked, ...finding.askedUrls]);
        break;
      }
      const fields = { 'listed-peer-urls': urls, 'advertised-peer-urls': advertisedUrls };
      const { reason, advice } = finding;
      // The first doubt often ends by itself, as when the member applies its log.
      if (round > 0)
        warnings.warn('', 'this member sends no raft message until it knows that its directory is no copy', {
          ...fields,
          reason,
          advice,
        });
      await delay(deps.clock, electionMs / 4);
      if (this.running !== running) return;
    }
    this.release();
  }
}
