import { checkPeerUrls } from '@quorate/api';
import type { Clock, Timer } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import type { EntrySample } from '@quorate/recovery';
import { type Cluster, hasServed, type MemberInfo } from '@quorate/state-machine';
import { areCompatible, type Instance, instanceText, isBeginning } from '@quorate/storage';
import { askInstance, dialSlackMs } from './ask-instance.ts';
import type { Candidate } from './candidate.ts';
import type { ClusterInstance } from './cluster-instance.ts';
import { type AppliedLog, sampleEntries } from './entry-samples.ts';
import type { InstanceReport } from './instance-protocol.ts';
import { compareLogs, findOtherHistory } from './judge-instance.ts';
import type { OtherHistories } from './other-histories.ts';
import type { SuccessorCheck } from './successor-check.ts';

/** The member, as the parts for its instance see it. */
export interface InstanceDeps extends AppliedLog {
  readonly clock: Clock;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly cluster: Pick<Cluster, 'members' | 'member' | 'isRemoved'>;
  readonly raft: { readonly leader: bigint; readonly isLeader: boolean; hasForgotten(id: bigint): boolean };
  readonly instance: ClusterInstance;
  readonly successors: Pick<SuccessorCheck, 'heard' | 'met'>;
  readonly revision: () => number;
  /** Returns the last entry of the log. */
  readonly lastEntry: () => { readonly index: number; readonly term: number };
  /** Resolves with true once this member has applied all that was committed before the call. */
  readonly catchUp: () => Promise<boolean>;
}

export interface InstanceMonitorDeps extends InstanceDeps {
  readonly peerClient: Pick<PeerClient, 'instance'>;
  /** The other members at a first start, which the log does not list yet. */
  readonly firstPeers: readonly MemberInfo[];
  readonly others: OtherHistories;
  /** Tells whether the log has entries of a leader. */
  readonly hasFollowed: () => boolean;
  readonly isConnected: (id: bigint) => boolean;
  /** Has no effect before the member has published its attributes. */
  readonly propose: (candidate: Candidate) => void;
}

type State = { readonly kind: 'new' | 'asking' | 'stopped' } | { readonly kind: 'pausing'; readonly timer: Timer };
type Report = InstanceReport & { readonly url: string };

/** The number of refused senders that one round asks. */
const refusedUrlsMax = 32;
/** The pause between two rounds while members lack an id or run etcd. A refused request shortens it. */
const pauseElections = 3;

/**
 * Asks other members for their instance: to adopt its id, to find that none has one, and to report those with another
 * history.
 */
export class InstanceMonitor {
  private readonly deps: InstanceMonitorDeps;
  private readonly electionMs: number;
  private readonly refusedUrls = new Set<string>();
  private state: State = { kind: 'new' };
  private isHurried = false;
  /** The last requests that the directory had before this start. */
  private readonly firstSamples: readonly EntrySample[];

  constructor(deps: InstanceMonitorDeps, { electionMs }: { readonly electionMs: number }) {
    this.deps = deps;
    this.electionMs = electionMs;
    this.firstSamples = sampleEntries(deps);
  }

  start(): void {
    void this.run();
  }

  stop(): void {
    this.enter({ kind: 'stopped' });
  }

  /** This member has refused a request from these URLs. */
  refused(urls: readonly string[]): void {
    const known = this.deps.others.members;
    const fresh = (checkPeerUrls(urls) ?? []).filter((url) => !known.some((member) => member.url === url));
    for (const url of fresh) if (this.refusedUrls.size < refusedUrlsMax) this.refusedUrls.add(url);
    if (fresh.length > 0) this.hurry();
  }

  /** Starts the next round soon. */
  hurry(): void {
    if (this.isHurried) return;
    this.isHurried = true;
    if (this.state.kind === 'pausing') this.pause();
  }

  /** Tells whether this member has found the instance to be another history than its own. */
  objectsTo(instance: Instance): boolean {
    return this.deps.others.members.some((other) => instanceText(other.instance) === instanceText(instance));
  }

  /**
   * Asks these members whether this one has committed entries that they lack. It also works after this member has
   * failed.
   */
  async hasForked(urls: readonly string[]): Promise<boolean> {
    const appliedIndex = this.deps.appliedIndex();
    const { current } = this.deps.instance;
    const reports = await this.askAll(urls, true);
    return reports.some(
      (report) => areCompatible(current, report.instance) && compareLogs({ appliedIndex }, report) === 'different',
    );
  }

  private enter(state: State): void {
    if (this.state.kind === 'pausing') this.state.timer.cancel();
    this.state = state;
  }

  private pause(): void {
    const pauseMs = this.isHurried ? this.electionMs / 10 : pauseElections * this.electionMs;
    this.enter({ kind: 'pausing', timer: this.deps.clock.setTimer(pauseMs, () => void this.run(), 'approximate') });
  }

  private async run(): Promise<void> {
    this.enter({ kind: 'asking' });
    this.isHurried = false;
    await this.askOnce();
    if (this.state.kind === 'asking') this.pause();
  }

