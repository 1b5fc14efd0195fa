import { messageOf } from '@quorate/base';
import { EntryType, type Storage } from '@quorate/raft';
import type { Machine, StoredPosition } from '../api.ts';
import { EntryKind, entryHeaderBytes, type OpenSession } from '../format/entries.ts';
import { parseJson } from '../format/items.ts';
import { ReplicaError } from '../replica-error.ts';
import type { ClusterState } from './cluster-state.ts';

/** A machine has this instance during a recovery, which may also apply commands that no cluster has committed. */
export const recoveryInstance = 'recovery';

/** The recovered state of a machine has this instance until the new cluster applies its first command. */
export const recoveredInstance = (clusterId: string): string => `${recoveryInstance}-${clusterId}`;

/** Only a state without any command has no instance, so that a node never overlooks that its machine has run. */
export const machineInstanceOf = ({ instance, position }: ClusterState, clusterId: string): string =>
  instance ?? (position === 0 ? '' : recoveredInstance(clusterId));

/**
 * Returns the position up to which the machine has the commands of this directory, or 0 if the machine needs the
 * snapshot.
 */
export function usablePosition(machine: Machine, snapshot: ClusterState, log: Storage): number {
  const { position, instance } = storedPositionOf(machine);
  if (instance === '' || instance.startsWith(recoveryInstance)) return 0;
  return instance === (snapshot.instance ?? firstNonce(log)) && position >= snapshot.position ? position : 0;
}

/**
 * Lets a cluster replace the state of a machine only if no other cluster has given the machine that state. Only the
 * random instance proves whose state it is, because clusters that were started with the same options have the same id.
 * @param source says in the error where the other state comes from
 * @throws ReplicaError replica/other-cluster
 */
export function checkOwner(
  { position, instance }: StoredPosition,
  cluster: { readonly instance?: string | undefined; readonly clusterId?: string },
  source: string,
): void {
  const recovered = cluster.clusterId && recoveredInstance(cluster.clusterId);
  if (instance === '' || instance === cluster.instance || instance === recovered) return;
  throw new ReplicaError(
    'replica/other-cluster',
    `the machine has the state of another cluster than ${source}, and this node would replace that state. ` +
      `The machine is at command ${position} of the instance ${instance}, and the other instance is ${cluster.instance ?? 'not known yet'}. ` +
      'Check the paths and the volumes of both. ' +
      "If you do not need the machine's state, reset its stored position to 0 and its instance to '', and try again.",
  );
}

/** The first session of a cluster gives it its instance id. */
export function firstNonce(log: Storage): string | undefined {
  for (let index = log.firstIndex(); index <= log.lastIndex(); index++) {
    const [entry] = log.entries(index, index + 1, Number.POSITIVE_INFINITY);
    if (entry?.type === EntryType.Normal && entry.data[0] === EntryKind.openSession)
      return parseJson<OpenSession>(entry.data.subarray(entryHeaderBytes)).nonce;
  }
  return undefined;
}

export function storedPositionOf(machine: Machine): StoredPosition {
  try {
    if (typeof machine.storedPosition !== 'function') return { position: 0, instance: '' };
    const { position, instance } = machine.storedPosition();
    if (Number.isSafeInteger(position) && position >= 0 && typeof instance === 'string') return { position, instance };
    throw new TypeError('it must return { position, instance }: an integer from 0 on, and a string');
  } catch (cause) {
    throw new ReplicaError('replica/machine', `machine.storedPosition has failed: ${messageOf(cause)}`, { cause });
  }
}
