import type { Clock, Logger, Timer } from '@quorate/base';
import type { RawNode } from '@quorate/raft';
import type { Candidacy } from './candidacy.ts';
import type { ReplicaOptions } from './contract.ts';
import { ElectionTimer } from './election-timer.ts';
import type { Failover } from './failover.ts';
import type { LeaderContact } from './leader-contact.ts';
import type { Priorities } from './priorities.ts';
import { ReluctantLeader } from './reluctant-leader.ts';
import type { ReplicaMetrics } from './replica-metrics.ts';
import type { ReplicaRole } from './replica-role.ts';
import { type OwnDelays, SpeedMeter } from './speed-meter.ts';
import { type Handover, StalledDisk } from './stalled-disk.ts';
import { Watchdog } from './watchdog.ts';
import type { WorkingVoters } from './working-voters.ts';

export interface TickerDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Pick<ReplicaMetrics, 'stalled' | 'heartbeatsLate'>;
  readonly node: RawNode;
  readonly role: ReplicaRole;
  readonly candidacy: Candidacy;
  readonly failover: Pick<Failover, 'tick'>;
  readonly voters: WorkingVoters;
  readonly leaderContact: LeaderContact;
  readonly priorities: Priorities;
  /** Returns when the sync in flight began; undefined when there is none. */
  readonly syncSinceMs: () => number | undefined;
  readonly stepReceivedMessages: () => void;
  /** Returns the voters that can take over the leadership, the best first. */
  readonly successors: () => readonly bigint[];
  readonly beforeHeartbeats: () => void;
  /** The ticker calls it after each tick of raft. */
  readonly onTick: (nowMs: number) => void;
  readonly onFatal: (error: unknown) => void;
}

/** A member that is alone sends no heartbeats, so it ticks this many times less often while its log is at rest. */
const restIntervals = 5;
/** Peers close a stream after five seconds of silence, which may begin up to two seconds before a suspension. */
const suspendedMsMin = 3_000;
/** After a suspension, the connection to the leader must last this long before the member trusts it. */
const steadyMs = 250;
/** The member waits at most this long for such a connection. */
const reconnectMsMax = 2_000;

/** Advances raft's logical clock once in each heartbeat interval. */
export class Ticker {
  /** The time of the last tick. Timeouts that need no better precision use it instead of the clock. */
  lastTickMs: number;
  private readonly deps: TickerDeps;
  private readonly options: ReplicaOptions;
  private readonly meter: SpeedMeter;
  private readonly elections: ElectionTimer;
  private readonly watchdog: Watchdog;
  private readonly stalledDisk: StalledDisk;
  private readonly reluctantLeader: ReluctantLeader;
  private handover: Handover | undefined;
  private timer: Timer | undefined;
  /** The present pause is this much longer than a heartbeat interval. */
  private restMs = 0;
  private resumedMs = Number.NEGATIVE_INFINITY;

  constructor(deps: TickerDeps, options: ReplicaOptions) {
    this.deps = deps;
    this.options = options;
    this.lastTickMs = deps.clock.nowMs();
    this.meter = new SpeedMeter(options.heartbeatMs);
    this.elections = new ElectionTimer(deps, options);
    this.stalledDisk = new StalledDisk(deps.node, options.electionMs);
    this.reluctantLeader = new ReluctantLeader(deps, options);
    this.watchdog = new Watchdog({ ...options, onStall: (what, ms) => this.reportStall(what, ms) }, this.lastTickMs);
  }

  start(): void {
    const { clock, role, syncSinceMs } = this.deps;
    const { heartbeatMs } = this.options;
    this.restMs = role.isAlone && syncSinceMs() === undefined ? (restIntervals - 1) * heartbeatMs : 0;
    this.timer = clock.setTimer(heartbeatMs + this.restMs, () => this.tick());
  }

  /** Ends a long pause, because the member may no longer be alone. */
  membersChanged(): void {
    if (this.restMs === 0 || this.timer === undefined) return;
    this.timer.cancel();
    const { clock } = this.deps;
    this.restMs = clock.nowMs() - this.lastTickMs;
    this.timer = clock.setTimer(this.options.heartbeatMs, () => this.tick());
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = undefined;
  }

  /**
   * Tells whether a message to the leader may be lost because this process was suspended. The leader may have closed
   * connections meanwhile, and each connection looks open until this member has read its end.
   */
  isReconnecting(): boolean {
    const nowMs = this.deps.clock.nowMs();
    const runningMs = this.isSuspension(nowMs - this.lastTickMs - this.restMs) ? 0 : nowMs - this.resumedMs;
    return runningMs < steadyMs || (runningMs < reconnectMsMax && !this.deps.role.isConnectedSince(nowMs - steadyMs));
  }

