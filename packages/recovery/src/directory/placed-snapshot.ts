import { CodedError, findDamage, hasCode } from '@quorate/base';
import { Database } from '@quorate/bbolt';
import { type DataDirectoryLayout, type SnapshotFileDeps, verifySnapshotDigest } from '@quorate/storage';
import { shellWord } from '@quorate/text-formats';
import { type DatabaseOverview, describeDatabase } from './database-overview.ts';
import type { InspectionDeps } from './inspect-directory.ts';
import { describeLog } from './log-overview.ts';
import { TolerantDisk } from './tolerant-disk.ts';

/**
 * Finds a saved snapshot that someone has copied over the database, and that the log would change or contradict. Only
 * `snapshot save` ends a file with its SHA-256, and the first commit of a member makes that digest wrong.
 * @returns the finding, with the command for each choice
 */
export async function findPlacedSnapshot(
  given: InspectionDeps & SnapshotFileDeps,
  layout: DataDirectoryLayout,
): Promise<string | undefined> {
  const deps = { ...given, disk: new TolerantDisk(given.disk) };
  const snapshot = await readIfSaved(deps, layout.database);
  if (snapshot === undefined) return undefined;
  const log = await describeLog(deps, layout.wal);
  const isOwn = snapshot.members.some(({ id }) => id === log.metadata?.nodeId);
  if (isOwn && log.lastWriteIndex <= snapshot.appliedIndex) return undefined;
  const command = (path: string) => `\`quorate recover --keep=${shellWord(path)}\``;
  const keepLog = isOwn
    ? `To keep those writes instead, run ${command(layout.root)}.`
    : 'To keep the data of the log instead, put the database back that was there.';
  return (
    `${layout.database} is a saved snapshot of revision ${snapshot.revision}, but the log ${isOwn ? 'has later writes' : 'is that of another cluster'}. ` +
    `To restore the snapshot, run ${command(layout.database)} with the member's usual flags. ${keepLog}`
  );
}

/** It is no damage, so neither the autopilot nor `--continue-after-damage` makes the choice. */
export const placedSnapshotError = (finding: string): CodedError => new CodedError('datadir/placed-snapshot', finding);

async function readIfSaved(
  deps: InspectionDeps & SnapshotFileDeps,
  path: string,
): Promise<DatabaseOverview | undefined> {
  try {
    if (!(await deps.disk.exists(path)) || !(await verifySnapshotDigest(deps, path))) return undefined;
    const database = await Database.open(deps, path, { readOnly: true, checksums: false, lockTimeoutMs: 0 });
    return await describeDatabase(database, deps.clock).finally(() => database.close());
  } catch (error) {
    // The start waits for the lock, and reports the damage.
    const isLeftToStart = ['restore/checksum', 'restore/truncated', 'bbolt/timeout'].some((code) =>
      hasCode(error, code),
    );
    if (isLeftToStart || findDamage(error) !== undefined) return undefined;
    throw error;
  }
}
