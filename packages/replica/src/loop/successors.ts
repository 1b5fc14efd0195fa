import { ProgressState, type RawNode } from '@quorate/raft';
import { Fitness } from './candidacy.ts';
import type { Priorities } from './priorities.ts';
import type { WorkingVoters } from './working-voters.ts';

export interface SuccessorsDeps {
  readonly node: RawNode;
  readonly voters: Pick<WorkingVoters, 'fitnessOf' | 'workingSince'>;
  readonly priorities: Pick<Priorities, 'of'>;
}

/** Chooses the target of every transfer of the leadership. */
export class Successors {
  private readonly deps: SuccessorsDeps;

  constructor(deps: SuccessorsDeps) {
    this.deps = deps;
  }

  /** Tells whether a member is neither unfit nor waiting for a snapshot, as far as this member knows. */
  canTakeOver(id: bigint): boolean {
    const { node, voters } = this.deps;
    return voters.fitnessOf(id) !== Fitness.unfit && node.status().progress.get(id)?.state !== ProgressState.Snapshot;
  }

  /**
   * Returns the other voters that work and can take over, the best first: it has a fast disk, keeps up, has the highest
   * priority, has stored the most entries, and has been connected for the longest time.
   */
  among(ids: readonly bigint[]): bigint[] {
    const { node, voters, priorities } = this.deps;
    const { id: ownId, progress } = node.status();
    const ranksOf = (id: bigint) => {
      const { state, match = 0 } = progress.get(id) ?? {};
      const isBehind = Number(state !== ProgressState.Replicate);
      return [voters.fitnessOf(id), isBehind, -priorities.of(id), -match, voters.workingSince(id) ?? 0];
    };
    return ids
      .filter((id) => id !== ownId && voters.workingSince(id) !== undefined && this.canTakeOver(id))
      .map((id) => ({ id, ranks: ranksOf(id) }))
      .sort((one, other) => one.ranks.reduce((order, rank, i) => order || rank - (other.ranks[i] as number), 0))
      .map(({ id }) => id);
  }
}
