/** An open file that is to be locked. */
export interface LockTarget {
  readonly fd: number;
  /** The absolute path, without symbolic links. */
  readonly path: string;
  readonly dev: bigint;
  readonly ino: bigint;
}

/** The result of one way to lock a file: the function that releases the lock, or why there is none. */
export type LockAttempt = (() => Promise<void> | void) | 'locked' | 'unsupported';
