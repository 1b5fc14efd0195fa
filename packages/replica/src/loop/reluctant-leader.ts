import { backoffMs } from '@quorate/base';
import type { RawNode } from '@quorate/raft';
import { Fitness } from './candidacy.ts';
import type { Priorities } from './priorities.ts';
import type { WorkingVoters } from './working-voters.ts';

export interface ReluctantLeaderDeps {
  readonly node: RawNode;
  readonly priorities: Pick<Priorities, 'own' | 'wantsToLead' | 'hasHigher'>;
  readonly voters: Pick<WorkingVoters, 'fitnessOf'>;
  /** Returns the voters that can take over the leadership, the best first. */
  readonly successors: () => readonly bigint[];
}

export interface ReluctantLeaderOptions {
  readonly electionMs: number;
  /** Without it, only a leader with the priority 0 gives way. */
  readonly followsPriorities?: boolean | undefined;
}

/**
 * In election timeouts: the pause after a transfer doubles from the first to the longest value. Writes wait during a
 * transfer that fails, and a successor with a stalling disk gives the leadership back.
 */
const firstPause = 5;
const longestPause = 300;

/** Lets a leader pass the leadership on, as soon as a voter with a higher priority has caught up. */
export class ReluctantLeader {
  private readonly deps: ReluctantLeaderDeps;
  private readonly electionMs: number;
  private readonly isActive: boolean;
  private transfers = 0;
  private nextMs = Number.NEGATIVE_INFINITY;
  private previousLastIndex = Number.POSITIVE_INFINITY;

  constructor(deps: ReluctantLeaderDeps, options: ReluctantLeaderOptions) {
    this.deps = deps;
    this.electionMs = options.electionMs;
    this.isActive = deps.priorities.own === 0 || options.followsPriorities === true;
  }

  /** @returns the voter that should take over now, if any */
  tick(nowMs: number, isLeader: boolean): bigint | undefined {
    const { node, priorities, voters, successors } = this.deps;
    if (!this.isActive || !priorities.hasHigher()) return undefined;
    const caughtUpIndex = this.previousLastIndex;
    this.previousLastIndex = isLeader ? node.lastIndex() : Number.POSITIVE_INFINITY;
    if (!isLeader || nowMs < this.nextMs || node.basicStatus().leadTransferee !== 0n) return undefined;
    const { progress } = node.status();
    const to = successors().find(
      (id) =>
        priorities.wantsToLead(id) &&
        voters.fitnessOf(id) === Fitness.fit &&
        (progress.get(id)?.match ?? 0) >= caughtUpIndex,
    );
    if (to === undefined) return undefined;
    this.transfers = nowMs - this.nextMs > longestPause * this.electionMs ? 1 : this.transfers + 1;
    this.nextMs = nowMs + backoffMs(firstPause, this.transfers, longestPause) * this.electionMs;
    return to;
  }
}
