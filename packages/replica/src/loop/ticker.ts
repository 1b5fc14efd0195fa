import type { Clock, Logger, Timer } from '@quorate/base';
import type { RawNode } from '@quorate/raft';
import type { ReplicaOptions } from './contract.ts';
import type { ReplicaMetrics } from './replica-metrics.ts';
import type { ReplicaRole } from './replica-role.ts';
import type { SnapshotRestore } from './snapshot-restore.ts';
import { type OwnDelays, SpeedMeter } from './speed-meter.ts';
import { StalledDisk } from './stalled-disk.ts';
import { Watchdog } from './watchdog.ts';

export interface TickerDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Pick<ReplicaMetrics, 'stalled' | 'heartbeatsLate'>;
  readonly node: RawNode;
  readonly role: ReplicaRole;
  readonly restore: Pick<SnapshotRestore, 'isActive' | 'tick'>;
  /** Raft gets no ticks while this returns false. */
  readonly mayCampaign: () => boolean;
  /** Returns when the sync in flight began; undefined when there is none. */
  readonly syncSinceMs: () => number | undefined;
  readonly stepReceivedMessages: () => void;
  /** Returns a connected voter that has stored more entries than this leader. */
  readonly voterAhead: () => bigint | undefined;
  /** The ticker calls it after each tick of raft. */
  readonly onTick: (nowMs: number) => void;
  readonly onFatal: (error: unknown) => void;
}

/** Advances raft's logical clock once in each heartbeat interval. */
export class Ticker {
  /** The time of the last tick. Timeouts that need no better precision use it instead of the clock. */
  lastTickMs: number;
  readonly meter: SpeedMeter;
  private readonly deps: TickerDeps;
  private readonly options: ReplicaOptions;
  private readonly watchdog: Watchdog;
  private readonly stalledDisk: StalledDisk;
  private timer: Timer | undefined;

  constructor(deps: TickerDeps, options: ReplicaOptions) {
    this.deps = deps;
    this.options = options;
    this.lastTickMs = deps.clock.nowMs();
    this.meter = new SpeedMeter(options.heartbeatMs);
    this.stalledDisk = new StalledDisk(deps.node, options.electionMs);
    this.watchdog = new Watchdog({ ...options, onStall: (what, ms) => this.reportStall(what, ms) }, this.lastTickMs);
  }

  start(): void {
    this.timer = this.deps.clock.setTimer(this.options.heartbeatMs, () => this.tick());
  }

  stop(): void {
    this.timer?.cancel();
  }

  delays(): OwnDelays {
    const sinceMs = this.watchdog.isDiskStalled ? this.deps.syncSinceMs() : undefined;
    return this.meter.delays(sinceMs === undefined ? 0 : this.lastTickMs - sinceMs);
  }

  /** Lets the election timer run ahead, unless this member must not campaign. */
  advance(ticks: number): void {
    const { node, restore, mayCampaign } = this.deps;
    for (let i = 0; i < ticks && mayCampaign() && !restore.isActive; i++) node.tick();
  }

  private tick(): void {
    this.start();
    const nowMs = this.deps.clock.nowMs();
    this.meter.ticked(nowMs - this.lastTickMs);
    this.lastTickMs = nowMs;
    try {
      this.tickRaft();
      this.deps.onTick(this.lastTickMs);
    } catch (error) {
      this.deps.onFatal(error);
    }
  }

  /**
   * Queued messages are processed before the tick, so that a blocked member does not count unread heartbeats as
   * missing.
   */
  private tickRaft(): void {
    const { node, role, restore, metrics } = this.deps;
    const syncSinceMs = this.deps.syncSinceMs();
    const intervals = this.watchdog.tick(this.lastTickMs, syncSinceMs);
    this.deps.stepReceivedMessages();
    const { isLeader } = role;
    this.leaveStalledDisk(isLeader && syncSinceMs !== undefined);
    if (!this.deps.mayCampaign()) return;
    // After the event loop was blocked, the followers may have elected another leader. So the blocked time counts too,
    // up to the point where this leader steps down.
    const { electionMs, heartbeatMs } = this.options;
    if (isLeader && intervals > 2 && !role.isSoleVotingLeader) metrics.heartbeatsLate();
    const ticks = isLeader ? Math.min(intervals, 2 * Math.ceil(electionMs / heartbeatMs)) : 1;
    if (restore.isActive) restore.tick();
    else for (let i = 0; i < ticks; i++) node.tick();
    role.refresh();
  }

  private leaveStalledDisk(isSyncingLeader: boolean): void {
    const { logger, node, voterAhead } = this.deps;
    const successor = this.stalledDisk.tick(this.lastTickMs, isSyncingLeader, voterAhead);
    if (successor === undefined) return;
    logger.warn('the disk is stalled, so this leader transfers the leadership', { 'transferee-member-id': successor });
    node.transferLeader(successor);
  }

  private reportStall(what: 'disk' | 'loop', stalledMs: number): void {
    const { logger, metrics, role } = this.deps;
    const text = what === 'disk' ? 'slow fdatasync' : 'the event loop was blocked';
    logger.warn(text, { took: `${Math.round(stalledMs)}ms`, 'is-leader': role.isLeader });
    metrics.stalled(what);
  }
}
