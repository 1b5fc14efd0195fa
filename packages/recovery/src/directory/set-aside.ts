import { type Disk, hasCode, parentOf } from '@quorate/base';
import {
  type DataDirectoryLayout,
  hasSeparateLog,
  instanceFileName,
  isInnerCopy,
  layoutOf,
  restoreDirectoryName,
} from '@quorate/storage';

/** These files in `member` describe the database and the log, so they go wherever those go. */
const recordNames = ['quorate.instance', 'quorate.log-status', 'quorate.repairs'] as const;

export const endingOf = (timeMs: number): string => `.aside-${timeMs}`;
const insideOf = (path: string, timeMs: number): string => `${path}/aside-${timeMs}`;
export const namesIn = async (disk: Disk, path: string): Promise<string[]> =>
  (await disk.exists(path)) ? disk.list(path) : [];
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
  // The autopilot leaves the instance file behind, but a separate log has a copy of it.
  const isInLog =
    !(await disk.exists(`${snap}/${instanceFileName}`)) && (await disk.exists(`${wal}/${instanceFileName}`));
  return { root: snap, member: isInLog ? wal : snap, snap, wal, database: `${snap}/db`, lock: `${snap}/quorate.lock` };
}

/** Returns where the files of a source are once the member's own files are set aside, which may include them. */
export async function layoutAfterMove(
  disk: Disk,
  own: DataDirectoryLayout,
  timeMs: number,
  source: DataDirectoryLayout,
): Promise<DataDirectoryLayout> {
  const aside = await layoutOfCopy(disk, own, timeMs);
  const moved = async (path: string): Promise<string> => {
    const part = (['snap', 'wal'] as const).find((name) => `${path}/`.startsWith(`${own[name]}/`));
    if (part === undefined) return path;
    const rest = path.slice(own[part].length);
    // An earlier copy within a directory moves only with the whole directory.
    const stays = isInnerCopy(rest.split('/')[1] ?? '') && (await disk.exists(path));
    return stays ? path : aside[part] + rest;
  };
  const [snap, wal, database] = [await moved(source.snap), await moved(source.wal), await moved(source.database)];
  return {
    ...source,
    member: source.member === own.member ? aside.member : await moved(source.member),
    snap,
    wal,
    database,
  };
}

/** Tells whether {@link setAside} would move anything. */
export async function hasFiles(disk: Disk, { member, snap, wal }: DataDirectoryLayout): Promise<boolean> {
  const records: readonly string[] = recordNames;
  const files = [...(await namesIn(disk, snap)), ...(await namesIn(disk, wal))];
  return files.some(isMovable) || (await namesIn(disk, member)).some((name) => records.includes(name));
}

/** Returns the copies of a directory that have a database, the oldest first. */
export async function listCopies(disk: Disk, layout: DataDirectoryLayout): Promise<DataDirectoryLayout[]> {
  const names = [...(await namesIn(disk, layout.member)), ...(await namesIn(disk, layout.snap))];
  const times = names.flatMap((name) => /^(?:snap\.)?aside-(\d+)$/.exec(name)?.[1] ?? []).map(Number);
  const copies: DataDirectoryLayout[] = [];
  for (const timeMs of times.sort((a, b) => a - b)) {
    const copy = await layoutOfCopy(disk, layout, timeMs);
    if (await disk.exists(copy.database)) copies.push(copy);
  }
  return copies;
}

/**
 * Returns the files that a path names: a data directory, a copy of its `member` or the `snap` in it, or files that were
 * set aside.
 */
export async function findCopy(
  disk: Disk,
  own: DataDirectoryLayout,
  path: string,
  walPath?: string,
): Promise<DataDirectoryLayout> {
  const layout = layoutOf(path, walPath);
  const [, root, time] = /^(.*)\/member\/snap[./]aside-(\d+)$/.exec(layout.root) ?? [];
  if (root !== undefined) {
    const copy = await layoutOfCopy(disk, root === own.root ? own : layoutOf(root), Number(time));
    return { ...copy, wal: walPath ?? copy.wal };
  }
  const isSnap = layout.root.endsWith('/snap') && (await disk.exists(`${layout.root}/db`));
  const member = isSnap ? parentOf(disk, layout.root) : layout.root;
  if (!(await disk.exists(`${member}/snap`))) return layout;
  const [snap, wal] = [`${member}/snap`, walPath ?? `${member}/wal`];
  return { root: member, member, snap, wal, database: `${snap}/db`, lock: `${member}/quorate.lock` };
}

/** Deletes the files in a directory, except those that were set aside there. */
export async function removeFiles(disk: Disk, directory: string): Promise<void> {
  if (!(await disk.exists(directory))) return;
  for (const name of await disk.list(directory)) if (isMovable(name)) await disk.removeAll(`${directory}/${name}`);
  await disk.syncDirectory(directory);
}
