import type { Disk } from '@quorate/base';
import { namesIn } from './file-names.ts';

/** A start keeps what it cuts off a segment in SEGMENT.broken, as etcd does. */
const markOf = (names: readonly string[]): string => `${names.findLast((name) => name.endsWith('.wal'))}.broken`;

/** Tells whether a torn record was cut off the last segment. The log then looks complete, but may lack writes. */
export async function isLogMarkedCut(disk: Disk, directory: string): Promise<boolean> {
  const names = await namesIn(disk, directory);
  return names.includes(markOf(names));
}

/** Records that a healing has cut the log. */
export async function markLogCut(disk: Disk, directory: string): Promise<void> {
  const file = await disk.open(`${directory}/${markOf(await namesIn(disk, directory))}`, { write: true, create: true });
  await file.close();
  await disk.syncDirectory(directory);
}
