import { type ConfChangeSingle, ConfChangeType } from '../conf-change.ts';
import type { ConfState } from '../state.ts';
import { emptyConfiguration } from '../tracker/configuration.ts';
import type { Inflights } from '../tracker/inflights.ts';
import { Changer, type Membership } from './changer.ts';

/**
 * Returns the membership of a stored configuration. The function applies the changes that could have led to this
 * configuration, so that the result satisfies the same invariants as after real changes. {@link Changer} explains
 * `lastIndex` and `newInflights`.
 * @throws {RaftError} raft/invalid-conf-change
 */
export function restoreMembership(stored: ConfState, lastIndex: number, newInflights: () => Inflights): Membership {
  const change = (type: ConfChangeType) => (nodeId: bigint) => ({ type, nodeId });
  const outgoing = stored.votersOutgoing.map(change(ConfChangeType.AddNode));
  // The first changes remove all outgoing voters, and the next ones add the incoming voters. Learners come last. Those
  // in `learnersNext` are still outgoing voters, so the changer keeps them in that list.
  const incoming = [
    ...stored.votersOutgoing.map(change(ConfChangeType.RemoveNode)),
    ...stored.voters.map(change(ConfChangeType.AddNode)),
    ...stored.learners.map(change(ConfChangeType.AddLearnerNode)),
    ...stored.learnersNext.map(change(ConfChangeType.AddLearnerNode)),
  ];
  let membership: Membership = { config: emptyConfiguration, progress: new Map() };
  const changer = () => new Changer(membership, lastIndex, newInflights);
  const oneByOne = (changes: readonly ConfChangeSingle[]) => {
    for (const single of changes) membership = changer().simple([single]);
  };
  if (outgoing.length === 0) {
    oneByOne(incoming);
    return membership;
  }
  oneByOne(outgoing);
  return changer().enterJoint(stored.autoLeave, incoming);
}
