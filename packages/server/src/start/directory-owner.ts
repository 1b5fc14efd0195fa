import { existsSync } from 'node:fs';
import { lchown, lstat, readdir, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import type { NodeDiskOptions } from '@quorate/base/node';

/** Returns the owner of a directory if root works in the directory of another user, who must be able to start later. */
export async function ownerOf(directory: string): Promise<NodeDiskOptions['owner']> {
  if (process.geteuid?.() !== 0) return undefined;
  const { uid, gid } = await stat(directory).catch(() => ({ uid: 0, gid: 0 }));
  return uid === 0 ? undefined : { uid, gid };
}

/** Returns the path if it exists, and otherwise its nearest parent that exists. */
export function nearestExisting(directory: string): string {
  let path = resolve(directory);
  while (!existsSync(path) && path !== dirname(path)) path = dirname(path);
  return path;
}

/** A new volume belongs to root, so that the member could not write to it. */
export async function giveIfEmpty(directory: string, owner: NodeDiskOptions['owner']): Promise<void> {
  if (owner === undefined || process.geteuid?.() !== 0 || !existsSync(directory)) return;
  const found = await lstat(directory);
  if (!found.isDirectory() || found.uid !== 0 || (await readdir(directory)).some((name) => name !== 'lost+found'))
    return;
  await lchown(directory, owner.uid, owner.gid);
}
