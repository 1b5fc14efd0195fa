import type { Descent } from '@quorate/api';
import { attempt, type Clock, crc32c, emptyBytes, latin1ToBytes, readUint64BE, utf8FromBytes } from '@quorate/base';
import { Database, type DatabaseDeps, type ReadTransaction, Slice, type WriteTransaction } from '@quorate/bbolt';
import { decodeMember, isRestoreMarker, KeyValueFields, type MemberInfo } from '@quorate/state-machine';
import {
  BucketId,
  bucketNameBytes,
  CommittedReader,
  decodeDescent,
  descentKey,
  isRevisionKey,
  MetaKey,
  type RecordSample,
  tombstoneKeyBytes,
} from '@quorate/storage';
import { KeySet } from './key-set.ts';
import { storageVersion } from './storage-version.ts';

export interface DatabaseOverview {
  readonly sizeBytes: number;
  readonly hasChecksums?: boolean;
  readonly storageVersion: string;
  readonly clusterVersion: string;
  readonly revision: number;
  /** Undefined before the first compaction. */
  readonly compactRevision: number | undefined;
  readonly descent: Descent;
  /** The last log entry that the database contains. */
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  readonly members: readonly MemberInfo[];
  /** The number of keys in each bucket. */
  readonly buckets: readonly (readonly [name: string, keys: number])[];
  /** The number of keys that exist at the revision, if the caller has asked for it. */
  readonly liveKeys?: number;
  /** It comes with `liveKeys`. Before the first compaction, it is etcd's hash of the keys at the revision. */
  readonly hashOfRecords?: number;
  /** They come with `liveKeys`: the puts at doubling distances from the oldest put. */
  readonly samples?: readonly RecordSample[];
}

export async function describeDatabase(
  database: Database,
  clock: Clock,
  { countsLiveKeys = false } = {},
): Promise<DatabaseOverview> {
  using transaction = database.beginRead();
  const { consistentIndex, consistentTerm } = new CommittedReader(transaction);
  const clusterVersion = bucketOf(transaction, BucketId.cluster)?.get(latin1ToBytes('clusterVersion'));
  return {
    sizeBytes: database.sizeBytes,
    hasChecksums: transaction.meta.stamp !== undefined,
    storageVersion: storageVersion(bucketOf(transaction, BucketId.meta)),
    clusterVersion: clusterVersion === undefined ? '' : utf8FromBytes(clusterVersion),
    revision: lastRevisionOf(transaction),
    compactRevision: compactRevisionOf(transaction),
    descent: descentOf(transaction),
    appliedIndex: consistentIndex,
    appliedTerm: consistentTerm,
    members: membersOf(transaction),
    buckets: await countKeys(transaction, clock),
    ...(countsLiveKeys && (await scanRecords(transaction, clock))),
  };
}

/** Returns the revision of a database file, or 0 if it is unusable. */
export async function readRevision(deps: DatabaseDeps, path: string): Promise<number> {
  const database = await Database.open(deps, path, { readOnly: true, lockTimeoutMs: 0, checksums: false }).catch(
    () => undefined,
  );
  if (database === undefined) return 0;
  const transaction = database.beginRead();
  const revision = attempt(() => lastRevisionOf(transaction)) ?? 0;
  transaction.close();
  await database.close();
  return revision;
}

type Buckets = ReadTransaction | WriteTransaction;

const bucketOf = (transaction: Buckets, id: BucketId) => transaction.bucket(bucketNameBytes[id] as Uint8Array);

/** Returns the revision of the last record. */
export function lastRevisionOf(transaction: Buckets): number {
  const cursor = bucketOf(transaction, BucketId.key)?.cursor();
  if (cursor === undefined || !cursor.last()) return 1;
  return isRevisionKey(cursor.key, 0, cursor.keyLength) ? readUint64BE(cursor.key, 0) : 0;
}

/** A compaction rejects reads as soon as it is scheduled. */
export function compactRevisionOf(transaction: Buckets): number | undefined {
  const marks = [MetaKey.scheduledCompactRevision, MetaKey.finishedCompactRevision].flatMap((key) => {
    const mark = bucketOf(transaction, BucketId.meta)?.get(latin1ToBytes(key));
    return mark === undefined ? [] : [readUint64BE(mark, 0)];
  });
  return marks.length === 0 ? undefined : Math.max(...marks);
}

/** Returns the revision at which a member starts. A compaction may have removed the record of that revision. */
export const currentRevisionOf = (transaction: Buckets): number =>
  Math.max(lastRevisionOf(transaction), compactRevisionOf(transaction) ?? 1);

export const descentOf = (transaction: Buckets): Descent =>
  decodeDescent(bucketOf(transaction, BucketId.meta)?.get(descentKey));

function membersOf(transaction: ReadTransaction): MemberInfo[] {
  const members: MemberInfo[] = [];
  const cursor = bucketOf(transaction, BucketId.members)?.cursor();
  for (let found = cursor?.first(); found; found = cursor?.next()) {
    members.push(decodeMember(cursor?.value as Uint8Array));
  }
  return members;
}

async function countKeys(transaction: ReadTransaction, clock: Clock): Promise<[string, number][]> {
  const counts: [string, number][] = [];
  const slice = new Slice(clock);
  const names = transaction.root().cursor();
  for (let hasName = names.first(); hasName; hasName = names.next()) {
    const cursor = transaction.scan(names.key)?.cursor();
    let count = 0;
    for (let found = cursor?.first(); found; found = cursor?.next()) {
      count += 1;
      if (slice.spent()) await slice.rest();
    }
    counts.push([utf8FromBytes(names.key), count]);
  }
  return counts;
}

async function scanRecords(transaction: ReadTransaction, clock: Clock) {
  const [keys, fields, slice] = [new KeySet(), new KeyValueFields(), new Slice(clock)];
  const cursor = transaction.scan(bucketNameBytes[BucketId.key] as Uint8Array)?.cursor();
  let hashOfRecords = crc32c(0, latin1ToBytes('key'));
  if (cursor === undefined) return { liveKeys: 0, hashOfRecords };
  const samples: RecordSample[] = [];
  let puts = 0;
  for (let found = cursor.first(); found; found = cursor.next()) {
    const { keyLength, value = emptyBytes } = cursor;
    hashOfRecords = crc32c(crc32c(hashOfRecords, cursor.key, 0, keyLength), value);
    fields.read(value);
    if (keyLength === tombstoneKeyBytes) keys.delete(value, fields.keyStart, fields.keyEnd);
    else if (!isRestoreMarker(value)) {
      keys.add(value, fields.keyStart, fields.keyEnd);
      if (++puts === 2 ** samples.length)
        samples.push([readUint64BE(cursor.key, 0), readUint64BE(cursor.key, 9), crc32c(0, value)]);
    }
    if (slice.spent()) await slice.rest();
  }
  return { liveKeys: keys.size, hashOfRecords, samples };
}
