import type { ContentComparison } from '@quorate/api';
import { areCompatible, type Instance } from '@quorate/storage';
import type { InstanceReport } from './instance-protocol.ts';

/** What a member knows about its own directory. */
export interface DirectoryView {
  readonly instance: Instance;
  /** The directory says that this member has served clients. */
  readonly hasServed: boolean;
  /** The log has entries of a leader. */
  readonly hasFollowed: boolean;
  readonly appliedIndex: number;
  /** This member is the only voter of its cluster, which lacks the other member. */
  readonly leadsWithoutOther?: boolean;
}

/**
 * Returns the evidence that another member has another history; undefined if there is none. A member without an
 * instance id adopts the id of a member against which there is no evidence.
 */
export function findOtherHistory(own: DirectoryView, other: InstanceReport): string | undefined {
  if (areCompatible(own.instance, other.instance)) return undefined;
  if (own.instance.id === undefined && other.instance.id !== undefined) return objectToAdoption(own, other);
  if (own.instance.id !== undefined && other.instance.id === undefined)
    return other.objects ? 'it has found that its data is not from this instance' : undefined;
  return 'the two histories have begun separately';
}

/** The logs also differ if this member has committed entries that a member with a majority lacks. */
export function compareLogs(
  { appliedIndex }: Pick<DirectoryView, 'appliedIndex'>,
  other: InstanceReport,
): ContentComparison {
  if (other.log === 'different' || (other.hasCaughtUp && other.appliedIndex < appliedIndex)) return 'different';
  return other.log === 'same' ? 'overlapping' : 'unknown';
}

export const forkText = ({ log }: InstanceReport): string =>
  log === 'different' ? 'the two logs have different entries' : 'this member has more entries than that history';

function objectToAdoption(own: DirectoryView, other: InstanceReport): string | undefined {
  if (other.standing === 'removed') return 'that history has removed this member';
  if (own.leadsWithoutOther === true) return 'this member leads a cluster that lacks that member';
  return objectToBeginning(own, other) ?? objectToData(own, other);
}

function objectToBeginning(own: DirectoryView, { instance, standing }: InstanceReport): string | undefined {
  const { origin, revision } = own.instance;
  // The first entries of a restored log equal those of a founder, so raft would never send the restored keys.
  if (origin === 'founded' && instance.origin === 'restored') return 'this member lacks the restored keys';
  if (origin !== 'restored') return undefined;
  const isSameRestore =
    instance.origin === 'upgraded' || (instance.origin === 'restored' && instance.revision === revision);
  if (!isSameRestore) return 'that history does not begin with the same restore';
  // The others may have applied the record of this member just before it crashed.
  return standing === 'unserved' || own.hasServed || (standing === 'served' && own.hasFollowed)
    ? undefined
    : 'this member has served in that history before its restore';
}

/** A directory of any origin can have years of data without an id, in a cluster with etcd. */
function objectToData(own: DirectoryView, other: InstanceReport): string | undefined {
  const { log, standing } = other;
  if (compareLogs(own, other) === 'different') return forkText(other);
  // A log may have data that its database does not show yet.
  const mayHaveData = own.hasServed || (own.instance.origin === 'unknown' && standing === 'confirmed');
  if (log === 'same' || !mayHaveData || standing === 'served') return undefined;
  const past = standing === 'confirmed' ? 'has run in that history with its id' : 'has never served in that history';
  return `no common entry is left to compare, and this member ${past}`;
}
