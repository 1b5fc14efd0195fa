import { fullDiskProblem } from '@quorate/api';
import { type Clock, type Logger, PeriodicTask } from '@quorate/base';
import type { Backend } from '@quorate/storage';
import type { MemberPart } from '../contracts/member-part.ts';
import type { Condition, ServingState } from '../contracts/serving-state.ts';
import type { MemberReplica } from '../replica/member-replica.ts';
import type { OpenStreams } from '../services/member-context.ts';

export interface StallMonitorDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly replica: MemberReplica;
  readonly serving: ServingState;
  readonly streams: OpenStreams;
  readonly backend: () => Pick<Backend, 'commitSinceMs' | 'lastCommitMs' | 'isFull'>;
  readonly isDiskFull: () => boolean;
  readonly appliedIndex: () => number;
  /** Starts a transfer of the leadership. */
  readonly moveLeader: (to: bigint) => Promise<unknown>;
}

/** The times in milliseconds after which a wait counts as trouble. */
function limitsOf(electionMs: number) {
  return {
    /** A disk is slow. */
    slowMs: Math.max(1500, electionMs),
    /** The member is stalled if it has not applied an entry that was committed this long ago. */
    stallMs: Math.max(3000, 2 * electionMs),
    /** A sync or a commit hangs, so that a write would time out. */
    hangMs: Math.max(5000, 3 * electionMs),
  };
}

/** Watches the disks and the progress of the member, and decides whether it can serve and lead. */
export class StallMonitor implements MemberPart {
  private readonly deps: StallMonitorDeps;
  private readonly heartbeatMs: number;
  private readonly limits: ReturnType<typeof limitsOf>;
  private readonly task: PeriodicTask;
  /** A commit index of the cluster that this member has not applied, and when it was noticed. */
  private behind: { readonly index: number; readonly sinceMs: number } | undefined;
  /** The commit index of this member, and since when later entries have waited. */
  private uncommitted = { index: 0, sinceMs: 0 };
  /** A stalled member serves again from this time on, unless it falls behind before. */
  private recoveredMs = 0;
  private isMoving = false;
  private checkedMs = Number.POSITIVE_INFINITY;

  constructor(deps: StallMonitorDeps, options: { readonly heartbeatMs: number; readonly electionMs: number }) {
    this.deps = deps;
    this.heartbeatMs = options.heartbeatMs;
    this.limits = limitsOf(options.electionMs);
    this.task = new PeriodicTask(deps.clock, this.limits.stallMs / 6, () => this.check(), 'approximate');
  }

  start(): void {
    this.task.start();
  }

  stop(): void {
    this.task.stop();
  }

  private check(): void {
    const { clock, replica, serving } = this.deps;
    const { slowMs, stallMs, hangMs } = this.limits;
    const { commitSinceMs, lastCommitMs = 0, isFull } = this.deps.backend();
    const nowMs = clock.nowMs();
    // After a pause of this member, results of its disk and messages of the others may still wait for the event loop.
    // So the member skips one check.
    const wasPaused = nowMs - this.checkedMs > slowMs;
    this.checkedMs = wasPaused ? Number.POSITIVE_INFINITY : nowMs;
    if (wasPaused) return;
    const syncMs = nowMs - (replica.syncSinceMs ?? nowMs);
    const commitMs = nowMs - (commitSinceMs ?? nowMs);
    const isBlocked = isFull === true && commitMs >= stallMs;
    const isSuspect = syncMs > this.heartbeatMs || commitMs > slowMs || serving.kind === 'stalled';
    if (isSuspect && !replica.isLeader) replica.probeCommitIndex();
    const behindMs = this.measureLag(nowMs, isSuspect);
    if (behindMs > slowMs || isBlocked) this.recoveredMs = nowMs + slowMs;
    const cannotApply = behindMs >= stallMs || isBlocked || (serving.kind === 'stalled' && nowMs < this.recoveredMs);
    let reason: string | undefined;
    const isDiskFull = this.deps.isDiskFull();
    if (isDiskFull) reason = fullDiskProblem;
    else if (syncMs >= hangMs) reason = 'a sync of the log hangs';
    else if (isBlocked) reason = 'a commit of the database hangs';
    else if (cannotApply) reason = 'the disk is too slow to apply the committed entries';
    const waitedMs = this.measureCommits(nowMs);
    if (waitedMs >= hangMs) reason ??= 'a majority of the members does not store entries';
    // The only voter must campaign at once, because reads need a leader.
    const leavesToOthers = isDiskFull && replica.configuration.voters.length > 1;
    // A leader that says so keeps its followers from sending their clients to it.
    replica.candidacy.setObstacle(
      'hanging-disk',
      reason !== undefined && (replica.isLeader || syncMs >= hangMs || cannotApply || leavesToOthers),
    );
    replica.candidacy.hasSlowDisk = Math.max(syncMs, commitMs, lastCommitMs) > slowMs;
    if (reason === undefined) this.report({ kind: 'serving' });
    else this.report({ kind: cannotApply && this.canOthersServe(nowMs) ? 'stalled' : 'unhealthy', reason });
    if (replica.isLeader && (isDiskFull || isBlocked || commitMs >= hangMs)) this.handOver();
  }

