import { CodedError, hasCode } from './errors.ts';

/**
 * The codes of the errors that a {@link Disk} throws as `CodedError`. Every other failure keeps the system's code, for
 * example `io/EIO`.
 */
export type DiskErrorCode = 'disk/not-found' | 'disk/exists' | 'disk/no-space' | 'disk/locked' | `io/${string}`;

/** Tells whether the device has failed. File systems with checksums of their own use these codes too. */
export const isUnreadable = (error: unknown): boolean =>
  ['io/EIO', 'io/EBADMSG', 'io/EILSEQ'].some((code) => hasCode(error, code));

/** Is the data of the error of an operation that changes a file or a directory. */
export const failedChange = 'failed-change';

/** Tells whether the disk has refused a write, a sync or another change. That says nothing about the existing data. */
export const isFailedChange = (error: unknown): boolean =>
  error instanceof CodedError && (error.data === failedChange || isFailedChange(error.cause));

const failedSync = 'failed-sync';

/** Returns the error of a sync that has found no space. Data of earlier writes may be lost. */
export const noSpaceInSync = (message: string, cause?: unknown): CodedError =>
  new CodedError('disk/no-space', message, { data: failedSync, cause });

/**
 * Tells whether an operation has found no space and has lost nothing, so that it may be repeated. A part of a write may
 * be in the file.
 */
export const lacksSpace = (error: unknown): boolean =>
  hasCode(error, 'disk/no-space') && (error as CodedError).data !== failedSync;

/** The size of a file system. */
export interface VolumeSpace {
  readonly totalBytes: number;
  /** The bytes that a user without privileges can still write. */
  readonly availableBytes: number;
  /** The volume has no room for another file. */
  readonly lacksInodes?: boolean;
}

export interface OpenOptions {
  /** Opens the file for reading and writing; otherwise it is read-only. */
  readonly write?: boolean;
  /** Creates the file when it is missing. */
  readonly create?: boolean;
  /** With `create`: fails with `disk/exists` when the file exists. */
  readonly exclusive?: boolean;
  /** The permission bits of a created file; 0o600 by default. */
  readonly mode?: number;
  /**
   * Most writes are followed by a sync, as in a log. {@link DiskFile.write} may then make its data durable as well, and
   * {@link DiskFile.writeAndDatasync} is faster.
   */
  readonly syncsWrites?: boolean;
  /**
   * The caller continues after a write that {@link lacksSpace}. The system may also report a failed sync as the error
   * of a write, so the file tells the two apart.
   */
  readonly survivesNoSpace?: boolean;
  /**
   * The file exists only for its lock. The lock then also excludes Quorate programs that have other means to lock than
   * this one, for example in another container.
   */
  readonly isLockFile?: boolean;
}

/**
 * The programs that respect a lock: all, including etcd; all Quorate programs; or only those in the same network
 * namespace.
 */
export type LockScope = 'all' | 'quorate' | 'namespace';

/** An open file. Positions and lengths are in bytes. Every failure is a `CodedError`. */
export interface DiskFile {
  readonly path: string;

  /** Returns the current size in bytes. */
  size(): number;

  /**
   * Fills `target` from `position` and returns the number of bytes read, which is smaller than the target only at the
   * end of the file. The call is synchronous, for pages that are probably in the page cache.
   */
  readSync(target: Uint8Array, position: number): number;

  /** Does the same asynchronously, for long reads. */
  read(target: Uint8Array, position: number): Promise<number>;

  /** Does the same as {@link read}, but asks the device even if the system has the bytes in its cache. */
  readUncached?(target: Uint8Array, position: number): Promise<number>;

  /**
   * Writes all chunks one after the other from `position`; the file grows as needed. The chunks must not change until
   * this resolves.
   */
  write(chunks: readonly Uint8Array[], position: number): Promise<void>;

  /** Does a {@link write} and then a {@link datasync}, for the group commit of a log. */
  writeAndDatasync(chunks: readonly Uint8Array[], position: number): Promise<void>;

  /**
   * Makes the written data and the file size durable (fdatasync). After a failure the content of the disk is unknown.
   */
  datasync(): Promise<void>;

  /** Makes the data and all attributes durable (fsync). */
  sync(): Promise<void>;

  /** Cuts the file, or extends it with zeros, to `size` bytes. */
  truncate(size: number): Promise<void>;

  /**
   * Tries to lock the whole file against other processes and other handles. The lock stays with the file when that is
   * renamed, and ends with the process. Do not call it often: the real disk starts a process for it, which blocks the
   * event loop for a time that grows with the memory in use.
   * @returns false when another process or handle has the lock.
   */
  tryLock(kind: 'exclusive' | 'shared'): Promise<boolean>;

  /**
   * Tells whether another handle or process has a lock on the file. This costs as much as {@link tryLock}, unless it is
   * `quick`, which may miss a lock in a container.
   */
  isLockedElsewhere(options?: { readonly quick?: boolean }): Promise<boolean>;

  /** Tells whether this process has the file open a second time. The call is slow, and is meant for error messages. */
  hasOtherHandle?(): boolean;

  /** The programs that respect the lock of this handle. The default is `all`. */
  readonly lockScope?: LockScope | undefined;

  /** Tells whether `path` names this file now. A disk without this method is assumed to have no other users. */
  isAt?(path: string): Promise<boolean>;

  /** Tells whether the file has lost its last name. */
  isUnlinked?(): boolean;

  /** Closes the file and releases its lock. */
  close(): Promise<void>;
}

/** Gives access to files. `NodeDisk` uses the files of the machine, and `MemoryDisk` simulates files. Paths use `/`. */
export interface Disk {
  /**
   * True on Windows, where paths may also have drive letters and backslashes. There, a rename cannot replace an open
   * file or a directory, and cannot move a directory that contains open files.
   */
  readonly isWindows?: boolean;
  /** @throws CodedError disk/not-found, disk/exists */
  open(path: string, options?: OpenOptions): Promise<DiskFile>;
  /** Reads the whole file. @throws CodedError disk/not-found */
  readFile(path: string): Promise<Uint8Array>;
  /** Returns the names in the directory in ascending byte order. @throws CodedError disk/not-found */
  list(path: string): Promise<string[]>;
  exists(path: string): Promise<boolean>;
  /** Tells whether the path is a symbolic link. A disk without links lacks this method. */
  isLink?(path: string): Promise<boolean>;
  /** Creates the directory and its missing parents with `mode` (0o700 by default). The directory may exist already. */
  makeDirectory(path: string, mode?: number): Promise<void>;
  /**
   * Renames a file and replaces any file that has the new name. The rename is durable only after {@link syncDirectory}.
   */
  rename(from: string, to: string): Promise<void>;
  /** Removes one file. @throws CodedError disk/not-found */
  remove(path: string): Promise<void>;
  /** Removes a file or a whole directory. The call also succeeds if the path does not exist. */
  removeAll(path: string): Promise<void>;
  /** Makes the creation, renaming and removal of entries in this directory durable. */
  syncDirectory(path: string): Promise<void>;
  /** Measures the file system of a path. The result is undefined if the file system reports no size. */
  space?(path: string): Promise<VolumeSpace | undefined>;
}
