import { spawn } from 'node:child_process';
import fs from 'node:fs';
import { hasFlockMarker, markFlock } from './flock-marker.ts';
import type { LockAttempt, LockTarget } from './lock-target.ts';
import { hasOpenFlagLocks, lockByOpenFlag } from './open-flag-lock.ts';
import { locksOf, type ProcLock } from './proc-locks.ts';
import { isLockedBySocket, lockByAbstractSocket, lockBySocket } from './socket-lock.ts';

/** The programs that respect a lock: all, including etcd; all Quorate programs; or those in one network namespace. */
type LockScope = 'all' | 'quorate' | 'namespace';

/** The lock of one open file. */
export interface NodeLock {
  readonly exclusive: boolean;
  readonly scope: LockScope;
  /** The process that has taken a flock(2) on our descriptor. The kernel releases that lock with the descriptor. */
  readonly pid?: number;
  /** Releases the other parts of the lock. */
  readonly release: () => Promise<void> | void;
  /**
   * Returns undefined if the lock is certainly held. Otherwise the promise rejects with the code `ELOCKLOST` if the
   * lock is lost. Only a lock with a marker can be lost.
   */
  readonly confirm?: () => Promise<void> | undefined;
}

export interface NodeLockOptions {
  /** The program `flock` of util-linux or busybox, which calls flock(2) on an inherited descriptor. */
  readonly flockProgram: string;
  /**
   * The file in which Linux lists the locks. It omits those of flock(2) that a process outside of our namespace has
   * taken.
   */
  readonly procLocks: string;
}

/**
 * Locks the open file, although Node.js has neither flock(2) nor fcntl(2) (docs/decisions/0022).
 * @returns undefined when another process or handle has the lock.
 */
export async function acquireLock(
  target: LockTarget,
  exclusive: boolean,
  options: NodeLockOptions & { readonly isLockFile: boolean },
): Promise<NodeLock | undefined> {
  if (hasOpenFlagLocks) {
    const attempt = lockByOpenFlag(target, exclusive);
    if (attempt !== 'unsupported') return lockOf(attempt, exclusive, process.platform === 'win32' ? 'quorate' : 'all');
  }
  const pid = await runFlock(options.flockProgram, exclusive ? '-x' : '-s', target.fd);
  if (pid === 'locked') return undefined;
  if (pid === 'unsupported') {
    const lock = await lockWithoutFlock(target, exclusive, options);
    if (lock === undefined || !(await hasFlockMarker(target, exclusive))) return lock;
    await lock.release();
    return undefined;
  }
  // flock(2) ignores the locks of fcntl(2). These protect segments of etcd's log, which are never empty. The list takes
  // up to 50 ms.
  const listed = fs.fstatSync(target.fd).size === 0 ? [] : await listedLocks(target, options);
  if (!listed.some((lock) => lock.kind !== 'FLOCK' && (exclusive || lock.exclusive))) {
    const marker = options.isLockFile ? await markFlock(target, exclusive) : { release() {} };
    if (!(await isLockedBySocket(target, exclusive))) return { exclusive, scope: 'all', pid, ...marker };
    await marker.release();
  }
  await runFlock(options.flockProgram, '-u', target.fd);
  return undefined;
}

async function lockWithoutFlock(
  target: LockTarget,
  exclusive: boolean,
  options: NodeLockOptions,
): Promise<NodeLock | undefined> {
  if ((await listedLocks(target, options)).some((lock) => exclusive || lock.exclusive)) return undefined;
  const attempt = await lockBySocket(target, exclusive);
  if (attempt !== 'unsupported') return lockOf(attempt, exclusive, 'quorate');
  const last = process.platform === 'linux' ? await lockByAbstractSocket(target, exclusive) : attempt;
  return lockOf(last, exclusive, 'namespace');
}

function lockOf(attempt: LockAttempt, exclusive: boolean, scope: LockScope): NodeLock | undefined {
  if (attempt === 'locked') return undefined;
  return { exclusive, scope, release: attempt === 'unsupported' ? () => {} : attempt };
}

/** Checks for the locks of others, and keeps none. */
export async function isLockedElsewhere(
  target: LockTarget,
  held: NodeLock | undefined,
  options: NodeLockOptions & { readonly quick: boolean },
): Promise<boolean> {
  if ((await listedLocks(target, options)).some(({ kind, pid }) => kind !== 'FLOCK' || pid !== held?.pid)) return true;
  if (held !== undefined) return false;
  if (hasOpenFlagLocks) {
    const attempt = lockByOpenFlag(target, true);
    if (typeof attempt === 'function') attempt();
    return attempt === 'locked';
  }
  if (await isLockedBySocket(target, true)) return true;
  if (options.quick) return false;
  const probe = await runFlock(options.flockProgram, '-x', target.fd);
  if (typeof probe === 'number') await runFlock(options.flockProgram, '-u', target.fd);
  return probe === 'locked';
}

async function listedLocks({ dev, ino }: LockTarget, options: NodeLockOptions): Promise<ProcLock[]> {
  try {
    return locksOf(await fs.promises.readFile(options.procLocks, 'latin1'), dev, ino);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

/**
 * A flock(2) belongs to the open file description, which a child shares when it inherits our descriptor. So the lock
 * stays with us when the program ends.
 * @returns the id of the process that took the lock
 */
function runFlock(program: string, how: '-x' | '-s' | '-u', fd: number): Promise<number | 'locked' | 'unsupported'> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, ['-n', how, '3'], { stdio: ['ignore', 'ignore', 'ignore', fd] });
    child.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT' || error.code === 'EACCES') resolve('unsupported');
      else reject(error);
    });
    child.once('exit', (code) => {
      if (code === 0) resolve(child.pid as number);
      else resolve(code === 1 || code === null ? 'locked' : 'unsupported');
    });
  });
}
