import { CodedError, type Disk, parentOf } from '@quorate/base';
import type { DataDirectoryLayout } from '@quorate/storage';
import { namesIn } from './file-names.ts';
import type { Work } from './recovery-file.ts';

/** The bytes that a repair writes into the directories of the database and of the log. */
export interface Space {
  readonly databaseBytes: number;
  readonly logBytes: number;
}

const mebibyte = 1024 * 1024;
/** A repair also writes records and a few entries. */
const spareBytes = mebibyte;

async function sizeOf(disk: Disk, path: string): Promise<number> {
  const file = await disk.open(path);
  const size = file.size();
  await file.close();
  return size;
}

async function bytesIn(disk: Disk, directory: string, name: RegExp): Promise<number> {
  let bytes = 0;
  for (const each of await namesIn(disk, directory))
    if (name.test(each)) bytes += await sizeOf(disk, `${directory}/${each}`);
  return bytes;
}

/** Measures the files that the work copies. */
export async function spaceOf(disk: Disk, work: Work): Promise<Space> {
  if (work.kind === 'rejoin' || work.source === undefined) return { databaseBytes: 0, logBytes: 0 };
  const { database, snap, wal } = work.source;
  if (work.kind === 'restore') return { databaseBytes: await sizeOf(disk, database), logBytes: 0 };
  const databaseBytes = work.rebuilds ? 0 : await bytesIn(disk, snap, /(^|\.)db$/);
  return { databaseBytes, logBytes: await bytesIn(disk, wal, /\.wal$/) };
}

async function volumeOf(disk: Disk, target: string) {
  let path = target;
  while (path !== parentOf(disk, path) && !(await disk.exists(path))) path = parentOf(disk, path);
  const space = await disk.space?.(path);
  return space && { ...space, path };
}

/**
 * A member cannot start while its files are set aside and the new ones are unfinished, so those must fit.
 * @throws CodedError disk/no-space
 */
export async function checkSpace(disk: Disk, layout: DataDirectoryLayout, space: Space): Promise<void> {
  const { databaseBytes, logBytes } = space;
  if (databaseBytes + logBytes === 0) return;
  const [snap, wal] = await Promise.all([volumeOf(disk, layout.snap), volumeOf(disk, layout.wal)]);
  // Two volumes hardly ever have the same size and nearly the same free space.
  const isShared =
    snap?.totalBytes === wal?.totalBytes &&
    Math.abs((snap?.availableBytes ?? 0) - (wal?.availableBytes ?? 0)) < spareBytes;
  const needs = [
    { volume: snap, bytes: databaseBytes + (isShared ? logBytes : 0) },
    { volume: wal, bytes: logBytes },
  ];
  for (const { volume, bytes } of needs) {
    if (volume === undefined || bytes === 0 || bytes + spareBytes <= volume.availableBytes) continue;
    const [needed, free] = [Math.ceil((bytes + spareBytes) / mebibyte), Math.floor(volume.availableBytes / mebibyte)];
    throw new CodedError(
      'disk/no-space',
      `nothing was changed: the plan needs ${needed} MiB in ${volume.path}, but ${free} MiB are free`,
    );
  }
}
