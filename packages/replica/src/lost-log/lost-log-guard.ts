import type { Clock, Logger, Timer } from '@quorate/base';
import { createMessage, type MemoryStorage, type Message, MessageType } from '@quorate/raft';
import type { Candidacy } from '../loop/candidacy.ts';
import { readBarrier } from '../loop/linearizable-reads.ts';
import type { Replica } from '../loop/replica.ts';
import { isTermProbe } from '../loop/working-voters.ts';
import type { LogStatus, LogStatusFile } from './log-status.ts';
import { type ListedMember, MemberLists, type MemberListsDeps } from './member-lists.ts';

export interface LostLogGuardDeps extends Pick<MemberListsDeps, 'memberId' | 'fetchMembers'> {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns the members after the applied entries. */
  readonly members: () => readonly ListedMember[];
  /** The other members at a first start, which the log does not list yet. */
  readonly firstPeers: readonly ListedMember[];
  readonly raftStorage: MemoryStorage;
  readonly logStatus: LogStatus;
  readonly logStatusFile: LogStatusFile;
  readonly replica: Pick<
    Replica<unknown, unknown>,
    | 'leader'
    | 'term'
    | 'isLeader'
    | 'lastIndex'
    | 'hasForgotten'
    | 'network'
    | 'receive'
    | 'withNode'
    | 'linearizableRead'
    | 'whenLogDurable'
  > & { readonly candidacy: Pick<Candidacy, 'setObstacle'> };
  /** Asks the other members for their data. A warning prints the result beside its advice. */
  readonly describeMembers?: () => Promise<string>;
  /** The log has become complete. */
  readonly onComplete: () => void;
  readonly onFatal: (error: unknown) => void;
}

export interface LostLogGuardOptions {
  readonly electionMs: number;
  readonly dataDir: string;
  /** The configured URLs of the other members. */
  readonly peerUrls: readonly string[];
  /** Tells the operator what to do if the member waits for ever. */
  readonly advice: string;
  /** Tells the operator how to choose between two histories with the same identity. */
  readonly conflictAdvice: string;
  /** Returns the error for a log that lacks acknowledged entries. */
  readonly staleLogError: (finding: string) => Error;
  /**
   * Returns the error for a restored log that meets the cluster from before the restore. Only an application with
   * restores has it.
   */
  readonly oldClusterError?: () => Error;
}

const { MsgApp, MsgAppResp, MsgHeartbeat, MsgPreVote, MsgPreVoteResp, MsgSnap, MsgTimeoutNow, MsgVote, MsgVoteResp } =
  MessageType;
/** The entries with which each member of a new cluster starts have this term. No leader has it. */
const bootstrapTerm = 1;
/** Raft repeats the messages that are dropped above this limit. */
const heldMessagesMax = 64;
/** A majority of former directories can elect a leader that lacks acknowledged writes. */
const formerDirectoryAdvice =
  'This member now has the data of the running cluster. If a volume was not mounted, delete nothing on that volume, and check that the cluster has your data. ' +
  'If the cluster has your data, the files on the volume are outdated. Never start the member with those files.';
const warningIntervalMs = 10_000;

const isVoteRequest = ({ type }: Message): boolean => type === MsgVote || type === MsgPreVote;
const isVoteResponse = ({ type }: Message): boolean => type === MsgVoteResp || type === MsgPreVoteResp;
const isFromLeader = ({ type }: Message): boolean => type === MsgApp || type === MsgHeartbeat || type === MsgSnap;

/**
 * Stands between the network and raft, and keeps a member that has lost its log out of elections and quorums until that
 * is safe. docs/decisions/0023 has the argument.
 *
 *     unverified ------------------------------------------------------------> complete ----> stale
 *         '----> lost ----(all others have told their term)----> recovering -----^
 */
export class LostLogGuard {
  private readonly deps: LostLogGuardDeps;
  private readonly options: LostLogGuardOptions;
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

