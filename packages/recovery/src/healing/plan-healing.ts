import type { FoundCommit } from '@quorate/bbolt';
import { bootstrapTerm } from '../directory/inspect-directory.ts';
import type { DamagedFiles } from './examine-files.ts';

/** A state from which a replay of the log leads to the right database. */
export type Base =
  /** The log has the last request of a checkpoint. That of a `received` one is only in a snapshot from the leader. */
  { readonly kind: 'checkpoint' | 'received'; readonly commit: FoundCommit } | { readonly kind: 'empty' };

export type HealingPlan =
  | { readonly kind: 'impossible'; readonly reason: string }
  /** The healing tries the bases in their order. Without any, the database stays. */
  | { readonly kind: 'heal'; readonly bases: readonly Base[]; readonly rewritesLog: boolean };

const impossible = (reason: string): HealingPlan => ({ kind: 'impossible', reason });

/**
 * Decides how a member gets usable files without losing an entry, a term or a vote.
 * @param place the file at which the start has failed
 */
export function planHealing(files: DamagedFiles, place: 'log' | 'database'): HealingPlan {
  const { commits, database, log, durableIndex, snapshotIndex } = files;
  const { end } = log;
  const current = commits.find(({ isCurrent }) => isCurrent);
  const stamped = commits.filter((commit) => agreementOf(files, commit) !== undefined);
  const isProven = stamped.some((commit) => agreementOf(files, commit));
  if (current !== undefined ? agreementOf(files, current) === false : stamped.length > 0 && !isProven)
    return impossible('the database was not written from this log');
  if (end.hardState === undefined || end.firstIndex === undefined || end.lastIndex < durableIndex)
    return impossible('the end of the log is lost, and may have had acknowledged entries or a vote');
  if (log.isEndUncertain && database === undefined)
    return impossible('the log has a gap, and nothing shows whether the records after it were acknowledged');
  const rewritesLog = place === 'log' || end.errors.length > 0;
  const isCurrentUsable = current?.isIntact === true && database !== undefined && database.index >= snapshotIndex;
  if (place === 'log' && isCurrentUsable) {
    return end.continues(database.index)
      ? { kind: 'heal', bases: [], rewritesLog }
      : impossible(`the log lacks entries after ${database.index}, which the database does not have`);
  }
  const isHistoryProven = stamped.some((commit) => commit.isRecorded && agreementOf(files, commit));
  const [commit] = commits
    .filter((one) => one.isIntact && (agreementOf(files, one) ?? (one.isRecorded && isHistoryProven)))
    .sort((a, b) => markIndexOf(b) - markIndexOf(a));
  const bases: Base[] = commit === undefined ? [] : [{ kind: 'checkpoint', commit }];
  const received = commits.find(
    (one) => one.isIntact && markIndexOf(one) > 0 && markIndexOf(one) < (end.firstIndex ?? 0),
  );
  if (received !== undefined && stamped.length === 0) bases.push({ kind: 'received', commit: received });
  // A restored cluster begins with keys that are not in its log.
  const isRestored = log.snapshots.some(({ term }) => term <= bootstrapTerm);
  if (end.continues(0) && !isRestored) bases.push({ kind: 'empty' });
  if (bases.length > 0) return { kind: 'heal', bases, rewritesLog };
  return impossible('no checkpoint of the database is intact, and the log does not have all entries');
}

const markIndexOf = ({ meta }: FoundCommit): number => meta.stamp?.mark.index ?? 0;

/** Tells whether the log has the last request of a commit. Each request has a unique id. It is undefined if unknown. */
function agreementOf({ log }: DamagedFiles, commit: FoundCommit): boolean | undefined {
  const checksum = log.samples.get(markIndexOf(commit));
  return checksum === undefined ? undefined : checksum === commit.meta.stamp?.mark.checksum;
}
