import type { Clock, Disk } from '@quorate/base';
import { sha256 } from '@quorate/base/node';
import type { Database } from '@quorate/bbolt';
import { BucketId, bucketNameBytes, verifySnapshotDigest } from '@quorate/storage';
import { ExitError, exitCodes } from '../command-line/command.ts';
import { type LockedDatabase, openDatabase } from './database-file.ts';

/**
 * Opens a snapshot for reading, after it has checked the checksum and the structure of the database. This reads the
 * file twice.
 * @throws ExitError or CodedError if no member can be restored from the file
 */
export async function openVerifiedSnapshot(
  deps: { readonly disk: Disk; readonly clock: Clock },
  path: string,
  lockTimeoutMs: number,
): Promise<LockedDatabase<Database> & { readonly hasChecksum: boolean }> {
  const { database, close } = await openDatabase(deps, path, { readOnly: true, lockTimeoutMs });
  try {
    const hasChecksum = await verifySnapshotDigest({ ...deps, sha256 }, path);
    const { errors } = await database.check();
    if (errors.length > 0) {
      const summary = `snapshot file integrity check failed. ${errors.length} errors found.`;
      throw new ExitError(exitCodes.failure, [summary, ...errors].join('\n'));
    }
    const transaction = database.beginRead();
    const hasKeys = transaction.bucket(bucketNameBytes[BucketId.key] as Uint8Array) !== undefined;
    transaction.close();
    if (!hasKeys) throw new ExitError(exitCodes.failure, 'the snapshot is not from etcd: it has no bucket "key"');
    return { database, close, hasChecksum };
  } catch (error) {
    await close();
    throw error;
  }
}
