import { likelyKinship, mayBeSameHistory, relateHistories } from '@quorate/api';
import type { Damage } from '@quorate/base';
import { describeInstance, historyOfMember, type InstanceRecord, isBeginning, unknownInstance } from '@quorate/storage';
import type { MemberPeer } from './survey.ts';

/** What a directory says about the cluster that it has belonged to. */
export type Provenance = Pick<InstanceRecord, 'clusterId' | 'instance'>;

/** Leaves out the members of other instances, if some have the instance of the directory. */
export function membersOfOwnHistory(
  own: Provenance | undefined,
  running: readonly MemberPeer[],
): readonly MemberPeer[] {
  const id = own?.instance.id;
  if (id === undefined || !running.some(({ instance }) => instance?.id === id)) return running;
  return running.filter(({ instance, clusterId }) =>
    instance === undefined ? clusterId === own?.clusterId : instance.id === id,
  );
}

/**
 * Returns why the running members may not replace the content of a directory; undefined if they may. Equal cluster ids
 * prove nothing.
 */
export function objectToReplacement(
  own: Provenance | undefined,
  damage: Damage | undefined,
  running: readonly MemberPeer[],
): string | undefined {
  const ownInstance = own?.instance ?? unknownInstance;
  if (damage === undefined && ownInstance.id === undefined) return undefined;
  if (damage?.kind === 'ahead') return 'this member has writes that the others lack';
  const named = running.find(({ instance }) => instance?.id !== undefined);
  const witness = named ?? running.find(({ instance }) => instance !== undefined && isBeginning(instance));
  if (witness?.instance !== undefined) {
    // The files cannot be compared, or a majority has outvoted them. So only the random ids can speak for one history.
    const relation = relateHistories({ instance: ownInstance.id }, { instance: witness.instance.id });
    if (likelyKinship(relation) === 'same') return undefined;
    return `this directory has ${describeInstance(ownInstance)}, but ${witness.url} has ${describeInstance(witness.instance)}`;
  }
  if (own !== undefined && running.some((peer) => !mayBeSameHistory(historyOfMember(own), historyOfMember(peer))))
    return 'this directory belongs to a cluster with another id';
  if (damage?.kind !== 'different') return undefined;
  return 'the other members have no instance id, so nothing proves that they have the history of this directory';
}
