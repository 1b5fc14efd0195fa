import { ReplicaError } from '../replica-error.ts';
import type { Settings } from '../settings.ts';
import type { ClusterState } from './cluster-state.ts';

export const otherInitialStateError = (ids: readonly string[]): ReplicaError =>
  new ReplicaError(
    'replica/other-cluster',
    `the machine of this node has another initial state than that of node ${ids.join(', ')}. ` +
      'To begin with existing data, stop the other nodes, start its node alone with a new directory, and add the others with addMember. ' +
      'To give up the state of this machine, move the directory aside and start with join: true.',
  );

/**
 * Refuses the snapshot of a cluster that this node was meant to found with another state, such as imported data. A node
 * that has served before is being repaired, and its machine may have any state.
 * @throws ReplicaError replica/other-cluster
 */
export function checkFounder(
  { id, join }: Settings,
  initialDigest: number | undefined,
  { founding, nodes }: ClusterState,
): void {
  if (join || founding === undefined || !founding.members.includes(id) || nodes.of(id) !== undefined) return;
  if (founding.initial === (initialDigest ?? founding.initial)) return;
  throw otherInitialStateError(nodes.all.map(({ member }) => member));
}
