export * from './data-directory.ts';
export { type DirectoryUse, isLogLocked, type LockWait } from './directory-lock.ts';
export * from './instance.ts';
export * from './instance-file.ts';
export * from './layout.ts';
export * from './purge-files.ts';
export * from './replacement.ts';
export * from './write-file-durably.ts';
