import { readdir, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { CodedError } from '@quorate/base';
import type { Plan } from '@quorate/recovery';
import type { DataDirectoryLayout } from '@quorate/storage';
import { nearestExisting } from './directory-owner.ts';

const mebibyte = 1024 * 1024;
/** A recovery also writes records and a few entries. */
const spareBytes = mebibyte;

async function bytesIn(directory: string, name: RegExp): Promise<number> {
  let bytes = 0;
  for (const each of await readdir(directory).catch(() => []))
    if (name.test(each)) bytes += (await stat(join(directory, each))).size;
  return bytes;
}

/**
 * A member cannot start while its files are set aside and the copy is unfinished, so the copy must fit.
 * @throws CodedError disk/no-space
 */
export async function checkSpace(layout: DataDirectoryLayout, work: Plan['work']): Promise<void> {
  if (work.kind === 'rejoin' || work.source === undefined) return;
  const { database, snap, wal } = work.source;
  const isRestore = work.kind === 'restore';
  const copies = [
    [layout.snap, isRestore ? (await stat(database)).size : work.rebuilds ? 0 : await bytesIn(snap, /(^|\.)db$/)],
    [layout.wal, isRestore ? 0 : await bytesIn(wal, /\.wal$/)],
  ] as const;
  const bytesByDevice = new Map<number, number>();
  for (const [target, bytes] of copies) {
    const path = nearestExisting(target);
    const [{ dev }, { bavail, bsize, blocks }] = [await stat(path), await statfs(path)];
    const neededBytes = (bytesByDevice.get(dev) ?? spareBytes) + bytes;
    bytesByDevice.set(dev, neededBytes);
    // Some file systems report no size.
    if (blocks === 0 || neededBytes <= bavail * bsize) continue;
    const [needed, free] = [Math.ceil(neededBytes / mebibyte), Math.floor((bavail * bsize) / mebibyte)];
    throw new CodedError(
      'disk/no-space',
      `nothing was changed: the plan needs ${needed} MiB in ${path}, but ${free} MiB are free`,
    );
  }
}
