import { copyBytes, hasCode, latin1ToBytes, readUint64BE } from '@quorate/base';
import { Database, type WriteBucket, type WriteTransaction } from '@quorate/bbolt';
import { KeyValueEncoder } from '@quorate/state-machine';
import { BucketId, bucketNameBytes, encodeRevisionKey, MetaKey } from '@quorate/storage';
import { damaged, withMissingFile } from '../errors.ts';
import { isSameProcess, type SegmentFile, type SnapshotFile } from '../format/names.ts';
import { readRecords } from '../format/records.ts';
import { databaseOf } from '../format/snapshot-digest.ts';
import type { Plan, RestoreDeps } from './contract.ts';
import { readSegments } from './read-segments.ts';
import { type Change, replay } from './replay.ts';
import { RestoredLeases } from './restored-leases.ts';

/** The database is committed after this size of changes, each with an allowance for its objects. */
const commitBytes = 16 * 1024 * 1024;
const changeOverheadBytes = 200;
const cacheBytesMax = 16 * 1024 * 1024;
/** The TTL of a lease may be in one of this many segments after the one with its put. */
const lookAheadSegments = 8;

export interface WrittenDatabase {
  /** The number of puts and deletes after the snapshot. */
  readonly changes: number;
  /** The number of leases whose TTL is unknown. */
  readonly unknownLeases: number;
}

interface BucketContent {
  readonly id: BucketId;
  readonly entries: readonly (readonly [key: Uint8Array, value: Uint8Array])[];
}

export const bucketOf = (transaction: WriteTransaction, id: BucketId): WriteBucket =>
  transaction.createBucketIfMissing(bucketNameBytes[id] as Uint8Array);

/**
 * Writes the database that a member had at the revision of a plan, with the history since its snapshot. It replaces the
 * file.
 * @throws CodedError backup/damaged, backup/key
 */
export async function writeDatabase(deps: RestoreDeps, plan: Plan, path: string): Promise<WrittenDatabase> {
  const { snapshot, usersFrom = snapshot } = plan;
  // The second download replaces the first, so the restore needs no space for two databases.
  const users = usersFrom.name === snapshot.name ? [] : await withSnapshot(deps, usersFrom, path, readUsers);
  return withSnapshot(deps, snapshot, path, (database) => applyChanges(deps, plan, database, users));
}

async function withSnapshot<Result>(
  deps: RestoreDeps,
  snapshot: SnapshotFile,
  path: string,
  work: (database: Database) => Result | Promise<Result>,
): Promise<Result> {
  await download(deps, snapshot, path).catch((error: unknown) => {
    throw withMissingFile(snapshot.name, error);
  });
  try {
    const database = await Database.open(deps, path, { cacheBytesMax });
    try {
      return await work(database);
    } finally {
      await database.close();
    }
  } catch (error) {
    // A member computes a valid checksum over a damaged database too.
    throw hasCode(error, 'bbolt/corrupt') ? damaged(snapshot.name, (error as Error).message) : error;
  }
}

async function download(deps: RestoreDeps, { name, bytes, isEncrypted }: SnapshotFile, path: string): Promise<void> {
  const { store, disk, decoding } = deps;
  const file = await disk.open(path, { write: true, create: true });
  const chunks = databaseOf(decoding, isEncrypted ? decoding.decrypt(name)(store.read(name)) : store.read(name));
  try {
    await file.truncate(0);
    let next = await chunks.next();
    for (let position = 0; !next.done; next = await chunks.next()) {
      await file.write([next.value], position);
      position += next.value.length;
      deps.onProgress?.('snapshot', position, bytes);
    }
    if (next.value === undefined) throw damaged(name, 'its checksum is wrong');
  } finally {
    await chunks.return(undefined);
    await file.close();
  }
}

function readUsers(database: Database): BucketContent[] {
  using transaction = database.beginRead();
  return [BucketId.auth, BucketId.authUsers, BucketId.authRoles].map((id) => {
    const entries: [Uint8Array, Uint8Array][] = [];
    const cursor = transaction.bucket(bucketNameBytes[id] as Uint8Array)?.cursor();
    for (let has = cursor?.first(); has && cursor !== undefined; has = cursor.next()) {
      entries.push([copyBytes(cursor.key as Uint8Array), copyBytes(cursor.value as Uint8Array)]);
    }
    return { id, entries };
  });
}

