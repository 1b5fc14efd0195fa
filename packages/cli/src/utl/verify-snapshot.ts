import type { Clock, Disk } from '@quorate/base';
import { Database } from '@quorate/bbolt';
import { BucketId, bucketNameBytes } from '@quorate/storage';
import { ExitError, exitCodes } from '../command-line/command.ts';
import { verifyChecksum } from './snapshot-checksum.ts';

/**
 * Opens a snapshot for reading, after it has checked the checksum and the structure of the database. This reads the file twice.
 * @throws ExitError or CodedError if no member can be restored from the file
 */
export async function openVerifiedSnapshot(
  deps: { readonly disk: Disk; readonly clock: Clock },
  path: string,
  lockTimeoutMs: number,
): Promise<{ readonly database: Database; readonly hasChecksum: boolean }> {
  const database = await Database.open(deps, path, { readOnly: true, lockTimeoutMs });
  try {
    const hasChecksum = await verifyChecksum(deps.disk, path);
    const { errors } = await database.check();
    if (errors.length > 0) {
      const summary = `snapshot file integrity check failed. ${errors.length} errors found.`;
      throw new ExitError(exitCodes.failure, [summary, ...errors].join('\n'));
    }
    const transaction = database.beginRead();
    const hasKeys = transaction.bucket(bucketNameBytes[BucketId.key] as Uint8Array) !== undefined;
    transaction.close();
    if (!hasKeys) throw new ExitError(exitCodes.failure, 'the snapshot is not from etcd: it has no bucket "key"');
    return { database, hasChecksum };
  } catch (error) {
    await database.close();
    throw error;
  }
}
