import type { Clock, Logger, Timer } from '@quorate/base';
import { createMessage, type MemoryStorage, type Message, MessageType, type RawNode } from '@quorate/raft';
import type { PeerClient } from '@quorate/rafthttp';
import { type Cluster, type MemberInfo, memberIdText } from '@quorate/state-machine';
import type { MemberConfig } from '../../config/config.ts';
import type { MemberPart, RaftStatus } from '../../member/member-part.ts';
import { type LinearizableReads, readBarrier } from '../../replica/linearizable-reads.ts';
import type { PeerNetwork } from '../../replica/peer-network.ts';
import { otherPeerUrls } from '../bootstrap/first-start.ts';
import { replaceAdvice } from '../bootstrap/recovery-advice.ts';
import { type LogStatus, type LogStatusFile, oldClusterError, staleLogError } from './log-status.ts';
import { hasServed, MemberLists } from './member-lists.ts';

export interface LostLogGuardDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly peerClient: Pick<PeerClient, 'members'>;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly cluster: Cluster;
  readonly firstPeers: readonly MemberInfo[];
  readonly raftStorage: MemoryStorage;
  readonly logStatus: LogStatus;
  readonly logStatusFile: LogStatusFile;
  readonly replica: RaftStatus &
    Pick<LinearizableReads, 'linearizableRead'> & {
      mayCampaign: boolean;
      receive(message: Message): boolean;
      withNode(action: (node: RawNode) => void): void;
    };
  readonly network: () => Pick<PeerNetwork, 'send' | 'addRemote'>;
  /** The log has become complete. */
  readonly onComplete: () => void;
  readonly onFatal: (error: unknown) => void;
}

const { MsgApp, MsgAppResp, MsgHeartbeat, MsgPreVote, MsgPreVoteResp, MsgSnap, MsgTimeoutNow, MsgVote, MsgVoteResp } =
  MessageType;
/** The entries with which each member of a new cluster starts have this term. No leader has it. */
const bootstrapTerm = 1;
/** Raft repeats the messages that are dropped above this limit. */
const heldMessagesMax = 64;
const warningIntervalMs = 10_000;

const isVoteRequest = ({ type }: Message): boolean => type === MsgVote || type === MsgPreVote;
const isVoteResponse = ({ type }: Message): boolean => type === MsgVoteResp || type === MsgPreVoteResp;
const isFromLeader = ({ type }: Message): boolean => type === MsgApp || type === MsgHeartbeat || type === MsgSnap;
/** Every raft node answers a pre-vote for an empty log with its term, and changes nothing. */
const isTermProbe = ({ type, index }: Message): boolean => type === MsgPreVote && index === 0;

/**
 * Stands between the network and raft, and keeps a member that has lost its log out of elections and quorums until that is safe.
 * docs/decisions/0023 has the argument.
 *
 *     unverified ------------------------------------------------------------> complete ----> stale
 *         '----> lost ----(all others have told their term)----> recovering -----^
 */
export class LostLogGuard implements MemberPart {
  private readonly deps: LostLogGuardDeps;
  private readonly config: MemberConfig;
  private readonly lists: MemberLists;
  private status: LogStatus;
  /** While unverified: for each sender, the last term in which it knew nothing of an earlier run of this member. */
  private readonly verifiedTerms = new Map<bigint, number>();
  /** While unverified: messages that wait for the member list of their sender. */
  private held: Message[] = [];
  /** While lost: the members that got a probe, with their terms once they have responded. */
  private readonly probed = new Map<bigint, number | undefined>();
  private isReading = false;
  private isStopped = false;
  private timer: Timer | undefined;
  private warnedMs = Number.NEGATIVE_INFINITY;

  constructor(deps: LostLogGuardDeps, config: MemberConfig) {
    this.deps = deps;
    this.config = config;
    const isRestored =
      deps.logStatus.kind === 'complete' &&
      deps.cluster.members.length > 1 &&
      deps.raftStorage.firstIndex() > 1 &&
      this.hasOnlyBootstrapEntries() &&
      !this.hasOwnRecord();
    this.status = isRestored ? { kind: 'restored' } : deps.logStatus;
    this.enter(this.status);
    const knownMembers = () => [...deps.firstPeers, ...deps.cluster.members];
    const onList = (url: string, members: readonly MemberInfo[]) => this.handleList(url, members);
    this.lists = new MemberLists({ ...deps, knownMembers, onList }, otherPeerUrls(config));
  }

  /** The member publishes its client URLs only when this is true, so that until then they prove an earlier run. */
  get isComplete(): boolean {
    return this.status.kind === 'complete';
  }

