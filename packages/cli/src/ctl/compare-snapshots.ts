import { equalBytes, latin1ToBytes, readUint64BE } from '@quorate/base';
import { NodeClock, NodeDisk } from '@quorate/base/node';
import { BucketId, bucketNameBytes, MetaKey } from '@quorate/storage';
import { openDatabase } from '../utl/database-file.ts';

/** `unknown` means that the snapshots have no record of a key in common, and none that contradicts the other. */
export type Continuity = 'continues' | 'differs' | 'unknown';

async function withRecords<Result>(path: string, use: (records: Records) => Promise<Result>): Promise<Result> {
  const deps = { disk: new NodeDisk(), clock: new NodeClock() };
  const { database, close } = await openDatabase(deps, path, { readOnly: true, lockTimeoutMs: 0 });
  const transaction = database.beginRead();
  try {
    return await use(recordsOf(transaction));
  } finally {
    transaction.close();
    await close();
  }
}

type Transaction = ReturnType<Awaited<ReturnType<typeof openDatabase>>['database']['beginRead']>;
type Records = ReturnType<typeof recordsOf>;

function recordsOf(transaction: Transaction) {
  const [keys, meta] = [BucketId.key, BucketId.meta].map((id) => transaction.bucket(bucketNameBytes[id] as Uint8Array));
  const compacted = meta?.get(latin1ToBytes(MetaKey.scheduledCompactRevision));
  const compactRevision = compacted === undefined ? 0 : readUint64BE(compacted, 0);
  const cursor = keys?.cursor();
  const lastRevision = cursor?.last() ? readUint64BE(cursor.key as Uint8Array, 0) : 0;
  return { keys, compactRevision, revision: Math.max(1, lastRevision, compactRevision) };
}

/**
 * Compares the records of two snapshots up to the revision of the earlier one. In one history, a record that only the
 * later snapshot has is older than the compaction of the earlier snapshot.
 */
export function compareSnapshots(earlierPath: string, laterPath: string): Promise<Continuity> {
  return withRecords(earlierPath, (earlier) =>
    withRecords(laterPath, async (later) => {
      if (later.revision < earlier.revision) return 'differs';
      let result: Continuity = 'unknown';
      const cursor = later.keys?.cursor();
      for (let has = cursor?.first(); has && cursor !== undefined; has = cursor.next()) {
        const revision = readUint64BE(cursor.key as Uint8Array, 0);
        if (revision > earlier.revision) break;
        const other = earlier.keys?.get(cursor.key as Uint8Array);
        if (other === undefined && revision <= earlier.compactRevision) continue;
        if (other === undefined || !equalBytes(other, cursor.value as Uint8Array)) return 'differs';
        result = 'continues';
      }
      return result;
    }),
  );
}
