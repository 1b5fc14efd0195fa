import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import type { NodeDiskOptions } from '@quorate/base/node';

/** Returns the owner of a directory if root works in the directory of another user, who must be able to start later. */
export async function ownerOf(directory: string): Promise<NodeDiskOptions['owner']> {
  if (process.geteuid?.() !== 0) return undefined;
  const { uid, gid } = await stat(directory).catch(() => ({ uid: 0, gid: 0 }));
  return uid === 0 ? undefined : { uid, gid };
}

/** Does the same for a directory that may be missing. Then the member would create it in the nearest existing one. */
export async function nearestOwnerOf(directory: string): Promise<NodeDiskOptions['owner']> {
  let path = resolve(directory);
  while (!existsSync(path) && path !== dirname(path)) path = dirname(path);
  return ownerOf(path);
}
