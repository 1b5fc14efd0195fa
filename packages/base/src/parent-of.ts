import type { Disk } from './disk.ts';

/** Returns the directory that contains `path`. A root is its own parent. */
export function parentOf({ isWindows = false }: Pick<Disk, 'isWindows'>, path: string): string {
  const drive = isWindows ? (/^[a-z]:/i.exec(path)?.[0] ?? '') : '';
  const separator = Math.max(path.lastIndexOf('/'), isWindows ? path.lastIndexOf('\\') : -1);
  if (separator < 0) return `${drive}.`;
  return path.slice(0, Math.max(separator, drive.length + 1));
}
