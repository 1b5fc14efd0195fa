import type { FoundCommit } from '@quorate/bbolt';
import type { WalMetadata } from '@quorate/storage';
import { bootstrapTerm } from '../directory/inspect-directory.ts';
import type { DamagedFiles } from './examine-files.ts';

/** The file at which a start has failed. */
export type DamagedPlace = 'log' | 'database';

/** A state from which a replay of the log leads to the right database. */
export type Base =
  /** The log has the last request of a checkpoint. That of a `received` one is only in a snapshot from the leader. */
  { readonly kind: 'checkpoint' | 'received'; readonly commit: FoundCommit } | { readonly kind: 'empty' };

export type HealingPlan =
  | { readonly kind: 'impossible'; readonly reason: string }
  /** The damaged database makes way for the one that the leader has sent. */
  | { readonly kind: 'install'; readonly path: string }
  | {
      readonly kind: 'heal';
      /** The healing tries the bases in their order. Without any, the database stays. */
      readonly bases: readonly Base[];
      readonly rewritesLog: boolean;
      /** The new log lacks a torn last write, which any start cuts off. A healing loses nothing else. */
      readonly cutsLog: boolean;
      /** The new database needs at least this space. */
      readonly spaceBytes: number;
      readonly metadata: WalMetadata;
    };

type Case = (files: DamagedFiles, place: DamagedPlace) => HealingPlan | false;

const impossible = (reason: string): HealingPlan => ({ kind: 'impossible', reason });

/** The first case that applies decides. */
const cases: readonly Case[] = [
  // A block that cannot be read looks like a torn end, but may have had acknowledged entries.
  ({ unreadableSegment, log }) =>
    unreadableSegment !== undefined &&
    log.isTorn &&
    impossible(`the device cannot read the end of ${unreadableSegment}`),

  // A start installs the database that the leader has sent, so it does not need the damaged one.
  ({ receivedPath: path }, place) => place === 'database' && path !== undefined && { kind: 'install', path },

  // Clusters with the same flags have the same ids and indexes. A replay would mix two histories.
  (files) => isOfOtherLog(files) && impossible('the database was not written from this log'),

  // A member that forgets an entry or a vote can help to elect a leader without an acknowledged write.
  ({ log: { end }, durableIndex }) =>
    (end.hardState === undefined || end.firstIndex === undefined || end.lastIndex < durableIndex) &&
    impossible('the end of the log is lost, and may have had acknowledged entries or a vote'),

  // In a log without sync marks, only the database can tell a gap from a torn write.
  ({ log, database }) =>
    log.isEndUncertain &&
    database === undefined &&
    impossible('the log has a gap, and nothing shows whether the records after it were acknowledged'),

  // An intact database makes the damaged part of the log needless, if the rest of the log continues it.
  (files, place) => {
    const { commits, database, log, snapshotIndex } = files;
    const isIntact = commits.some((commit) => commit.isCurrent && commit.isIntact);
    if (place !== 'log' || !isIntact || database === undefined || database.index < snapshotIndex) return false;
    return log.end.continues(database.index)
      ? heal(files, place, [])
      : impossible(`the log lacks entries after ${database.index}, which the database does not have`);
  },

  // The log has all changes since a base.
  (files, place) => {
    const bases = [...checkpointBase(files), ...receivedBase(files), ...emptyBase(files)];
    return bases.length > 0 && heal(files, place, bases);
  },
];

/** Decides how a member gets usable files without losing an entry, a term or a vote. */
export function planHealing(files: DamagedFiles, failedPlace: DamagedPlace): HealingPlan {
  // The error of an unreadable block does not name its file.
  const place = files.isDatabaseUnreadable ? 'database' : failedPlace;
  for (const decide of cases) {
    const plan = decide(files, place);
    if (plan) return plan;
  }
  return impossible('no checkpoint of the database is intact, and the log does not have all entries');
}

function heal({ log, metadata }: DamagedFiles, place: DamagedPlace, bases: readonly Base[]): HealingPlan {
  if (metadata === undefined) return impossible('the log names no member');
  const rewritesLog = place === 'log' || log.end.errors.length > 0;
  const [first] = bases;
  const meta = first?.kind === 'empty' ? undefined : first?.commit.meta;
  const spaceBytes = meta === undefined ? 0 : meta.highWaterMark * meta.pageSize;
  return { kind: 'heal', bases, rewritesLog, cutsLog: rewritesLog && log.isTorn, spaceBytes, metadata };
}

/**
 * Without a current checkpoint, one that agrees is enough: the checksum file may have others of a replaced database.
 */
function isOfOtherLog(files: DamagedFiles): boolean {
  const current = files.commits.find(({ isCurrent }) => isCurrent);
  if (current !== undefined) return agreementOf(files, current) === false;
  const agreements = files.commits.map((commit) => agreementOf(files, commit));
  return agreements.includes(false) && !agreements.includes(true);
}

/**
 * The newest one needs the shortest replay. If the log lacks its request, another one in its checksum file proves it.
 */
function checkpointBase(files: DamagedFiles): Base[] {
  const isHistoryProven = files.commits.some((commit) => commit.isRecorded && agreementOf(files, commit));
  const [commit] = files.commits
    .filter((one) => one.isIntact && (agreementOf(files, one) ?? (one.isRecorded && isHistoryProven)))
    .sort((a, b) => markIndexOf(b) - markIndexOf(a));
  return commit === undefined ? [] : [{ kind: 'checkpoint', commit }];
}

/** The log after a snapshot from the leader has the request of no mark. The replay compares the index and the term. */
function receivedBase(files: DamagedFiles): Base[] {
  const { commits, log } = files;
  const commit = commits.find(
    (one) => one.isIntact && markIndexOf(one) > 0 && markIndexOf(one) < (log.end.firstIndex ?? 0),
  );
  const hasRequest = commits.some((one) => agreementOf(files, one) !== undefined);
  return commit === undefined || hasRequest ? [] : [{ kind: 'received', commit }];
}

/** A restored cluster begins with keys that are not in its log. */
function emptyBase({ log }: DamagedFiles): Base[] {
  const isRestored = log.snapshots.some(({ term }) => term <= bootstrapTerm);
  return log.end.continues(0) && !isRestored ? [{ kind: 'empty' }] : [];
}

const markIndexOf = ({ meta }: FoundCommit): number => meta.stamp?.mark.index ?? 0;

/** Tells whether the log has the last request of a commit. Each request has a unique id. It is undefined if unknown. */
function agreementOf({ log }: DamagedFiles, commit: FoundCommit): boolean | undefined {
  const checksum = log.samples.get(markIndexOf(commit));
  return checksum === undefined ? undefined : checksum === commit.meta.stamp?.mark.checksum;
}
