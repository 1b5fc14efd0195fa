import { equalBytes, type Logger, latin1ToBytes } from '@quorate/base';
import { type ConfState, type Entry, EntryType, emptyConfState } from '@quorate/raft';
import { replayMembership, storedConfState } from '@quorate/recovery';
import type { Snapshots } from '@quorate/replica/core';
import {
  type Cluster,
  decodeV2Store,
  encodeV2Store,
  type MembershipState,
  mayChangeMembership,
} from '@quorate/state-machine';
import { type Backend, BucketId, MetaKey, type WalSnapshot, zeroSnapshot } from '@quorate/storage';

/** Returns whether the database contains the current membership. Otherwise it is in the snapshot files and the log. */
function hasMembership(backend: Pick<Backend, 'get'>): boolean {
  return backend.get(BucketId.meta, latin1ToBytes(MetaKey.storageVersion)) !== undefined;
}

/**
 * Restores the membership after a snapshot from the leader, if the database does not contain it.
 * @param data the v2 store in the snapshot message.
 */
export function restoreReceivedMembership(cluster: Cluster, backend: Backend, data: Uint8Array): void {
  if (!hasMembership(backend) && data.length > 0) replaceMembership(cluster, decodeV2Store(data));
}

function replaceMembership(cluster: Cluster, state: MembershipState): void {
  if (!equalBytes(encodeV2Store(state), encodeV2Store(cluster.state))) cluster.replaceWith(state);
}

/** The position from which a restart reads the log. */
export interface StartPoint extends WalSnapshot {
  readonly confState: ConfState;
  /** The membership at this position, for a replay of the log; undefined when the database contains the membership. */
  readonly membership: MembershipState | undefined;
}

const noMembers: MembershipState = { members: [], removedIds: [], version: undefined };

/**
 * Chooses where a restart starts to read the log. Up to 3.5 the membership is in the newest snapshot file and the log
 * entries after it. From 3.6 on it is in the database, which then has a storage version, and the newest snapshot record
 * in the log is enough (3.7 does not read the files).
 */
export function chooseStart({ record, file }: Snapshots, backend: Backend, logger: Logger): StartPoint {
  const isInDatabase = hasMembership(backend);
  const hasFile = file !== undefined && file.metadata.index >= record.index;
  if (!isInDatabase && record.index === 0) return { ...record, confState: emptyConfState, membership: noMembers };
  if (!isInDatabase && hasFile) return { ...file.metadata, membership: decodeV2Store(file.data) };
  if (!isInDatabase) {
    logger.warn('the snapshot file is missing; taking the members from the database', {
      'snapshot-index': record.index,
    });
  }
  if (hasFile) return { ...file.metadata, membership: undefined };
  if (record.index === 0 || record.confState !== undefined) {
    return { ...record, confState: record.confState ?? emptyConfState, membership: undefined };
  }
  // etcd 3.4 wrote this record, and its snapshot file is missing. An older file works if the log still reaches back
  // that far.
  return file === undefined
    ? { ...zeroSnapshot, confState: emptyConfState, membership: undefined }
    : { ...file.metadata, membership: undefined };
}

/** Tells whether {@link restoreMembership} needs an applied entry. */
export function isNeededForMembership(start: StartPoint, { type, data }: Entry): boolean {
  return type !== EntryType.Normal || (start.membership !== undefined && data.length > 0 && mayChangeMembership(data));
}

/**
 * Restores the member list at the database's index, and returns raft's configuration there. Entries up to that index
 * are never validated again (docs/decisions/0007).
 * @param entries the log entries after the start point.
 */
export function restoreMembership(
  start: StartPoint,
  entries: readonly Entry[],
  deps: { readonly backend: Backend; readonly cluster: Cluster; readonly learnersMax: number },
): ConfState {
  const { backend, cluster, learnersMax } = deps;
  const applied = entries.filter((entry) => entry.index <= backend.consistentIndex);
  if (start.membership !== undefined) {
    const { state, confState } = replayMembership(
      { state: start.membership, confState: start.confState },
      applied,
      learnersMax,
    );
    replaceMembership(cluster, state);
    return confState;
  }
  const isChanged = applied.some((entry) => entry.type !== EntryType.Normal);
  return start.index > 0 && !isChanged ? start.confState : storedConfState(backend, cluster);
}
