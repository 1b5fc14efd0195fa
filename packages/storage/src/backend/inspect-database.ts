import { Database, type DatabaseDeps } from '@quorate/bbolt';
import type { BackendOptions } from './bbolt-backend.ts';
import { readCommitted } from './committed-reader.ts';

/**
 * Reads the consistent index and term from the file of a store that is not open elsewhere. It reads only a few pages.
 * @throws CodedError of the database (bbolt/invalid, bbolt/checksum, …) and of the disk
 */
export async function inspectDatabase(
  deps: DatabaseDeps,
  path: string,
  checkContent?: BackendOptions['checkContent'],
  lockTimeoutMs = Number.POSITIVE_INFINITY,
): Promise<{ readonly consistentIndex: number; readonly consistentTerm: number }> {
  const database = await Database.open(deps, path, { readOnly: true, lockTimeoutMs, checksums: false });
  try {
    return readCommitted(database, (content) => {
      checkContent?.(content);
      return { consistentIndex: content.consistentIndex, consistentTerm: content.consistentTerm };
    });
  } finally {
    await database.close();
  }
}
