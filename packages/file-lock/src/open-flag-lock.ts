import fs from 'node:fs';
import path from 'node:path';
import type { LockAttempt, LockTarget } from './lock-target.ts';

/** libuv passes these flags on, but Node.js has no names for them. */
const windowsFlags = { exclusive: 0x1000_0000, deleteOnClose: 0x40 };
const bsdFlags = { exclusive: 0x20, shared: 0x10 };

/** Tells whether this system can lock a file while it opens it. */
export const hasOpenFlagLocks = ['win32', 'darwin', 'freebsd', 'netbsd', 'openbsd'].includes(process.platform);

/**
 * Locks a file by a second descriptor. On macOS and BSD that takes a flock(2). Windows denies all other opens instead,
 * so there the lock is on a file beside the target.
 */
export function lockByOpenFlag(target: LockTarget, exclusive: boolean): LockAttempt {
  const { O_CREAT, O_NONBLOCK } = fs.constants;
  try {
    const fd =
      process.platform === 'win32'
        ? fs.openSync(
            path.join(path.dirname(target.path), `.${target.ino}.lock`),
            O_CREAT | windowsFlags.deleteOnClose | (exclusive ? windowsFlags.exclusive : 0),
          )
        : fs.openSync(target.path, O_NONBLOCK | (exclusive ? bsdFlags.exclusive : bsdFlags.shared));
    return () => fs.closeSync(fd);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // Windows reports EPERM while it deletes the file of a previous holder, but also to a reader who may not create the
    // file.
    return code === 'EBUSY' || code === 'EAGAIN' || (code === 'EPERM' && exclusive) ? 'locked' : 'unsupported';
  }
}
