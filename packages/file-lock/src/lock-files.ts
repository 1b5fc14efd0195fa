import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import type { LockTarget } from './lock-target.ts';

/** Returns `.INODE-RANDOM`, which begins the name of a marker or a socket. No name is used twice. */
export function uniqueLockPrefix(target: LockTarget): string {
  return `.${target.ino}-${randomBytes(8).toString('hex')}`;
}

export async function removeLockFile(path: string): Promise<void> {
  try {
    await fs.promises.unlink(path);
  } catch {
    // A socket that stays locks nothing, and a marker that stays only delays a program without flock.
  }
}
