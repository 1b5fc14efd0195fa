import { describeIds, describeJoint } from '../quorum/describe.ts';
import { type JointVoters, jointIds, sortedIds } from '../quorum/joint.ts';
import type { ConfState } from '../state.ts';

/** The voters and learners. A configuration is immutable; each change creates a new configuration. */
export interface Configuration extends JointVoters {
  /** The learners. A learner is never an incoming or an outgoing voter. */
  readonly learners: ReadonlySet<bigint>;
  /**
   * The outgoing voters that become learners when the cluster leaves the joint configuration. They cannot be in
   * `learners` yet, because a node cannot be a voter and a learner at the same time.
   */
  readonly learnersNext: ReadonlySet<bigint>;
  /** The leader leaves the joint configuration automatically as soon as the leader has applied that configuration. */
  readonly autoLeave: boolean;
}

/** The configuration without nodes. */
export const emptyConfiguration: Configuration = {
  incoming: new Set(),
  outgoing: new Set(),
  learners: new Set(),
  learnersNext: new Set(),
  autoLeave: false,
};

/** Tells whether the configuration is joint, so that a decision needs majorities of both the old and the new voters. */
export function isJoint(config: Configuration): boolean {
  return config.outgoing.size > 0;
}

/** Tells whether the node is an incoming or an outgoing voter. */
export function isVoter(config: Configuration, id: bigint): boolean {
  return config.incoming.has(id) || config.outgoing.has(id);
}

/** Returns for example `voters=(1 2 3)&&(1 2) learners=(4) learners_next=(3) autoleave`, without empty parts. */
export function describeConfiguration(config: Configuration): string {
  let text = `voters=${describeJoint(config)}`;
  if (config.learners.size > 0) text += ` learners=${describeIds(config.learners)}`;
  if (config.learnersNext.size > 0) text += ` learners_next=${describeIds(config.learnersNext)}`;
  return config.autoLeave ? `${text} autoleave` : text;
}

/** Returns all nodes of the configuration in ascending order. */
export function configurationIds(config: Configuration): bigint[] {
  return sortedIds(new Set([...jointIds(config), ...config.learners]));
}

/** Converts the configuration to its stored form, with all lists in ascending order. */
export function toConfState(config: Configuration): ConfState {
  return {
    voters: sortedIds(config.incoming),
    learners: sortedIds(config.learners),
    votersOutgoing: sortedIds(config.outgoing),
    learnersNext: sortedIds(config.learnersNext),
    autoLeave: config.autoLeave,
  };
}

/** Tells whether two configurations are equal. The order of the ids does not matter. */
export function equalConfState(a: ConfState, b: ConfState): boolean {
  const same = (x: readonly bigint[], y: readonly bigint[]) => sortedIds(x).join() === sortedIds(y).join();
  return (
    same(a.voters, b.voters) &&
    same(a.learners, b.learners) &&
    same(a.votersOutgoing, b.votersOutgoing) &&
    same(a.learnersNext, b.learnersNext) &&
    a.autoLeave === b.autoLeave
  );
}
