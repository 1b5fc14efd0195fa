import { equalBytes, type InspectedFile } from '@quorate/base';
import { hitPages, isLastCommitHit, markedIndex, pageOf } from './database-hits.ts';
import { findLogHits, type LogHits } from './log-hits.ts';

export type Files = ReadonlyMap<string, InspectedFile>;

/** The database and its checksum file, less than the age of a checkpoint before the member went down. */
export interface RecentImage {
  readonly database: Uint8Array;
  readonly checksums: Uint8Array;
}

/** What a member must do with its files, judged by what the faults have hit. */
export interface Verdict {
  readonly reason: string;
  readonly mustOpen: boolean;
  readonly log: LogHits;
  /** The stored database shows that the log has had this entry. */
  readonly provenIndex: number;
}

const missing: InspectedFile = { stored: new Uint8Array(0), written: new Uint8Array(0) };

export const filesEndingWith = (files: Files, suffix: string): InspectedFile[] =>
  [...files.keys()]
    .filter((path) => path.endsWith(suffix))
    .sort()
    .map((path) => files.get(path) as InspectedFile);

export const databaseIn = (files: Files): InspectedFile => filesEndingWith(files, '/db')[0] ?? missing;

/** Decides whether the files still have every write, in a place where the documentation promises a healing. */
export function judgeFiles(files: Files, isRestored: boolean, image: RecentImage | undefined): Verdict {
  const log = findLogHits(filesEndingWith(files, '.wal'));
  const database = databaseIn(files);
  const [mustOpen, reason] = reasonOf(files, log, isRestored, image);
  return { mustOpen, reason, log, provenIndex: markedIndex(database.stored) };
}

function reasonOf(files: Files, log: LogHits, isRestored: boolean, image: RecentImage | undefined): [boolean, string] {
  const database = databaseIn(files);
  const isDatabaseHit = isLastCommitHit(database);
  if (log.looksTorn) return [false, 'the end of the log is hit'];
  if (log.hasGarbage) return [false, 'damage follows the log'];
  const received = filesEndingWith(files, '.snap.db');
  if (received.some(({ stored, written }) => log.isHit || !equalBytes(stored, written)))
    return [false, 'a snapshot is being installed'];
  if (log.isHit) {
    if (isDatabaseHit) return [false, 'log and database are hit'];
    const isCovered = log.rest.state !== undefined && log.rest.firstIndex <= markedIndex(database.written) + 1;
    return isCovered ? [true, 'an old part of the log is hit'] : [false, 'a needed part of the log is hit'];
  }
  if (!isDatabaseHit) return [true, 'nothing needed is hit'];
  if (log.written.firstIndex === 1 && !isRestored) return [true, 'the database is hit, and the log is complete'];
  if (image !== undefined && isCheckpointSpared(files, image)) return [true, 'only new pages are hit'];
  return [false, 'old pages are hit, and the log is not complete'];
}

/** A page that was written after the image is younger than the older checkpoint. */
function isCheckpointSpared(files: Files, image: RecentImage): boolean {
  const database = databaseIn(files);
  const { stored } = filesEndingWith(files, '/db.checksums')[0] ?? missing;
  return (
    equalBytes(stored.subarray(0, image.checksums.length), image.checksums) &&
    hitPages(database).every((id) => !equalBytes(pageOf(database.written, id), pageOf(image.database, id)))
  );
}
