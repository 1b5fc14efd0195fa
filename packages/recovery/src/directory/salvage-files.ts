import type { Disk } from '@quorate/base';
import { type DataDirectoryLayout, layoutOf } from '@quorate/storage';
import { namesIn } from './set-aside.ts';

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

const stagingPrefix = 'salvage.tmp-';

/** Returns the place in a directory at which a salvage writes its result. */
export const stagingIn = (directory: string, timeMs: number): DataDirectoryLayout =>
  layoutOf(`${directory}/${stagingPrefix}${Math.floor(timeMs)}`);

/** Returns the path of a report. In a member's directory it has the time of the files that were set aside. */
export const salvageReportPath = ({ member }: DataDirectoryLayout, timeMs?: number): string =>
  `${member}/salvage${timeMs === undefined ? '' : `-${timeMs}`}.jsonl`;

/** Deletes the results of salvages in a directory. They are copies, which a salvage can make again. */
export async function removeStagings(disk: Disk, directory: string, except?: string): Promise<void> {
  for (const name of await namesIn(disk, directory))
    if (name.startsWith(stagingPrefix) && `${directory}/${name}` !== except)
      await disk.removeAll(`${directory}/${name}`);
}

export const noChecksumsText =
  'No checksums confirm the database, so a changed byte in a key, a value or a user cannot be found, and neither can every old page.';
