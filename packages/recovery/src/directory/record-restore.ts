import type { Descent, Restore } from '@quorate/api';
import { emptyBytes, latin1ToBytes } from '@quorate/base';
import { encodeRestoreMarker } from '@quorate/state-machine';
import { descentKey, encodeDescent, encodeRevisionKey, MetaKey } from '@quorate/storage';

/** What a restore or a recovery records in its database. */
export interface RestoreRecord {
  /** The new history begins at this revision, unless the database has a higher one. */
  readonly revision: number;
  /**
   * The history that the data is from. Its `fromRevision` is the last revision that is known to be committed, if the
   * data has later writes.
   */
  readonly from?:
    | (Pick<Restore, 'clusterId' | 'instance'> & { readonly fromRevision?: number | undefined })
    | undefined;
  /** All earlier revisions count as compacted, and not only those of the gap. etcd knows no gaps. */
  readonly marksCompacted?: boolean | undefined;
}

export interface RestoredDatabase {
  readonly revision: number;
  readonly descent: Descent;
  putMeta(key: Uint8Array, value: Uint8Array): void;
  putRecord(revision: number, record: Uint8Array): void;
}

/** Adds a restore to the descent of a database, and raises its revision. */
export function recordRestore(database: RestoredDatabase, record: RestoreRecord): void {
  const revision = Math.max(record.revision, database.revision);
  const fromRevision = Math.min(record.from?.fromRevision ?? Infinity, database.revision);
  database.putMeta(descentKey, encodeDescent([...database.descent, { ...record.from, fromRevision, revision }]));
  const marker = record.marksCompacted === true ? emptyBytes : encodeRestoreMarker(database.revision, revision);
  if (revision > database.revision) database.putRecord(revision, marker);
  // The store finishes this compaction at its next start.
  if (record.marksCompacted === true)
    database.putMeta(latin1ToBytes(MetaKey.scheduledCompactRevision), encodeRevisionKey(revision, 0, false));
}
