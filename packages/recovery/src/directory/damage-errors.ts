import { CodedError } from '@quorate/base';
import { type CommitMark, checksumPathOf } from '@quorate/bbolt';

/** etcd's message when no database matches the log. Operators search for it. */
const noSnapshotDatabase = "failed to find database snapshot file (snap: snapshot file doesn't exist)";
const inDatabase = { kind: 'unusable', place: 'database' } as const;

export const noDatabaseError = (path: string): CodedError =>
  new CodedError('member/no-database', `${noSnapshotDatabase}: database file (${path}) of the backend is missing`, {
    damage: inDatabase,
  });

export const lostFilesError = (checksumPath: string): CodedError =>
  new CodedError(
    'member/no-database',
    `the database and the write-ahead log are lost, but ${checksumPath} shows that they have existed. If you have deleted them on purpose, delete that file too`,
    { damage: inDatabase },
  );

/**
 * Checks that the database belongs to the log. Entries up to its index count as applied, and those between the snapshot
 * and this index must still exist.
 * @throws CodedError member/database-mismatch instead of skipping entries or applying them to the wrong state
 */
export function checkDatabase(path: string, index: number, snapshotIndex: number, lastIndex: number): void {
  if (index > lastIndex) {
    throw new CodedError(
      'member/database-mismatch',
      `database file (${path} index ${index}) is ahead of the write-ahead log (last index ${lastIndex}): is it the right WAL directory?`,
      { data: 'log', damage: { kind: 'unusable', place: 'log' } },
    );
  }
  if (index < snapshotIndex) {
    throw new CodedError(
      'member/database-mismatch',
      `${noSnapshotDatabase}: database file (${path} index ${index}) does not match with snapshot (index ${snapshotIndex})`,
      { damage: inDatabase },
    );
  }
}

/**
 * Checks that the log reaches the last checkpoint that the checksum file records. A backup program that restores only
 * etcd's files leaves the same as a disk that loses writes, so the error names both.
 * @throws CodedError member/database-mismatch
 */
export function checkNewerChecksums(databasePath: string, savedIndex: number, lastIndex: number): void {
  if (savedIndex <= lastIndex) return;
  const path = checksumPathOf(databasePath);
  throw new CodedError(
    'member/database-mismatch',
    `the database and the write-ahead log end at index ${lastIndex}, but ${path} shows that this member has had index ${savedIndex}. ` +
      `If you have restored older files on purpose, delete ${path}, and start again. Otherwise the disk has lost writes`,
    { data: 'log', damage: { kind: 'unusable', place: 'log' } },
  );
}

/** Returns the error with which a member refuses to run on a stale log. */
export const staleLogError = (finding: string): CodedError =>
  new CodedError(
    'member/stale-log',
    `${finding} This member lacks entries that it has acknowledged, for example because its disk is from an old image.`,
    { damage: { kind: 'different' } },
  );

/**
 * Checks that the log has the last request of the database. Clusters with the same flags have the same ids and indexes.
 * @param checksum that of the log's entry at the index of the mark, if the log still has this entry
 * @throws CodedError member/database-mismatch
 */
export function checkMark(path: string, mark: CommitMark, checksum: number | undefined): void {
  if (checksum === undefined || checksum === mark.checksum) return;
  throw new CodedError(
    'member/database-mismatch',
    `database file (${path} index ${mark.index}) was not written from this write-ahead log: is it that of another cluster?`,
    { damage: inDatabase },
  );
}