  private get isUnverified(): boolean {
    return this.status.kind === 'unverified' || this.status.kind === 'restored';
  }

  start(): void {
    if (this.isComplete || this.status.kind === 'stale') return;
    this.timer = this.deps.clock.setTimer(this.config.electionMs, () => {
      this.warnOfWait();
      this.start();
    });
    this.lists.requestAll();
    this.maybeComplete();
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }

  entriesApplied(): void {
    if (this.isComplete) return;
    if (this.isUnverified && this.hasOwnRecord()) this.becomeLost();
    this.maybeComplete();
  }

  /** Passes a message to raft, holds it or drops it. Returns false when raft's queue is full. */
  receive(message: Message): boolean {
    return this.isStopped || !this.admits(message) || this.deps.replica.receive(message);
  }

  private admits(message: Message): boolean {
    const { status } = this;
    switch (status.kind) {
      case 'complete':
        return !this.rejectStranger(message) && !this.detectShortLog(message);
      case 'unverified':
      case 'restored':
        return !this.detectShortLog(message) && this.admitsUnverified(message);
      case 'lost':
        if (message.type === MsgPreVoteResp) this.recordTerm(message);
        return isTermProbe(message);
      case 'recovering':
        return isTermProbe(message) || this.admitsRecovering(message, status.lostTerm);
      case 'stale':
        return false;
      default:
        return status satisfies never;
    }
  }

  /** The only voter knows every member. Others belong to a cluster that this member has founded and then forgotten. */
  private rejectStranger({ from }: Message): boolean {
    const { replica, memberId } = this.deps;
    const { voters, learners } = replica.configuration;
    if (voters.length !== 1 || voters[0] !== memberId || from === memberId || learners.includes(from)) return false;
    this.warn(
      'ignored a member of another cluster with the same id; this member may have lost its data and started a new cluster',
      [from],
    );
    return true;
  }

  /** A leader's heartbeat commits only entries that this member has acknowledged. */
  private detectShortLog({ type, commit, term }: Message): boolean {
    if (type !== MsgHeartbeat) return false;
    const { raftStorage, replica, logStatusFile, memberId, onFatal } = this.deps;
    const lastIndex = raftStorage.lastIndex();
    if (commit <= lastIndex || term < replica.term) return false;
    if (!this.isComplete) {
      this.becomeLost();
      return true;
    }
    // Operators search for raft's words.
    const finding = `tocommit(${commit}) is out of range [lastIndex(${lastIndex})]. Was the raft log corrupted, truncated, or lost?`;
    const fail = () => onFatal(staleLogError(finding, this.config, memberId, logStatusFile.path));
    this.enter({ kind: 'stale' });
    logStatusFile.save(this.status).then(fail, fail);
    return true;
  }

  private admitsUnverified(message: Message): boolean {
    const { from, term } = message;
    if (!isVoteRequest(message) && !isVoteResponse(message) && !isFromLeader(message)) return true;
    if (this.isFirstElection(message)) this.verifiedTerms.set(from, term);
    if (term <= (this.verifiedTerms.get(from) ?? 0)) return true;
    if (this.held.push(message) > heldMessagesMax) this.held.shift();
    this.lists.requestAll();
    return false;
  }

  /** Tells whether the message shows that its sender has no entry of any leader, and so knows of no member that has served. */
  private isFirstElection(message: Message): boolean {
    if (isVoteRequest(message)) return message.logTerm <= bootstrapTerm;
    return isVoteResponse(message) && !message.reject && this.hasOnlyBootstrapEntries();
  }

  private hasOnlyBootstrapEntries(): boolean {
    const { raftStorage } = this.deps;
    return raftStorage.term(raftStorage.lastIndex()) <= bootstrapTerm;
  }

  private admitsRecovering(message: Message, lostTerm: number): boolean {
    const { type, from, term } = message;
    if (term <= lostTerm) {
      // This leader may count acknowledgements of the lost log. A higher term makes it step down.
      if (isFromLeader(message)) this.send(MsgAppResp, from, lostTerm + 1);
      return false;
    }
    if (!isVoteRequest(message))
      return type !== MsgTimeoutNow && !isVoteResponse(message) && !this.detectShortLog(message);
    // Of two voters, each has all committed entries, and needs the vote of the other.
    const voters = this.lists.others().filter(({ isLearner }) => !isLearner);
    if (voters.length === 0 || voters.some(({ id }) => id !== from)) return false;
    // Raft gets no ticks, so the lease of its last leader would never expire.
    this.deps.replica.withNode((node) => node.forgetLeader());
    return true;
  }

