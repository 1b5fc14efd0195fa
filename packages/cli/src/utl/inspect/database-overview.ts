import { latin1ToBytes, readUint64BE, utf8FromBytes } from '@quorate/base';
import type { NodeClock } from '@quorate/base/node';
import { type Database, type ReadTransaction, Slice } from '@quorate/bbolt';
import { decodeMember, type MemberInfo } from '@quorate/state-machine';
import { BucketId, bucketNameBytes, CommittedReader, isRevisionKey, MetaKey } from '@quorate/storage';
import { storageVersion } from '../storage-version.ts';

export interface DatabaseOverview {
  readonly sizeBytes: number;
  readonly storageVersion: string;
  readonly clusterVersion: string;
  readonly revision: number;
  /** Undefined before the first compaction. */
  readonly compactRevision: number | undefined;
  /** The last log entry that the database contains. */
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  readonly members: readonly MemberInfo[];
  /** The number of keys in each bucket. */
  readonly buckets: readonly (readonly [name: string, keys: number])[];
}

export async function describeDatabase(database: Database, clock: NodeClock): Promise<DatabaseOverview> {
  const transaction = database.beginRead();
  try {
    const { consistentIndex, consistentTerm } = new CommittedReader(transaction);
    const meta = (key: string) => bucketOf(transaction, BucketId.meta)?.get(latin1ToBytes(key));
    // A compaction rejects reads as soon as it is scheduled.
    const compactions = [MetaKey.scheduledCompactRevision, MetaKey.finishedCompactRevision].flatMap((key) => {
      const mark = meta(key);
      return mark === undefined ? [] : [readUint64BE(mark, 0)];
    });
    const clusterVersion = bucketOf(transaction, BucketId.cluster)?.get(latin1ToBytes('clusterVersion'));
    return {
      sizeBytes: database.sizeBytes,
      storageVersion: storageVersion(bucketOf(transaction, BucketId.meta)),
      clusterVersion: clusterVersion === undefined ? '' : utf8FromBytes(clusterVersion),
      revision: lastRevision(transaction),
      compactRevision: compactions.length === 0 ? undefined : Math.max(...compactions),
      appliedIndex: consistentIndex,
      appliedTerm: consistentTerm,
      members: membersOf(transaction),
      buckets: await countKeys(transaction, clock),
    };
  } finally {
    transaction.close();
  }
}

const bucketOf = (transaction: ReadTransaction, id: BucketId) => transaction.bucket(bucketNameBytes[id] as Uint8Array);

function lastRevision(transaction: ReadTransaction): number {
  const cursor = bucketOf(transaction, BucketId.key)?.cursor();
  if (cursor === undefined || !cursor.last()) return 1;
  return isRevisionKey(cursor.key, 0, cursor.keyLength) ? readUint64BE(cursor.key, 0) : 0;
}

function membersOf(transaction: ReadTransaction): MemberInfo[] {
  const members: MemberInfo[] = [];
  const cursor = bucketOf(transaction, BucketId.members)?.cursor();
  for (let found = cursor?.first(); found; found = cursor?.next()) {
    members.push(decodeMember(cursor?.value as Uint8Array));
  }
  return members;
}

async function countKeys(transaction: ReadTransaction, clock: NodeClock): Promise<[string, number][]> {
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