function replaceBucket(transaction: WriteTransaction, { id, entries }: BucketContent): void {
  bucketOf(transaction, id);
  transaction.deleteBucket(bucketNameBytes[id] as Uint8Array);
  const bucket = bucketOf(transaction, id);
  for (const [key, value] of entries) bucket.put(key, value);
}

async function applyChanges(
  deps: RestoreDeps,
  plan: Plan,
  database: Database,
  users: readonly BucketContent[],
): Promise<WrittenDatabase> {
  const { period, snapshot, revision } = plan;
  const leases = new RestoredLeases();
  const encoder = new KeyValueEncoder();
  let transaction = database.beginWrite();
  let keys: WriteBucket | undefined;
  let [changes, bytes] = [0, 0];
  try {
    const first = revisionOf(transaction);
    if (first < snapshot.low || first > snapshot.high) throw damaged(snapshot.name, `it has revision ${first}`);
    const change = (one: Change) => {
      const { record, fields, isDelete, sub } = one;
      if (fields.mod <= first || fields.mod > revision) return;
      keys ??= Object.assign(bucketOf(transaction, BucketId.key), { fillPercent: 0.9 });
      const value = isDelete ? encoder.tombstone(record, fields.keyStart, fields.keyEnd) : record;
      keys.put(encodeRevisionKey(fields.mod, sub, isDelete), value);
      leases.apply(one);
      changes++;
      bytes += value.length + changeOverheadBytes;
    };
    const afterBlock = async () => {
      if (bytes < commitBytes) return;
      await transaction.commit();
      [transaction, keys, bytes] = [database.beginWrite(), undefined, 0];
    };
    const lease = (record: Parameters<RestoredLeases['addRecord']>[0]) => {
      if (record.revision <= revision) leases.addRecord(record);
    };
    await replay(deps, segmentsAfter(first, plan), { change, afterBlock, lease });
    if (leases.lacksRecords) {
      const later = period.segments.filter(({ after }) => after >= revision).slice(0, lookAheadSegments);
      for await (const { blocks } of readSegments(deps, later))
        for await (const block of blocks) readRecords(block, { lease });
    }
    const unknownLeases = leases.write(bucketOf(transaction, BucketId.lease), first);
    // The alarms are those of other members at another time.
    replaceBucket(transaction, { id: BucketId.alarm, entries: [] });
    for (const content of users) replaceBucket(transaction, content);
    await transaction.commit();
    return { changes, unknownLeases };
  } finally {
    transaction.rollback();
  }
}

/**
 * Returns the segments that lead from the revision of the snapshot to that of the plan. Another job may have saved a
 * copy of the cluster. If its segment comes first, a segment of the snapshot's job goes before it, so that the replay
 * compares the two histories.
 */
function segmentsAfter(first: number, { period, snapshot, revision }: Plan): SegmentFile[] {
  const from = (start: number) => period.segments.filter(({ after, last }) => last > start && after < revision);
  const isOwn = ({ job }: SegmentFile) => isSameProcess(job, snapshot.job) || isSameProcess(snapshot.job, job);
  if (first === revision) return [];
  if (from(first).every((one) => one.after > first || isOwn(one))) return from(first);
  const anchor = period.segments.findLast((one) => isOwn(one) && one.after < one.last && one.last <= first);
  return anchor === undefined ? from(first) : [anchor, ...from(anchor.last)];
}

/** A compaction may have removed the record of the last revision. */
function revisionOf(transaction: WriteTransaction): number {
  const meta = bucketOf(transaction, BucketId.meta);
  const cursor = bucketOf(transaction, BucketId.key).cursor();
  const marks = [MetaKey.scheduledCompactRevision, MetaKey.finishedCompactRevision].map((name) =>
    meta.get(latin1ToBytes(name)),
  );
  return Math.max(
    1,
    ...[cursor.last() ? cursor.key : undefined, ...marks].map((key) => (key ? readUint64BE(key, 0) : 0)),
  );
}
