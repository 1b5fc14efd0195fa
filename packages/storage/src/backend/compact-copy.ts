import { CodedError, type Disk } from '@quorate/base';
import { Database, type DatabaseDeps, type DatabaseOptions } from '@quorate/bbolt';

const copyPathOf = (path: string): string => `${path}.tmp.defragment`;

/** Removes the copy that an interrupted defragmentation has left. Only the holder of the database's lock may do that. */
export async function removeCompactCopy(disk: Disk, path: string): Promise<void> {
  if (await disk.exists(copyPathOf(path))) await disk.remove(copyPathOf(path));
}

/**
 * Writes a copy without free pages beside the database at `path`, which must not commit meanwhile.
 * @returns the copy, locked and verified, so that it may replace the database
 * @throws CodedError backend/bad-copy, and errors of the database and the disk; the copy is removed then
 */
export async function openCompactCopy(
  deps: DatabaseDeps,
  database: Database,
  path: string,
  options: DatabaseOptions,
): Promise<Database> {
  const copyPath = copyPathOf(path);
  await database.compactTo(copyPath);
  let copy: Database | undefined;
  try {
    copy = await Database.open(deps, copyPath, { ...options, mustExist: true, lockTimeoutMs: 0 });
    const { txid, freePages } = copy.stats();
    // A page that the tree does not reach counts as free.
    if (txid !== database.stats().txid || freePages > 0 || !(await copy.isAt(copyPath))) {
      throw new CodedError('backend/bad-copy', `${copyPath} is not the copy that the defragmentation has written`);
    }
    if (!(await database.isAt(path))) {
      throw new CodedError('backend/bad-copy', `${path} was deleted or replaced during the defragmentation`);
    }
    return copy;
  } catch (error) {
    await copy?.close();
    await removeCompactCopy(deps.disk, path);
    throw error;
  }
}
