import { backoffMs } from '@quorate/base';
import type { RawNode } from '@quorate/raft';
import { Fitness } from './candidacy.ts';
import type { Priorities } from './priorities.ts';
import type { WorkingVoters } from './working-voters.ts';

export interface ReluctantLeaderDeps {
  readonly node: RawNode;
  readonly priorities: Pick<Priorities, 'own' | 'wantsToLead'>;
  readonly voters: Pick<WorkingVoters, 'fitnessOf'>;
  /** Returns the voters that can take over the leadership, the best first. */
  readonly successors: () => readonly bigint[];
}

/**
 * In election timeouts: the pause after a transfer doubles from the first to the longest value. Writes wait during a
 * transfer that fails, and a successor with a stalling disk gives the leadership back.
 */
const firstPause = 5;
const longestPause = 300;

/** Lets a leader with the priority 0 pass the leadership on, as soon as another voter has caught up. */
export class ReluctantLeader {
  private readonly deps: ReluctantLeaderDeps;
  private readonly electionMs: number;
  private transfers = 0;
  private nextMs = Number.NEGATIVE_INFINITY;
  private previousLastIndex = Number.POSITIVE_INFINITY;

  constructor(deps: ReluctantLeaderDeps, electionMs: number) {
    this.deps = deps;
    this.electionMs = electionMs;
  }

  /** @returns the voter that should take over now, if any */
  tick(nowMs: number, isLeader: boolean): bigint | undefined {
    const { node, priorities, voters, successors } = this.deps;
    if (priorities.own > 0) return undefined;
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
