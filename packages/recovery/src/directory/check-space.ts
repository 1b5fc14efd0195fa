import { CodedError, type Disk, parentOf } from '@quorate/base';
import type { DataDirectoryLayout } from '@quorate/storage';
import { namesIn } from './file-names.ts';

/** The bytes that a repair writes into the directories of the database and of the log. */
export interface Space {
  readonly databaseBytes: number;
  readonly logBytes: number;
}

const mebibyte = 1024 * 1024;
/** A repair also writes records and a few entries. */
const spareBytes = mebibyte;

/** A missing file has the size 0. */
export async function sizeOf(disk: Disk, path: string): Promise<number> {
  if (!(await disk.exists(path))) return 0;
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

/** Measures the files that a copy of a directory has. */
export async function measureFiles(disk: Disk, { snap, wal }: DataDirectoryLayout): Promise<Space> {
  return { databaseBytes: await bytesIn(disk, snap, /(^|\.)db$/), logBytes: await bytesIn(disk, wal, /\.wal$/) };
}

const mebibytesFor = (bytes: number): number => Math.ceil((bytes + spareBytes) / mebibyte);

/** Returns the line of a plan about its space, if it needs any. */
export function describeSpace({ databaseBytes, logBytes }: Space): string[] {
  const bytes = databaseBytes + logBytes;
  return bytes === 0 ? [] : [`The new files need about ${mebibytesFor(bytes)} MiB of free space.`];
}

async function volumeOf(disk: Disk, target: string) {
  let path = target;
  while (path !== parentOf(disk, path) && !(await disk.exists(path))) path = parentOf(disk, path);
  const space = await disk.space?.(path);
  return space && { ...space, path };
}

/**
 * A member cannot start while its files are set aside and the new ones are unfinished, so those must fit.
 * @param stagedBytes a trial has already written this much of the database's share
 * @throws CodedError disk/no-space
 */
export async function checkSpace(
  disk: Disk,
  layout: DataDirectoryLayout,
  space: Space,
  stagedBytes = 0,
): Promise<void> {
  const [databaseBytes, logBytes] = [space.databaseBytes - stagedBytes, space.logBytes];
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
    const [needed, free] = [mebibytesFor(bytes), Math.floor(volume.availableBytes / mebibyte)];
    throw new CodedError(
      'disk/no-space',
      `nothing was changed: the plan needs ${needed} MiB in ${volume.path}, but ${free} MiB are free`,
    );
  }
}
