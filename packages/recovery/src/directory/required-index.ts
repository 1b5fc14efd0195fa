import type { Disk } from '@quorate/base';
import { readSavedIndex } from '@quorate/bbolt';

/** What a database shows about its log. */
export interface ShownIndexes {
  /** It is 0 if the database is missing, empty or not reliable. */
  readonly appliedIndex: number;
  /** The indexes of the checkpoints that are known to be of this database. */
  readonly markIndexes: readonly number[];
}

/**
 * Returns the index that the log must reach. An entry is durable before it is applied, so a shorter log has lost
 * acknowledged writes. The disk may have lost the last checkpoints together with the end of the log, so their marks
 * count too. Without a database that tells which checkpoints are its own, all in the checksum file count.
 */
export async function readRequiredIndex(
  disk: Disk,
  databasePath: string,
  { appliedIndex, markIndexes }: ShownIndexes,
): Promise<number> {
  const ownIndex = appliedIndex > 0 ? appliedIndex : await readSavedIndex(disk, databasePath);
  return markIndexes.reduce((a, b) => Math.max(a, b), ownIndex);
}
