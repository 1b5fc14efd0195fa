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
  const { origin, revision } = own.instance;
  const { standing, instance } = other;
  if (standing === 'removed') return 'that history has removed this member';
  // The first entries of a restored log equal those of a founder, so raft would never send the restored keys.
  if (origin === 'founded') return instance.origin === 'restored' ? 'this member lacks the restored keys' : undefined;
  if (origin === 'joined') return undefined;
  if (origin === 'restored') {
    const isSameRestore =
      instance.origin === 'upgraded' || (instance.origin === 'restored' && instance.revision === revision);
    if (!isSameRestore) return 'that history does not begin with the same restore';
    return standing === 'unserved' || own.hasServed
      ? undefined
      : 'this member has served in that history before its restore';
  }
  if (other.log === 'different') return 'the two logs have different entries';
  if (other.hasCaughtUp && other.appliedIndex < own.appliedIndex)
    return 'this member has more entries than that history';
  if (other.log === 'same') return undefined;
  const unproven = 'no common entry is left to compare, and this member';
  if (standing === 'confirmed') return `${unproven} has run in that history with a file quorate.instance`;
  return standing !== 'served' && own.hasServed ? `${unproven} has never served in that history` : undefined;
}
