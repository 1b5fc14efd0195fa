import { type Disk, hasCode, parentOf } from '@quorate/base';
import {
  type DataDirectoryLayout,
  hasSeparateLog,
  instanceFileName,
  isInnerCopy,
  layoutOf,
  restoreDirectoryName,
} from '@quorate/storage';
import { asideBeside, asideWithin, listFiles, namesIn, parseAsidePath, probeIn, recordNames } from './file-names.ts';

const isMovable = (name: string): boolean => !isInnerCopy(name) && name !== 'lost+found';

/** Returns the time, or the next one that no copy has in its name. */
export async function unusedTime(disk: Disk, { snap, wal }: DataDirectoryLayout, nowMs: number): Promise<number> {
  for (let timeMs = Math.floor(nowMs); ; timeMs++) {
    const paths = [snap, wal].flatMap((path) => [asideBeside(path, timeMs), asideWithin(path, timeMs)]);
    if (!(await Promise.all(paths.map((path) => disk.exists(path)))).includes(true)) return timeMs;
  }
}

/**
 * Makes sure that {@link setAside} can change the directories. Call it before a step that cannot be undone, such as the
 * removal of a voter. A failing disk is often mounted read-only.
 * @throws CodedError of the disk
 */
export async function checkSetAside(disk: Disk, { member, snap, wal }: DataDirectoryLayout): Promise<void> {
  for (const directory of [member, snap, wal]) {
    if (!(await disk.exists(directory))) continue;
    await disk.makeDirectory(probeIn(directory));
    await disk.removeAll(probeIn(directory));
  }
}

/**
 * Renames the files of a member, so that the directory counts as empty. A repeated call finishes an interrupted one.
 * @param keepsRecords the member stays in its cluster, so it still needs its instance id and its history of repairs
 */
export async function setAside(
  disk: Disk,
  layout: DataDirectoryLayout,
  timeMs: number,
  { keepsRecords = false } = {},
): Promise<void> {
  await moveDirectory(disk, layout.wal, timeMs, hasSeparateLog(layout));
  await moveDirectory(disk, layout.snap, timeMs, false);
  if (keepsRecords) return;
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

/**
 * A mount point or a link must stay, or the next files would lie on another volume. Its files move into a subdirectory.
 */
async function moveDirectory(disk: Disk, path: string, timeMs: number, mayBeVolume: boolean): Promise<void> {
  // After an interrupted call, a start may have created an empty directory under the old name.
  if ((await disk.exists(path)) && !(await disk.exists(asideBeside(path, timeMs)))) {
    if (mayBeVolume || (await disk.isLink?.(path)) || (await disk.exists(asideWithin(path, timeMs))))
      return moveInside(disk, path, timeMs);
    try {
      await disk.rename(path, asideBeside(path, timeMs));
    } catch (error) {
      // The directory is a mount point, or lies in a lower layer of an overlay.
      if (hasCode(error, 'io/EBUSY') || hasCode(error, 'io/EXDEV')) return moveInside(disk, path, timeMs);
      throw error;
    }
  }
  if (await disk.exists(parentOf(disk, path))) await disk.syncDirectory(parentOf(disk, path));
}

async function moveInside(disk: Disk, path: string, timeMs: number): Promise<void> {
  const copy = asideWithin(path, timeMs);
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
    (await disk.exists(asideWithin(path, timeMs))) ? asideWithin(path, timeMs) : asideBeside(path, timeMs);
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
  const files = [...(await namesIn(disk, snap)), ...(await namesIn(disk, wal))];
  return files.some(isMovable) || (await namesIn(disk, member)).some((name) => recordNames.includes(name));
}

/** Returns the copies of a directory that have a database, the oldest first. */
export async function listCopies(disk: Disk, layout: DataDirectoryLayout): Promise<DataDirectoryLayout[]> {
  const copies: DataDirectoryLayout[] = [];
  for (const { timeMs } of await listFiles(disk, 'aside', layout.member, layout.snap)) {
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
  const aside = parseAsidePath(layout.root);
  if (aside !== undefined) {
    const copy = await layoutOfCopy(disk, aside.root === own.root ? own : layoutOf(aside.root), aside.timeMs);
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