  private async askOnce(): Promise<void> {
    const { instance, appliedIndex } = this.deps;
    const [before, index] = [instance.current, appliedIndex()];
    const urls = this.urlsToAsk();
    let reports = await this.askAll(urls, false);
    // Only a decision about the id is worth a linearizable read on each member.
    const mayAdopt = before.id === undefined && reports.some((report) => report.instance.id !== undefined);
    if (mayAdopt || this.mayPropose(reports)) reports = await this.askAll(urls, true);
    if (this.state.kind === 'stopped') return;
    if (instance.current !== before) this.isHurried = true;
    else if (!this.mayPropose(reports)) await this.conclude(reports, index);
    else if (reports.every((report) => report.hasCaughtUp && report.appliedIndex >= index))
      this.deps.propose(instance.laterCandidate(index));
  }

  /**
   * Tells whether all members say that they have no id. One that is silent, or runs etcd for now, may have an id in its
   * directory.
   */
  private mayPropose(reports: readonly Report[]): boolean {
    const { instance, cluster, memberId, raft } = this.deps;
    if (instance.current.id !== undefined || !raft.isLeader) return false;
    return (
      cluster.members.every(({ id }) => id === memberId || reports.some((report) => report.memberId === id)) &&
      reports.every((report) => areCompatible(instance.current, report.instance))
    );
  }

  private async conclude(reports: readonly Report[], appliedIndex: number): Promise<void> {
    const { instance, cluster, memberId, others, raft, revision } = this.deps;
    const isForgotten = (report: Report) => raft.hasForgotten(report.memberId);
    // Until it leads, the member may still replay the entries that have added the others.
    if (instance.current.id === undefined && !raft.isLeader && reports.some(isForgotten)) return;
    const past = { hasServed: hasServed(cluster.member(memberId)), hasFollowed: this.deps.hasFollowed() };
    const own = { instance: instance.current, appliedIndex, ...past };
    // The members of one instance have one log, but each keeps another part of it.
    const logOf = ({ instance: { id }, log }: Report) =>
      log === 'unknown' && reports.some((each) => each.instance.id === id && each.log === 'same') ? 'same' : log;
    const judged = reports.map((report) => ({
      ...report,
      evidence: findOtherHistory({ ...own, leadsWithoutOther: isForgotten(report) }, { ...report, log: logOf(report) }),
    }));
    const offers = judged.filter((report) => report.instance.id !== undefined);
    // One member with evidence speaks for its whole instance, because the others may know less.
    const accepted = offers
      .filter((offer) => offers.every((each) => each.instance.id !== offer.instance.id || each.evidence === undefined))
      .filter((offer) => !this.mayBeLeftBehind(offer));
    const isAmbiguous = new Set(accepted.map((offer) => offer.instance.id)).size > 1;
    if (isAmbiguous) for (const offer of accepted) offer.evidence = 'this member could join more than one history';
    const found = judged.flatMap(({ evidence, ...report }) => (evidence === undefined ? [] : { ...report, evidence }));
    others.update(found, own.instance, revision());
    if (isAmbiguous || accepted[0] === undefined) return;
    instance.adopt(accepted[0].instance);
    for (const offer of accepted) instance.confirm(offer.memberId);
    await instance.whenSaved();
    // The next round lets the others confirm this member.
    if (own.instance.id === undefined) this.isHurried = true;
  }

  /**
   * Tells whether the report comes from an unlisted member without a majority, which knows an earlier directory of this
   * one. The listed members may have lost their directories too, and then begin another history with this one.
   */
  private mayBeLeftBehind({ memberId, standing, hasCaughtUp }: Report): boolean {
    const isListed = this.listedMembers().some(({ id }) => id === memberId);
    return isBeginning(this.deps.instance.current) && !isListed && !hasCaughtUp && standing === 'confirmed';
  }

  private listedMembers(): readonly MemberInfo[] {
    const { cluster, memberId, firstPeers } = this.deps;
    return cluster.member(memberId) === undefined ? [...firstPeers, ...cluster.members] : cluster.members;
  }

  private urlsToAsk(): string[] {
    const { instance, memberId, others, raft, isConnected } = this.deps;
    const { confirmedIds } = instance.record;
    const isSettled = (id: bigint) => confirmedIds.includes(id) && isConnected(id) && raft.leader !== 0n;
    const open = this.listedMembers().filter(({ id }) => id !== memberId && !isSettled(id));
    const urls = [
      ...open.flatMap(({ peerUrls }) => peerUrls),
      ...others.members.map(({ url }) => url),
      ...this.refusedUrls,
    ];
    this.refusedUrls.clear();
    return [...new Set(urls)];
  }

  /** Returns the reports of the members with this cluster id. etcd and silent members have none. */
  private async askAll(urls: readonly string[], catchesUp: boolean): Promise<Report[]> {
    const { clusterId } = this.deps;
    const samples = catchesUp ? [...this.firstSamples, ...sampleEntries(this.deps)] : [];
    const ask = async (url: string): Promise<Report[]> => {
      const report = await askInstance(this.deps, url, this.electionMs + dialSlackMs, { catchesUp, samples });
      if (report === undefined) return [];
      this.deps.successors.heard(report);
      return [{ ...report, url }];
    };
    const reports = await Promise.all(urls.map((url) => ask(url).catch(() => [])));
    return reports.flat().filter((report) => report.clusterId === clusterId);
  }
}