  private handleList(url: string, members: readonly MemberInfo[]): void {
    if (this.isStopped) return;
    if (this.status.kind === 'lost') this.probeTerms();
    if (!this.isUnverified) return;
    if (hasServed(members.find(({ id }) => id === this.deps.memberId))) {
      this.becomeLost();
      return;
    }
    const verified = this.held.filter(({ from }) => this.lists.urlsOf(from).includes(url));
    this.held = this.held.filter((message) => !verified.includes(message));
    for (const message of verified) {
      this.verifiedTerms.set(message.from, message.term);
      this.receive(message);
    }
  }

  private becomeLost(): void {
    if (this.status.kind === 'restored') {
      this.enter({ kind: 'stale' });
      this.deps.onFatal(oldClusterError(this.config));
      return;
    }
    this.deps.logger.warn(
      'this member has run before and has lost its log; it takes no part in elections until it has the data again',
      {
        'local-member-id': this.deps.memberId,
        'data-dir': this.config.dataDir,
      },
    );
    this.enterAndSave({ kind: 'lost' });
    this.probeTerms();
  }

  private probeTerms(): void {
    for (const { id, peerUrls } of this.lists.others()) {
      this.deps.network().addRemote(id, peerUrls);
      if (!this.probed.has(id)) this.probed.set(id, undefined);
    }
    for (const id of this.otherIds()) this.send(MsgPreVote, id, bootstrapTerm);
  }

  private recordTerm({ from, term }: Message): void {
    if (!this.probed.has(from)) return;
    this.probed.set(from, Math.max(term, this.probed.get(from) ?? 0));
    if (this.otherIds().length === 0 || this.silentIds().length > 0) return;
    const lostTerm = Math.max(...[...this.probed.values()].map((each) => each ?? 0));
    this.enterAndSave({ kind: 'recovering', lostTerm });
  }

  private otherIds(): bigint[] {
    return [...new Set(this.lists.others().map(({ id }) => id))];
  }

  private silentIds(): bigint[] {
    return this.otherIds().filter((id) => this.probed.get(id) === undefined || !this.lists.hasListOf(id));
  }

  private maybeComplete(): void {
    const { kind } = this.status;
    if (this.isReading || this.deps.replica.leader === 0n || (!this.isUnverified && kind !== 'recovering')) return;
    this.isReading = true;
    this.complete().then(() => {
      this.isReading = false;
    }, this.deps.onFatal);
  }

  /** After a linearizable read the log has every entry that was committed before it. */
  private async complete(): Promise<void> {
    const { status } = this;
    const { replica, logStatusFile, logger, onComplete } = this.deps;
    const isCurrent = () => this.status === status && !this.isStopped;
    if ((await readBarrier(replica)) !== undefined || !isCurrent()) return;
    await logStatusFile.save({ kind: 'complete' });
    if (!isCurrent()) return;
    if (status.kind === 'recovering') logger.warn('this member has its data again, and takes part in elections');
    this.enter({ kind: 'complete' });
    onComplete();
  }

  private enter(status: LogStatus): void {
    this.status = status;
    this.held = [];
    this.probed.clear();
    this.deps.replica.mayCampaign = this.isComplete || this.isUnverified;
  }

  private enterAndSave(status: LogStatus): void {
    this.enter(status);
    this.deps.logStatusFile.save(status).catch(this.deps.onFatal);
  }

  private hasOwnRecord(): boolean {
    return hasServed(this.deps.cluster.member(this.deps.memberId));
  }

  private send(type: MessageType, to: bigint, term: number): void {
    this.deps.network().send([createMessage({ type, from: this.deps.memberId, to, term })]);
  }

  private warnOfWait(): void {
    const { kind } = this.status;
    if (kind === 'lost')
      this.warn('this member has lost its log, and waits until all other members run', this.silentIds());
    else if (kind === 'recovering' && this.deps.replica.leader === 0n) {
      this.warn('this member has lost its log, and waits until the other members elect a leader', this.otherIds());
    } else if (this.held.length === heldMessagesMax) {
      this.warn(
        'this member starts for the first time, and waits until it can connect to the peer URLs of members that contact it',
        [...new Set(this.held.map(({ from }) => from))],
      );
    }
  }

  private warn(text: string, ids: readonly bigint[]): void {
    const { clock, logger, memberId } = this.deps;
    if (clock.nowMs() - this.warnedMs < warningIntervalMs) return;
    this.warnedMs = clock.nowMs();
    const alone = 'If a majority is lost for good, start the member with the newest data with --force-new-cluster.';
    logger.warn(text, {
      'remote-member-ids': ids.map(memberIdText),
      advice: `${replaceAdvice(this.config, memberId)} ${alone}`,
    });
  }
}
