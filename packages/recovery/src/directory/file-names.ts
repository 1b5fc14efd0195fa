import type { Disk } from '@quorate/base';
import { type DataDirectoryLayout, instanceFileName, layoutOf } from '@quorate/storage';

// These are all names that a repair gives to files. Released builds have written them, so none may change.
//
//     member/quorate.recovery             the journal of a repair that has begun to change the directory
//     member/quorate.repairs              the history of the autopilot's repairs
//     member/snap.aside-TIME              a database that is set aside, or snap/aside-TIME on a volume of its own
//     member/wal.aside-TIME               a log that is set aside, or WAL-DIR/aside-TIME
//     member/wal/aside-TIME               the segments from before a recovery has raised the revision
//     member/salvage.tmp-TIME             a new database that no member uses yet
//     member/salvage-TIME.jsonl           the report of a salvage
//     member/salvage-TIME.automatic       empty; the member itself has set the files of this time aside
//     member/snap/db.TIME.broken          the database before a healing, with db.TIME.broken.checksums
//     member/snap/db.tmp.healed           the database that a healing writes; a start removes it, in etcd too
//     member/wal/SEGMENT.wal.TIME.broken  the log before a healing
//     member/wal/SEGMENT.wal.broken       the torn end that a start has cut off, as in etcd; `storage/wal` writes it
//     member/quorate.reserve              the space for a full disk, with WAL-DIR/quorate.reserve.tmp
//     copy.tmp, aside.tmp                 an unfinished copy, and the test whether a directory is writable
//
// TIME is in milliseconds since 1970. `storage/datadir/layout` has the names that a running member needs too.

type Layout = DataDirectoryLayout;

export const journalPath = ({ member }: Layout): string => `${member}/quorate.recovery`;
export const historyPath = ({ member }: Layout): string => `${member}/quorate.repairs`;
export const asideBeside = (directory: string, timeMs: number): string => `${directory}.aside-${timeMs}`;
export const asideWithin = (directory: string, timeMs: number): string => `${directory}/aside-${timeMs}`;
export const stagingIn = (directory: string, timeMs: number): Layout =>
  layoutOf(`${directory}/salvage.tmp-${Math.floor(timeMs)}`);
/** The report has no time before its database is installed. */
export const salvageReportPath = ({ member }: Layout, timeMs?: number): string =>
  `${member}/salvage${timeMs === undefined ? '' : `-${timeMs}`}.jsonl`;
export const automaticMarkPath = ({ member }: Layout, timeMs: number): string =>
  `${member}/salvage-${timeMs}.automatic`;
export const brokenPathOf = (path: string, timeMs: number): string => `${path}.${timeMs}.broken`;
export const healedPath = ({ database }: Layout): string => `${database}.tmp.healed`;
export const unfinishedCopyIn = (directory: string): string => `${directory}/copy.tmp`;
export const probeIn = (directory: string): string => `${directory}/aside.tmp`;
export const reservePath = ({ member }: Layout): string => `${member}/quorate.reserve`;
/** etcd accepts only a few suffixes in the directory of the log. */
export const logReservePath = ({ wal }: Layout): string => `${wal}/quorate.reserve.tmp`;

/**
 * A member can do without these files: a snapshot that it receives, the copy of a defragmentation, the entries for a
 * slow follower, the copy of a torn segment, the trial of a repair, and the reserve.
 */
export const isOptionalFile = (path: string): boolean =>
  /\/(?:tmp\d+|db\.tmp[^/]*|[^/]*\.wal\.broken|salvage\.tmp-\d+(?:\/.*)?|quorate\.reserve(?:\.tmp)?)$/.test(path);

/** These files in `member` describe the database and the log. */
export const recordNames: readonly string[] = [instanceFileName, 'quorate.log-status', 'quorate.repairs'];

const patterns = {
  aside: /^(?:snap\.)?aside-(\d+)$/,
  staging: /^salvage\.tmp-(\d+)$/,
  automaticMark: /^salvage-(\d+)\.automatic$/,
  broken: /^(?:db|\w+-\w+\.wal)\.(\d+)\.broken(?:\.checksums)?$/,
  brokenDatabase: /^db\.(\d+)\.broken$/,
} as const;

export const namesIn = async (disk: Disk, path: string): Promise<string[]> =>
  (await disk.exists(path)) ? disk.list(path) : [];

/** Returns the files of one kind in these directories, the oldest first. */
export async function listFiles(
  disk: Disk,
  kind: keyof typeof patterns,
  ...directories: readonly string[]
): Promise<{ readonly path: string; readonly timeMs: number }[]> {
  const files: { path: string; timeMs: number }[] = [];
  for (const directory of directories)
    for (const name of await namesIn(disk, directory))
      files.push({ path: `${directory}/${name}`, timeMs: Number(patterns[kind].exec(name)?.[1]) });
  return files.filter(({ timeMs }) => Number.isSafeInteger(timeMs)).sort((a, b) => a.timeMs - b.timeMs);
}

/** Returns the times of the healings whose damaged files still exist, in ascending order. */
export async function listHealings(disk: Disk, { snap, wal }: Layout): Promise<number[]> {
  return [...new Set((await listFiles(disk, 'broken', snap, wal)).map(({ timeMs }) => timeMs))];
}

/** Does the same for the salvages that a member has made by itself. */
export async function listSalvages(disk: Disk, { member }: Layout): Promise<number[]> {
  return (await listFiles(disk, 'automaticMark', member)).map(({ timeMs }) => timeMs);
}

/** Returns the data directory and the time of a path that names a database which is set aside. */
export function parseAsidePath(path: string): { readonly root: string; readonly timeMs: number } | undefined {
  const [, root, time] = /^(.*)\/member\/snap[./]aside-(\d+)$/.exec(path) ?? [];
  return root === undefined ? undefined : { root, timeMs: Number(time) };
}
