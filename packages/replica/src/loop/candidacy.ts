import type { Clock } from '@quorate/base';

/** The reasons that other parts can have against this member as a leader. */
export type Obstacle = 'incomplete-log' | 'hanging-disk' | 'stopping';

/** How well a member could lead. Its heartbeats and its acknowledgements say so. */
export const Fitness = { fit: 0, unfit: 1, slowDisk: 2 } as const;
export type Fitness = (typeof Fitness)[keyof typeof Fitness];

export interface CandidacyDeps {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly isRestoring: () => boolean;
  /** Tells whether this member has the priority 0, and another voter has a higher one. */
  readonly campaignsLast?: () => boolean;
  /** Returns since when this member knows no leader; undefined while it knows one. */
  readonly leaderlessSinceMs: () => number | undefined;
}

/** After this number of election timeouts without a leader, the other members may need this member's log. */
const lastResortElections = 5;

/** Decides whether this member may become the leader. */
export class Candidacy {
  /** A member with a slow disk may lead, but the leader prefers other members. */
  hasSlowDisk = false;
  /** A member with a damaged database cannot send a snapshot. It still votes and stores, so it counts as slow. */
  hasDamage = false;
  private readonly deps: CandidacyDeps;
  private readonly electionMs: number;
  private readonly obstacles = new Set<Obstacle>();
  /** When a candidate with a shorter log last asked for this member's vote. */
  private neededMs = Number.NEGATIVE_INFINITY;

  constructor(deps: CandidacyDeps, electionMs: number) {
    this.deps = deps;
    this.electionMs = electionMs;
  }

  setObstacle(obstacle: Obstacle, exists: boolean): void {
    if (exists) this.obstacles.add(obstacle);
    else this.obstacles.delete(obstacle);
  }

  get fitness(): Fitness {
    if (this.obstacles.size > 0 || this.deps.isRestoring()) return Fitness.unfit;
    return this.hasSlowDisk || this.hasDamage ? Fitness.slowDisk : Fitness.fit;
  }

  voteRequested(hasShorterLog: boolean): void {
    if (hasShorterLog) this.neededMs = this.deps.clock.nowMs();
  }

  /**
   * Tells whether the election timer waits for the other voters. Their timers run out within one election timeout after
   * this member has lost the leader. The wait ends early if they may need this member's log.
   */
  yieldsToOthers(): boolean {
    const { clock, campaignsLast, leaderlessSinceMs } = this.deps;
    if (campaignsLast?.() !== true) return false;
    const nowMs = clock.nowMs();
    return nowMs - (leaderlessSinceMs() ?? nowMs) < this.electionMs && nowMs - this.neededMs >= this.electionMs;
  }

  mayCampaign(): boolean {
    const { clock, isRestoring, leaderlessSinceMs } = this.deps;
    if (this.fitness !== Fitness.unfit) return true;
    if (this.obstacles.has('incomplete-log') || isRestoring()) return false;
    return clock.nowMs() - (leaderlessSinceMs() ?? Infinity) >= lastResortElections * this.electionMs;
  }
}
