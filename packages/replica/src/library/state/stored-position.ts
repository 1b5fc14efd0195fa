import { messageOf } from '@quorate/base';
import { EntryType, type Storage } from '@quorate/raft';
import type { Machine, StoredPosition } from '../api.ts';
import { EntryKind, entryHeaderBytes, type OpenSession } from '../format/entries.ts';
import { parseJson } from '../format/items.ts';
import { ReplicaError } from '../replica-error.ts';
import type { ClusterState } from './cluster-state.ts';
import type { SnapshotDeps } from './snapshot-stream.ts';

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
export function usablePosition({ machine, logger }: SnapshotDeps, snapshot: ClusterState, log: Storage): number {
  const { position, instance } = storedPositionOf(machine);
  if (position === 0 || instance === '' || instance.startsWith(recoveryInstance)) return 0;
  if (instance === (snapshot.instance ?? firstNonce(log))) return position < snapshot.position ? 0 : position;
  logger.warn('the machine has the state of another cluster, and gets the state of this directory', { position });
  return 0;
}

/** The first session of a cluster gives it its instance id. */
function firstNonce(log: Storage): string | undefined {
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
