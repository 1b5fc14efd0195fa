import { areCompatible, type Instance } from '@quorate/storage';
import type { InstanceReport } from './instance-protocol.ts';

/** What a member knows about its own directory. */
export interface DirectoryView {
  readonly instance: Instance;
  /** The directory says that this member has served clients. */
  readonly hasServed: boolean;
  readonly appliedIndex: number;
}

/**
 * Returns the evidence that another member has another history; undefined if there is none. A member without an instance id adopts the id
 * of a member against which there is no evidence.
 */
export function findOtherHistory(own: DirectoryView, other: InstanceReport): string | undefined {
  if (areCompatible(own.instance, other.instance)) return undefined;
  if (own.instance.id === undefined && other.instance.id !== undefined) return objectToAdoption(own, other);
  if (own.instance.id !== undefined && other.instance.id === undefined)
    return other.objects ? 'it has found that its data is not from this instance' : undefined;
  return 'the two histories have begun separately';
}

function objectToAdoption(own: DirectoryView, other: InstanceReport): string | undefined {
  if (other.standing === 'removed') return 'that history has removed this member';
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
  return standing === 'unserved' || own.hasServed
    ? undefined
    : 'this member has served in that history before its restore';
}

/** A directory of any origin can have years of data without an id, in a cluster with etcd. */
function objectToData(own: DirectoryView, other: InstanceReport): string | undefined {
  const { log, standing } = other;
  if (log === 'different') return 'the two logs have different entries';
  if (other.hasCaughtUp && other.appliedIndex < own.appliedIndex)
    return 'this member has more entries than that history';
  // A log may have data that its database does not show yet.
  const mayHaveData = own.hasServed || (own.instance.origin === 'unknown' && standing === 'confirmed');
  if (log === 'same' || !mayHaveData || standing === 'served') return undefined;
  const past = standing === 'confirmed' ? 'has run in that history with its id' : 'has never served in that history';
  return `no common entry is left to compare, and this member ${past}`;
}
