import { leasepb, mvccpb } from '@quorate/api';
import { type Clock, copyBytes, latin1FromBytes, latin1ToBytes, MemoryDisk, readUint64BE } from '@quorate/base';
import { Database } from '@quorate/bbolt';
import { type BackendReader, BucketId, MetaKey, openBackend, type PlainBucketId } from '@quorate/storage';

/** A record of the bucket `key`. */
export interface KeyRecord {
  readonly main: number;
  readonly sub: number;
  readonly isTombstone: boolean;
  readonly keyValue: mvccpb.KeyValue;
}

/** The content of a database, read record by record without the indexes of a member. */
export interface DatabaseContent {
  /** The last log entry that the database contains. */
  readonly index: number;
  readonly revision: number;
  /** The revisions of the last started and of the last completed compaction, -1 for none. */
  readonly compactRevision: number;
  readonly finishedCompactRevision: number;
  /** The records, ascending by revision. */
  readonly records: readonly KeyRecord[];
  /**
   * Maps each lease ID to its remaining seconds when a leader starts: the granted TTL, or that of the last checkpoint.
   */
  readonly leases: ReadonlyMap<bigint, number>;
  readonly users: readonly string[];
  readonly isAuthEnabled: boolean;
  readonly alarms: number;
  /** The errors that the page check of the file found. */
  readonly problems: readonly string[];
}

const path = '/db';
const firstKey = new Uint8Array(0);

/**
 * Reads a database file from a disk of its own.
 * @throws the error of opening the file
 */
export async function readDatabase(clock: Clock, bytes: Uint8Array): Promise<DatabaseContent> {
  const disk = new MemoryDisk();
  const file = await disk.open(path, { write: true, create: true });
  await file.write([bytes], 0);
  await file.close();
  const database = await Database.open({ disk, clock }, path, { readOnly: true, lockTimeoutMs: 0 });
  const { errors: problems } = await database.check();
  await database.close();
  let failure: unknown;
  const onFatal = (error: unknown) => {
    failure = error;
  };
  const backend = await openBackend({ disk, clock }, path, { onFatal });
  const content = { ...contentOf(backend), index: backend.consistentIndex, problems };
  await backend.close();
  if (failure !== undefined) throw failure;
  return content;
}

function contentOf(backend: BackendReader): Omit<DatabaseContent, 'index' | 'problems'> {
  const records: KeyRecord[] = [];
  backend.rangeRevisions(0, 0, Number.MAX_SAFE_INTEGER, (main, sub, isTombstone, value) => {
    records.push({ main, sub, isTombstone, keyValue: mvccpb.KeyValue.decode(copyBytes(value)) });
    return true;
  });
  const leases = new Map<bigint, number>();
  for (const { value } of entriesOf(backend, BucketId.lease)) {
    const { id, ttl, remainingTtl } = leasepb.Lease.decode(value);
    leases.set(id, remainingTtl > 0 ? remainingTtl : ttl);
  }

  const scheduled = readRevisionMark(backend, MetaKey.scheduledCompactRevision);
  const finishedCompactRevision = readRevisionMark(backend, MetaKey.finishedCompactRevision);
  const compactRevision = Math.max(scheduled, finishedCompactRevision);
  return {
    revision: Math.max(1, compactRevision, records.at(-1)?.main ?? 0),
    compactRevision,
    finishedCompactRevision,
    records,
    leases,
    users: entriesOf(backend, BucketId.authUsers).map(({ key }) => latin1FromBytes(key)),
    isAuthEnabled: backend.get(BucketId.auth, latin1ToBytes('authEnabled'))?.[0] === 1,
    alarms: entriesOf(backend, BucketId.alarm).length,
  };
}

function entriesOf(backend: BackendReader, bucket: PlainBucketId) {
  const entries: { key: Uint8Array; value: Uint8Array }[] = [];
  backend.range(
    bucket,
    firstKey,
    undefined,
    Number.MAX_SAFE_INTEGER,
    (key, value) => entries.push({ key: copyBytes(key), value: copyBytes(value) }) > 0,
  );
  return entries;
}

/** Returns the revision of a compaction mark, -1 when it is missing. */
function readRevisionMark(backend: BackendReader, name: string): number {
  const mark = backend.get(BucketId.meta, latin1ToBytes(name));
  return mark === undefined ? -1 : readUint64BE(mark, 0);
}

/** Returns the existing keys, by name: the last record of each key, unless it is a deletion. */
export function liveKeys({ records }: Pick<DatabaseContent, 'records'>): Map<string, mvccpb.KeyValue> {
  const live = new Map<string, mvccpb.KeyValue>();
  for (const { isTombstone, keyValue } of records) {
    const name = latin1FromBytes(keyValue.key);
    if (isTombstone) live.delete(name);
    else live.set(name, keyValue);
  }
  return live;
}
