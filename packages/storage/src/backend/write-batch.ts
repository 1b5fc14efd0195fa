import { allocateUnsafe, latin1ToBytes, writeUint64BE } from '@quorate/base';
import { nodeElementBytes, type Slice, type WriteBucket, type WriteTransaction } from '@quorate/bbolt';
import type { Batch } from './batch.ts';
import { BucketId, bucketNameBytes, MetaKey, type PlainBucketId } from './bucket-id.ts';
import { isDamagedPage } from './file-protection.ts';
import { compareLatin1 } from './plain-bucket.ts';
import { tombstoneKeyBytes, writeRevisionKey } from './revision-key.ts';

/** The keys of bucket `key` only grow, so that full pages waste nothing. */
const keyFillPercent = 0.9;

/** A put needs an element, a view of its value, and its place in the new page. */
const putExtraBytes = nodeElementBytes + 160;
/** The keys of this many records share one buffer: an object for each key would cost more than its bytes. */
const keysPerBuffer = 4096;

/**
 * Writes all changes of a closed batch into the transaction, in slices, and creates missing buckets.
 * @param bytesMax the transaction spills when its changed pages take more memory
 */
export async function writeBatch(
  transaction: WriteTransaction,
  batch: Batch,
  slice: Slice,
  bytesMax = Number.POSITIVE_INFINITY,
): Promise<void> {
  await writeRevisions(transaction, batch, slice, bytesMax);
  const buckets = bucketNameBytes.map((name) => transaction.createBucketIfMissing(name));
  for (let id = 0; id < buckets.length; id++) {
    if (id !== BucketId.key) await writePlain(buckets[id] as WriteBucket, batch.of(id as PlainBucketId), slice);
  }
  writeConsistentIndex(buckets[BucketId.meta] as WriteBucket, batch);
}

function openKeyBucket(transaction: WriteTransaction): WriteBucket {
  const bucket = transaction.createBucketIfMissing(bucketNameBytes[BucketId.key] as Uint8Array);
  bucket.fillPercent = keyFillPercent;
  return bucket;
}

async function writeRevisions(
  transaction: WriteTransaction,
  batch: Batch,
  slice: Slice,
  bytesMax: number,
): Promise<void> {
  let bucket = openKeyBucket(transaction);
  let putBytes = 0;
  const spill = async () => {
    await transaction.spill();
    bucket = openKeyBucket(transaction);
    putBytes = 0;
  };
  let keys: Uint8Array = new Uint8Array(tombstoneKeyBytes);
  const deleted = batch.deletedRevisions.sorted();
  for (let i = 0; i < deleted.length; i += 2) {
    if (transaction.loadedBytes > bytesMax) await spill();
    const code = deleted[i + 1] as number;
    bucket.deleteSpan(keys, 0, writeRevisionKey(keys, 0, deleted[i] as number, code >>> 1, (code & 1) === 1));
    if (slice.spent()) await slice.rest();
  }
  const { revisions } = batch;
  let position = keys.length;
  for (let i = 0; i < revisions.length; i++) {
    const value = revisions.unjoinedAt(i);
    if (value === undefined) continue;
    if (transaction.loadedBytes + putBytes > bytesMax) await spill();
    if (position + tombstoneKeyBytes > keys.length) {
      keys = allocateUnsafe(Math.min(revisions.length - i, keysPerBuffer) * tombstoneKeyBytes);
      position = 0;
    }
    const code = revisions.codes[i] as number;
    const length = writeRevisionKey(keys, position, revisions.mains[i] as number, code >>> 1, (code & 1) === 1);
    try {
      bucket.putSpan(keys, position, length, value);
    } catch (error) {
      if (!isDamagedPage(error)) throw error;
      // Revisions only grow, so a new one belongs after the damaged leaf.
      bucket.appendLeaf(keys.subarray(position, position + length));
      bucket.putSpan(keys, position, length, value);
    }
    position += length;
    putBytes += value.length + putExtraBytes;
    if (slice.spent()) await slice.rest();
  }
}

async function writePlain(
  bucket: WriteBucket,
  changes: ReadonlyMap<string, Uint8Array | null>,
  slice: Slice,
): Promise<void> {
  if (changes.size === 0) return;
  for (const key of [...changes.keys()].sort(compareLatin1)) {
    const value = changes.get(key);
    if (value === null || value === undefined) bucket.delete(latin1ToBytes(key));
    else bucket.put(latin1ToBytes(key), value);
    if (slice.spent()) await slice.rest();
  }
}

function writeConsistentIndex(meta: WriteBucket, batch: Batch): void {
  if (batch.consistentIndex === 0) return;
  meta.put(latin1ToBytes(MetaKey.consistentIndex), uint64(batch.consistentIndex));
  if (batch.consistentTerm > 0) meta.put(latin1ToBytes(MetaKey.term), uint64(batch.consistentTerm));
}

function uint64(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  writeUint64BE(value, bytes, 0);
  return bytes;
}
