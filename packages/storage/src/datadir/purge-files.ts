import type { DataDirectoryDeps } from './data-directory.ts';

/**
 * Removes files that are no longer needed and logs `message` for each. A file that cannot be removed does not stop the
 * others.
 * @returns the names of the removed files.
 */
export async function removeFiles(
  { disk, logger }: DataDirectoryDeps,
  directory: string,
  names: readonly string[],
  message: string,
): Promise<string[]> {
  const removed: string[] = [];
  for (const name of names) {
    const path = `${directory}/${name}`;
    try {
      await disk.remove(path);
    } catch (error) {
      logger.error('failed to remove file', { path, error: String(error) });
      continue;
    }
    logger.info(message, { path });
    removed.push(name);
  }
  return removed;
}

/**
 * Removes the oldest files with this suffix until `countMax` are left. Their names sort by age.
 * @returns the names of the removed files.
 */
export async function purgeFiles(
  deps: DataDirectoryDeps,
  directory: string,
  suffix: string,
  countMax: number,
): Promise<string[]> {
  const names = (await deps.disk.list(directory)).filter((name) => name.endsWith(suffix));
  return removeFiles(deps, directory, names.slice(0, Math.max(0, names.length - countMax)), 'purged');
}
