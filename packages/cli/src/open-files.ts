import { readFileSync } from 'node:fs';
import { attempt } from '@quorate/base';

/** A member needs this number of files in addition to client connections. */
export const reservedFiles = 150;

/** Returns how many files this process may open, or undefined if there is no limit or the system does not report it. */
export function openFilesMax(): number | undefined {
  // Other systems than Linux do not have this file.
  return attempt(() => parseOpenFilesMax(readFileSync('/proc/self/limits', 'utf8')));
}

/** Returns the soft limit from the kernel's table of limits. */
export function parseOpenFilesMax(table: string): number | undefined {
  const soft = /^Max open files +(\d+)/m.exec(table)?.[1];
  return soft === undefined ? undefined : Number(soft);
}
