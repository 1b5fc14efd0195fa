import { type Disk, hasCode, parentOf } from '@quorate/base';
import {
  type DataDirectoryLayout,
  hasSeparateLog,
  isInnerCopy,
  layoutOf,
  restoreDirectoryName,
} from '@quorate/storage';

/** These files in `member` describe the database and the log, so they go wherever those go. */
export const recordNames = ['quorate.instance', 'quorate.log-status', 'quorate.repairs'] as const;

export const endingOf = (timeMs: number): string => `.aside-${timeMs}`;
const insideOf = (path: string, timeMs: number): string => `${path}/aside-${timeMs}`;
const isMovable = (name: string): boolean => !isInnerCopy(name) && name !== 'lost+found';

/** Returns the time, or the next one that no copy has in its name. */
export async function unusedTime(disk: Disk, { snap, wal }: DataDirectoryLayout, nowMs: number): Promise<number> {
  for (let timeMs = Math.floor(nowMs); ; timeMs++) {
    const paths = [snap, wal].flatMap((path) => [path + endingOf(timeMs), insideOf(path, timeMs)]);
    if (!(await Promise.all(paths.map((path) => disk.exists(path)))).includes(true)) return timeMs;
  }
}

/**
 * Renames the files of a member, so that the directory counts as empty. A repeated call finishes an interrupted one.
 * A WAL directory of its own may be a mount point or a link, so it stays, and its files move into a subdirectory.
 */
export async function setAside(disk: Disk, layout: DataDirectoryLayout, timeMs: number): Promise<void> {
  await (hasSeparateLog(layout) ? moveInside : moveBeside)(disk, layout.wal, timeMs);
  await moveBeside(disk, layout.snap, timeMs);
  const { snap } = await layoutOfCopy(disk, layout, timeMs);
  const moves = recordNames.map((name) => [layout.member, name]).concat([[layout.root, restoreDirectoryName]]);
  for (const [directory, name] of moves as [string, string][]) {
    if (!(await disk.exists(`${directory}/${name}`))) continue;
    await disk.makeDirectory(snap);
    await disk.syncDirectory(parentOf(disk, snap));
    await disk.rename(`${directory}/${name}`, `${snap}/${name}`);
    for (const changed of [snap, directory]) await disk.syncDirectory(changed);
  }
}

async function moveBeside(disk: Disk, path: string, timeMs: number): Promise<void> {
  if (await disk.exists(insideOf(path, timeMs))) return moveInside(disk, path, timeMs);
  try {
    // A member that was refused after an interrupted call may have created an empty directory under the old name.
    if ((await disk.exists(path)) && !(await disk.exists(path + endingOf(timeMs))))
      await disk.rename(path, path + endingOf(timeMs));
  } catch (error) {
    // The directory is a mount point.
    if (hasCode(error, 'io/EBUSY')) return moveInside(disk, path, timeMs);
    throw error;
  }
  await disk.syncDirectory(parentOf(disk, path));
}

async function moveInside(disk: Disk, path: string, timeMs: number): Promise<void> {
  if (!(await disk.exists(path))) return;
  const copy = insideOf(path, timeMs);
  await disk.makeDirectory(copy);
  await disk.syncDirectory(path);
  for (const name of await disk.list(path))
    if (isMovable(name)) await disk.rename(`${path}/${name}`, `${copy}/${name}`);
  for (const changed of [copy, path]) await disk.syncDirectory(changed);
}

/** Returns the paths of the files that a recovery or the autopilot has set aside at this time. */
export async function layoutOfCopy(
  disk: Disk,
  layout: DataDirectoryLayout,
  timeMs: number,
): Promise<DataDirectoryLayout> {
  const find = async (path: string) =>
    (await disk.exists(insideOf(path, timeMs))) ? insideOf(path, timeMs) : path + endingOf(timeMs);
  const [snap, wal] = [await find(layout.snap), await find(layout.wal)];
  return { root: snap, member: snap, snap, wal, database: `${snap}/db`, lock: `${snap}/quorate.lock` };
}

/** Returns the copies of a directory that have a database, the oldest first. */
export async function listCopies(disk: Disk, layout: DataDirectoryLayout): Promise<DataDirectoryLayout[]> {
  const list = async (path: string) => ((await disk.exists(path)) ? disk.list(path) : []);
  const names = [...(await list(layout.member)), ...(await list(layout.snap))];
  const times = names.flatMap((name) => /^(?:snap\.)?aside-(\d+)$/.exec(name)?.[1] ?? []).map(Number);
  const copies: DataDirectoryLayout[] = [];
  for (const timeMs of times.sort((a, b) => a - b)) {
    const copy = await layoutOfCopy(disk, layout, timeMs);
    if (await disk.exists(copy.database)) copies.push(copy);
  }
  return copies;
}

/** Returns the files that a path names: a data directory, a copy of its `member`, or files that were set aside. */
export async function findCopy(
  disk: Disk,
  own: DataDirectoryLayout,
  path: string,
  walPath?: string,
): Promise<DataDirectoryLayout> {
  const layout = layoutOf(path, walPath);
  if (walPath === undefined && [own.root, own.member].includes(layout.root)) return own;
  const [, root, time] = /^(.*)\/member\/snap[./]aside-(\d+)$/.exec(layout.root) ?? [];
  if (root !== undefined) {
    const copy = await layoutOfCopy(disk, root === own.root ? own : layoutOf(root), Number(time));
    return { ...copy, wal: walPath ?? copy.wal };
  }
  if (!(await disk.exists(`${layout.root}/snap`))) return layout;
  const member = layout.root;
  const [snap, wal] = [`${member}/snap`, walPath ?? `${member}/wal`];
  return { root: member, member, snap, wal, database: `${snap}/db`, lock: `${member}/quorate.lock` };
}

/** Deletes the files in a directory, except those that were set aside there. */
export async function removeFiles(disk: Disk, directory: string): Promise<void> {
  if (!(await disk.exists(directory))) return;
  for (const name of await disk.list(directory)) if (isMovable(name)) await disk.removeAll(`${directory}/${name}`);
  await disk.syncDirectory(directory);
}
