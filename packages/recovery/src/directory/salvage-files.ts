import type { Disk } from '@quorate/base';
import { listFiles } from './file-names.ts';

/** Deletes the results of salvages in a directory. They are copies, which a salvage can make again. */
export async function removeStagings(disk: Disk, directory: string, except?: string): Promise<void> {
  for (const { path } of await listFiles(disk, 'staging', directory)) if (path !== except) await disk.removeAll(path);
}

export const noChecksumsText =
  'No checksums confirm the database, so a changed byte in a key, a value or a user cannot be found, and neither can every old page.';
