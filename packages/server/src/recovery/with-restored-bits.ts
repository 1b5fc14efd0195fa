import { noMetrics, silentLogger } from '@quorate/base';
import { checksumPathOf } from '@quorate/bbolt';
import { copyFile, type DataDirectoryLayout, touchDirectory } from '@quorate/storage';
import { type DatabaseDeps, restoreFlippedBits } from '../membership/bootstrap/open-database.ts';

/**
 * Copies a database to `staged`, and restores the flipped bits of the copy.
 * @returns the layout with that copy as its database, or undefined if the database has no flipped bit
 */
export async function withRestoredBits(
  { disk, clock }: Pick<DatabaseDeps, 'disk' | 'clock'>,
  layout: DataDirectoryLayout,
  staged: DataDirectoryLayout,
  onAmbiguousBit: (page: number) => void,
): Promise<DataDirectoryLayout | undefined> {
  const { database } = staged;
  const checksums = checksumPathOf(layout.database);
  if (!(await disk.exists(layout.database)) || !(await disk.exists(checksums))) return undefined;
  await touchDirectory(disk, staged.snap);
  await copyFile(disk, layout.database, database);
  await copyFile(disk, checksums, checksumPathOf(database));
  const quiet = { disk, clock, logger: silentLogger, metrics: noMetrics };
  const isRestored = await restoreFlippedBits(quiet, database, onAmbiguousBit);
  return isRestored ? { ...layout, database } : undefined;
}