  constructor(deps: LostLogGuardDeps, options: LostLogGuardOptions) {
    this.deps = deps;
    this.options = options;
    this.status = deps.logStatus;
    this.enter(this.status);
    const knownMembers = () => [...deps.firstPeers, ...deps.members()];
    const onList = (url: string, members: readonly ListedMember[]) => this.handleList(url, members);
    this.lists = new MemberLists(
      { memberId: deps.memberId, fetchMembers: deps.fetchMembers, knownMembers, onList },
      options.peerUrls,
    );
  }

  /**
   * The member records that it has served only when this is true, so that until then such a record proves an earlier
   * run.
   */
  get isComplete(): boolean {
    return this.status.kind === 'complete';
  }

  /** Tells whether the member knows that it has lost its log, and does not have it back yet. */
  get isRecovering(): boolean {
    return this.status.kind === 'lost' || this.status.kind === 'recovering';
  }

  private get isUnverified(): boolean {
    return this.status.kind === 'unverified' || this.status.kind === 'restored';
  }

  start(): void {
    if (this.isComplete || this.status.kind === 'stale') return;
    this.timer = this.deps.clock.setTimer(this.options.electionMs, () => {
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
        return !this.rejectStranger(message) && !this.rejectUnknownEntries(message) && !this.detectShortLog(message);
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

  private rejectStranger({ from }: Message): boolean {
    if (!this.deps.replica.hasForgotten(from)) return false;
    this.warn(
      'ignored a member of another cluster with the same id; this member may have lost its data and started a new cluster',
      [from],
      this.options.conflictAdvice,
    );
    return true;
  }

  /**
   * A follower acknowledges only entries of its leader, unless it has committed them in another history. That happens
   * after a majority has gone back to old disks. Raft would crash, and neither side is known to be right.
   */
  private rejectUnknownEntries({ type, reject, index, term, from }: Message): boolean {
    const { replica } = this.deps;
    if (type !== MsgAppResp || reject || index <= replica.lastIndex) return false;
    if (!replica.isLeader || term !== replica.term) return false;
    this.warn(
      'a member has committed entries that this leader lacks, so the leader changes nothing on it; disks may have gone back to old images',
      [from],
      this.options.conflictAdvice,
    );
    return true;
  }

  /** A leader's heartbeat commits only entries that this member has acknowledged. */
  private detectShortLog({ type, commit, term }: Message): boolean {
    if (type !== MsgHeartbeat) return false;
    const { raftStorage, replica, logStatusFile, onFatal } = this.deps;
    const lastIndex = raftStorage.lastIndex();
    if (commit <= lastIndex || term < replica.term) return false;
    if (!this.isComplete) {
      this.becomeLost();
      return true;
    }
    // Operators search for raft's words.
    const finding = `tocommit(${commit}) is out of range [lastIndex(${lastIndex})]. Was the raft log corrupted, truncated, or lost?`;
    const fail = () => onFatal(this.options.staleLogError(finding));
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

  /**
   * Tells whether the message shows that its sender has no entry of any leader, and so knows of no member that has
   * served.
   */
  private isFirstElection(message: Message): boolean {
    if (isVoteRequest(message)) return message.logTerm <= bootstrapTerm;
    return isVoteResponse(message) && !message.reject && this.hasOnlyBootstrapEntries();
  }

  private hasOnlyBootstrapEntries(): boolean {
    return this.lastLogTerm() <= bootstrapTerm;
  }

  private lastLogTerm(): number {
    const { raftStorage } = this.deps;
    return raftStorage.term(raftStorage.lastIndex());
  }

  private admitsRecovering(message: Message, lostTerm: number): boolean {
    const { type, from, term } = message;
    if (term <= lostTerm) {
      if (!isFromLeader(message)) return false;
      // This leader may count acknowledgements of the lost log. A higher term makes it step down.
      this.send(MsgAppResp, from, lostTerm + 1);
      // Otherwise no member would campaign for an election timeout. A leader of an earlier term is already replaced.
      if (term === lostTerm) this.send(MsgTimeoutNow, from, lostTerm + 1);
      return false;
    }
    if (!isVoteRequest(message))
      return type !== MsgTimeoutNow && !isVoteResponse(message) && !this.detectShortLog(message);
    // The candidate may need this member, which may have entries that the last leader lost in a crash.
    if (this.lastLogTerm() > lostTerm) this.completeAfterSync(this.status).catch(this.deps.onFatal);
    // Of two voters, each has all committed entries, and needs the vote of the other.
    const voters = this.lists.others().filter(({ isLearner }) => !isLearner);
    if (voters.length === 0 || voters.some(({ id }) => id !== from)) return false;
    // Only the candidate can have been the last leader, so the vote need not wait for the end of that leader's lease.
    this.deps.replica.withNode((node) => node.forgetLeader());
    return true;
  }

  private handleList(url: string, members: readonly ListedMember[]): void {
    if (this.isStopped) return;
    if (this.status.kind === 'lost') this.probeTerms();
    if (!this.isUnverified) return;
    if (this.hasOwnRecord(members)) {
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
    const { oldClusterError } = this.options;
    if (this.status.kind === 'restored' && oldClusterError !== undefined) {
      this.enter({ kind: 'stale' });
      this.deps.onFatal(oldClusterError());
      return;
    }
    this.deps.logger.warn(
      'this member has run before and has lost its log; it takes no part in elections until it has the data again',
      {
        'local-member-id': this.deps.memberId,
        'data-dir': this.options.dataDir,
      },
    );
    this.enterAndSave({ kind: 'lost' });
    this.probeTerms();
  }

  private probeTerms(): void {
    for (const { id, peerUrls } of this.lists.others()) {
      this.deps.replica.network.addRemote(id, peerUrls);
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
    this.completeAfterRead().then(() => {
      this.isReading = false;
    }, this.deps.onFatal);
  }

  /** After a linearizable read, the log has every entry that was committed before the read. */
  private async completeAfterRead(): Promise<void> {
    const { status } = this;
    if ((await readBarrier(this.deps.replica)) === undefined) await this.completeAfterSync(status);
  }

  /** Ends `status`, in which the log has received all entries that this member may have helped to commit. */
  private async completeAfterSync(status: LogStatus): Promise<void> {
    const { replica, logStatusFile, logger, onComplete } = this.deps;
    const isCurrent = () => this.status === status && !this.isStopped;
    if (!isCurrent()) return;
    await replica.whenLogDurable();
    if (!isCurrent()) return;
    await logStatusFile.save({ kind: 'complete' });
    if (!isCurrent()) return;
    if (status.kind === 'recovering')
      logger.warn('this member has its data again, and takes part in elections', { advice: formerDirectoryAdvice });
    this.enter({ kind: 'complete' });
    onComplete();
  }

  private enter(status: LogStatus): void {
    this.status = status;
    this.held = [];
    this.probed.clear();
    this.deps.replica.candidacy.setObstacle('incomplete-log', !this.isComplete && !this.isUnverified);
  }

  private enterAndSave(status: LogStatus): void {
    this.enter(status);
    this.deps.logStatusFile.save(status).catch(this.deps.onFatal);
  }

  private hasOwnRecord(members = this.deps.members()): boolean {
    return members.some(({ id, hasServed }) => hasServed && id === this.deps.memberId);
  }

  private send(type: MessageType, to: bigint, term: number): void {
    this.deps.replica.network.send([createMessage({ type, from: this.deps.memberId, to, term })]);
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

  private warn(text: string, ids: readonly bigint[], advice = this.options.advice): void {
    const { clock, logger, describeMembers, onFatal } = this.deps;
    if (clock.nowMs() - this.warnedMs < warningIntervalMs) return;
    this.warnedMs = clock.nowMs();
    const fields = { 'remote-member-ids': ids.map((id) => id.toString(16)) };
    const { status } = this;
    const log = (evidence: string) => {
      if (this.status === status && !this.isStopped) logger.warn(text, { ...fields, evidence, advice });
    };
    if (describeMembers === undefined) logger.warn(text, { ...fields, advice });
    else describeMembers().then(log, onFatal);
  }
}