  /** Returns for how long this member has not applied an entry that it knows to be committed. */
  private measureLag(nowMs: number, isSuspect: boolean): number {
    const applied = this.deps.appliedIndex();
    const { index } = this.deps.replica.confirmedIndex;
    if (this.behind !== undefined && applied >= this.behind.index) this.behind = undefined;
    if (isSuspect && index > applied) this.behind ??= { index, sinceMs: nowMs };
    return nowMs - (this.behind?.sinceMs ?? nowMs);
  }

  /**
   * Returns for how long the log has had entries after a commit index that does not advance. A follower may only be
   * behind, for example while it waits for a snapshot. So it asks the leader for the commit index of the cluster.
   */
  private measureCommits(nowMs: number): number {
    const { replica } = this.deps;
    const { committedIndex: index, lastIndex, leader, confirmedIndex } = replica;
    if (index !== this.uncommitted.index || index === lastIndex || leader === 0n || confirmedIndex.index > index)
      this.uncommitted = { index: index === lastIndex ? -1 : index, sinceMs: nowMs };
    const waitedMs = nowMs - this.uncommitted.sinceMs;
    if (waitedMs > this.limits.slowMs && !replica.isLeader) replica.probeCommitIndex();
    return waitedMs;
  }

  /** Tells whether another member leads with a quorum, and has no such trouble. An election changes nothing. */
  private canOthersServe(nowMs: number): boolean {
    const { isLeader, leader, confirmedIndex } = this.deps.replica;
    return !isLeader && nowMs - confirmedIndex.atMs < this.limits.hangMs && this.deps.replica.canLead(leader);
  }

  private report(condition: Condition): void {
    const { logger, replica, serving, streams } = this.deps;
    if (!serving.report(condition)) return;
    if (condition.kind === 'serving') logger.info('this member serves normally again');
    else if (condition.kind === 'unhealthy') logger.warn('this member is unhealthy', { reason: condition.reason });
    else {
      logger.error('this member is stalled, and sends its clients to other members', { reason: condition.reason });
      streams.memberStalled();
      replica.failUnstarted('MemberStalled');
    }
  }

  private handOver(): void {
    const { logger, replica, moveLeader } = this.deps;
    const isDiskFull = this.deps.isDiskFull();
    // A slow disk is better than a full one.
    const to = this.isMoving ? undefined : replica.successorsAmong().find((id) => isDiskFull || replica.isFit(id));
    const cause = isDiskFull ? 'the disk is full' : 'the database is stalled';
    if (to === undefined) return;
    logger.warn(`${cause}, so this leader transfers the leadership`, { 'transferee-member-id': to });
    this.isMoving = true;
    void moveLeader(to).then(() => {
      this.isMoving = false;
    });
  }
}
