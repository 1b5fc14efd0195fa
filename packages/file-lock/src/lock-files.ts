import fs from 'node:fs';
import type { LockTarget } from './lock-target.ts';

/** Returns `.INODE-RANDOM`, which begins the name of a marker or a socket. No name is used twice. */
export function uniqueLockPrefix(target: LockTarget): string {
  return `.${target.ino}-${crypto.getRandomValues(new BigUint64Array(1))[0]?.toString(16)}`;
}

export async function removeLockFile(path: string): Promise<void> {
  try {
    await fs.promises.unlink(path);
  } catch {
    // A socket that stays locks nothing, and a marker that stays only delays a program without flock.
  }
}
