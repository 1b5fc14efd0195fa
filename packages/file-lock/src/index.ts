export type { LockTarget } from './lock-target.ts';
export { acquireLock, isLockedElsewhere, type NodeLock, type NodeLockOptions } from './node-lock.ts';
export { locksOf } from './proc-locks.ts';
