import type { Disk, Logger } from '@quorate/base';
import type { DataDirectoryLayout } from './layout.ts';
import { removeFiles } from './purge-files.ts';

/** A member keeps the damaged files of this many healings. */
const healingsMax = 3;

/** Returns the name under which a member keeps a damaged file after it has healed. */
export const brokenPathOf = (path: string, timeMs: number): string => `${path}.${timeMs}.broken`;

const timeOf = (name: string): number => Number(/^(?:db|\w+-\w+\.wal)\.(\d+)\.broken(?:\.checksums)?$/.exec(name)?.[1]);

/** Returns the times in the names of the damaged files, in ascending order. */
export async function listHealings(disk: Disk, { snap, wal }: DataDirectoryLayout): Promise<number[]> {
  const names = [...(await disk.list(snap)), ...(await disk.list(wal))];
  return [...new Set(names.map(timeOf).filter(Number.isSafeInteger))].sort((a, b) => a - b);
}

/**
 * Removes the damaged files of earlier healings. A healing loses no write, so these files have nothing of their own.
 */
export async function purgeBrokenFiles(
  deps: { readonly disk: Disk; readonly logger: Logger },
  layout: DataDirectoryLayout,
): Promise<void> {
  const old = (await listHealings(deps.disk, layout)).slice(0, -healingsMax);
  for (const directory of [layout.snap, layout.wal]) {
    const names = (await deps.disk.list(directory)).filter((name) => old.includes(timeOf(name)));
    await removeFiles(deps, directory, names, 'purged');
  }
}