  private isSuspension(intervalMs: number): boolean {
    return intervalMs - this.options.heartbeatMs >= suspendedMsMin;
  }

  synced(tookMs: number, waitMs: number): void {
    this.meter.synced(tookMs - waitMs, waitMs);
    this.elections.synced(this.deps.clock.nowMs(), tookMs);
  }

  delays(): OwnDelays {
    const sinceMs = this.watchdog.isDiskStalled ? this.deps.syncSinceMs() : undefined;
    return this.meter.delays(sinceMs === undefined ? 0 : this.lastTickMs - sinceMs);
  }

  /** Lets the election timer run ahead, unless this member must not campaign. */
  advance(ticks: number): void {
    const { node, candidacy } = this.deps;
    for (let i = 0; i < ticks && candidacy.mayCampaign() && !candidacy.yieldsToOthers(); i++) node.tick();
  }

  private tick(): void {
    const { restMs } = this;
    this.start();
    const nowMs = this.deps.clock.nowMs();
    const elapsedMs = nowMs - this.lastTickMs;
    this.meter.ticked(elapsedMs - restMs);
    if (this.isSuspension(elapsedMs - restMs)) this.resumedMs = nowMs;
    this.watchdog.rested(restMs);
    this.lastTickMs = nowMs;
    try {
      this.tickRaft(elapsedMs);
      this.deps.onTick(this.lastTickMs);
    } catch (error) {
      this.deps.onFatal(error);
    }
  }

  /**
   * Queued messages are processed before the tick, so that a blocked member does not count unread heartbeats as
   * missing.
   */
  private tickRaft(elapsedMs: number): void {
    const { role, voters, leaderContact } = this.deps;
    const syncSinceMs = this.deps.syncSinceMs();
    const wasBlocked = this.watchdog.tick(this.lastTickMs, syncSinceMs);
    this.deps.stepReceivedMessages();
    leaderContact.tick();
    voters.tick(elapsedMs);
    if (role.isLeader) this.tickLeader(wasBlocked);
    else this.elections.tick(this.lastTickMs, this.lastTickMs - (syncSinceMs ?? this.lastTickMs));
    role.refresh();
    this.deps.failover.tick();
    this.leaveStalledDisk(syncSinceMs !== undefined);
    this.leaveToHigherPriority();
  }

  /**
   * The leader does not make up for the ticks of a pause, because the followers had no chance to respond meanwhile. If
   * they have elected another leader, their next messages say so.
   */
  private tickLeader(wasBlocked: boolean): void {
    const { node, role, metrics } = this.deps;
    this.elections.reset();
    if (wasBlocked && !role.isSoleVotingLeader) metrics.heartbeatsLate();
    this.deps.beforeHeartbeats();
    node.tick();
  }

  private leaveToHigherPriority(): void {
    const { logger, node, role } = this.deps;
    const to = this.reluctantLeader.tick(this.lastTickMs, role.isLeader);
    if (to === undefined) return;
    logger.info('a voter has a higher priority, so this leader transfers the leadership', {
      'transferee-member-id': to,
    });
    node.transferLeader(to);
  }

  /** Raft ends a transfer after an election timeout. Further entries would then make the successor's log too short. */
  private leaveStalledDisk(isSyncing: boolean): void {
    const { logger, node, role, successors } = this.deps;
    const started = this.stalledDisk.tick(this.lastTickMs, role.isLeader && isSyncing, successors);
    if (started !== undefined)
      logger.warn('the disk is stalled, so this leader transfers the leadership', {
        'transferee-member-id': started.to,
      });
    const handover = started ?? this.handover;
    const isRunning = handover !== undefined && role.isLeader && this.lastTickMs <= handover.untilMs;
    this.handover = isRunning ? handover : undefined;
    if (isRunning && node.basicStatus().leadTransferee === 0n) node.transferLeader(handover.to);
  }

  private reportStall(what: 'disk' | 'loop', stalledMs: number): void {
    const { logger, metrics, role } = this.deps;
    const text = what === 'disk' ? 'slow fdatasync' : 'the event loop was blocked';
    logger.warn(text, { took: `${Math.round(stalledMs)}ms`, 'is-leader': role.isLeader });
    metrics.stalled(what);
  }
}
