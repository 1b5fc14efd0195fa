import { CodedError, latin1ToBytes } from '@quorate/base';
import {
  type AnyConfChange,
  type ConfChange,
  ConfChangeType,
  type ConfState,
  confChangeOfEntry,
  type Entry,
  EntryType,
  emptyConfState,
} from '@quorate/raft';
import {
  applyMembershipEntry,
  Cluster,
  compareIds,
  decodeConfStateJson,
  type MembershipBackend,
  type MembershipState,
} from '@quorate/state-machine';
import { type Backend, BucketId, MetaKey } from '@quorate/storage';

/** The members and raft's configuration at one index of the log. */
export interface Membership {
  readonly state: MembershipState;
  readonly confState: ConfState;
}

/** A backend that stores nothing. */
const noBackend: MembershipBackend = { put() {}, delete() {}, get: () => undefined, range() {} };

/**
 * Computes the membership after `entries` from the membership before them. Each change is validated against the same
 * state as the first time, so a change that was rejected then is rejected again.
 */
export function replayMembership(from: Membership, entries: readonly Entry[], learnersMax: number): Membership {
  const cluster = new Cluster({ backend: noBackend }, { learnersMax });
  cluster.replaceWith(from.state);
  let { confState } = from;
  for (const entry of entries) {
    if (entry.type === EntryType.Normal) {
      if (entry.data.length > 0) applyMembershipEntry(entry.data, cluster);
      continue;
    }
    const change = simpleChangeOf(entry);
    if (cluster.apply(change).kind !== 'refused') confState = changeConfState(confState, change);
  }
  return { state: cluster.state, confState };
}

/**
 * Returns the membership change in an entry.
 * @throws CodedError member/conf-change-v2. etcd never creates such entries, and ignoring one would split the cluster.
 */
export function simpleChangeOf(entry: Entry): ConfChange {
  const change: AnyConfChange | undefined = confChangeOfEntry(entry);
  if (change !== undefined && 'nodeId' in change) return change;
  throw new CodedError(
    'member/conf-change-v2',
    `entry ${entry.index} of term ${entry.term} is a membership change of a kind that etcd never makes (type ${entry.type})`,
  );
}

/** Applies the change of one member to a configuration that is not joint. */
export function changeConfState(
  confState: ConfState,
  { type, nodeId }: Pick<ConfChange, 'type' | 'nodeId'>,
): ConfState {
  if (type === ConfChangeType.UpdateNode) return confState;
  const without = (ids: readonly bigint[]): bigint[] => ids.filter((id) => id !== nodeId);
  const voters = without(confState.voters);
  const learners = without(confState.learners);
  if (type === ConfChangeType.AddNode) voters.push(nodeId);
  else if (type === ConfChangeType.AddLearnerNode) learners.push(nodeId);
  return { ...confState, voters: voters.sort(compareIds), learners: learners.sort(compareIds) };
}

/**
 * Returns the configuration in the database. Restoring a directory from a backup replaces the members and leaves the
 * configuration unchanged. In this case, and without a stored configuration, it is derived from the members.
 */
export function storedConfState(backend: Pick<Backend, 'get'>, cluster: Cluster): ConfState {
  const { members } = cluster;
  const bytes = backend.get(BucketId.meta, latin1ToBytes(MetaKey.confState));
  const stored = bytes === undefined ? emptyConfState : decodeConfStateJson(bytes);
  const ids = [...stored.voters, ...stored.learners].sort(compareIds);
  if (ids.length === members.length && ids.every((id, i) => id === members[i]?.id)) return stored;
  const idsOf = (isLearner: boolean) =>
    members.filter((member) => member.isLearner === isLearner).map((member) => member.id);
  return { ...emptyConfState, voters: idsOf(false), learners: idsOf(true) };
}
