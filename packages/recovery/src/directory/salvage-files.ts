import type { Disk } from '@quorate/base';
import type { DataDirectoryLayout } from '@quorate/storage';
import { listFiles } from './file-names.ts';

/** A database that a salvage has written, and that no member uses yet. */
export interface Salvaged {
  readonly layout: DataDirectoryLayout;
  /** The sentences that say what is lost or uncertain. */
  readonly losses: readonly string[];
  readonly keys: number;
  readonly lastRecordRevision: number;
  /** The highest revision that the damaged files show. */
  readonly highestRevision: number;
}

/** Deletes the results of salvages in a directory. They are copies, which a salvage can make again. */
export async function removeStagings(disk: Disk, directory: string, except?: string): Promise<void> {
  for (const { path } of await listFiles(disk, 'staging', directory)) if (path !== except) await disk.removeAll(path);
}

export const noChecksumsText =
  'No checksums confirm the database, so a changed byte in a key, a value or a user cannot be found, and neither can every old page.';
