import {
  CleanupStack,
  CodedError,
  type Disk,
  type DiskFile,
  hasCode,
  isFileAt,
  type Logger,
  messageOf,
  parentOf,
  reasonOf,
} from '@quorate/base';
import { type DirectoryUse, type LockWait, lockDirectory } from './directory-lock.ts';
import { type DataDirectoryLayout, restoreDirectoryName } from './layout.ts';
import { recoverReplacedFile } from './replace-file.ts';

export type DataDirectoryErrorCode =
  'datadir/locked' | 'datadir/not-writable' | 'datadir/both-member-and-proxy' | 'datadir/unfinished-restore';

export interface DataDirectoryDeps {
  readonly disk: Disk;
  readonly logger: Logger;
}

export interface DataDirectoryOptions {
  /** The default is `serve`. */
  readonly use?: DirectoryUse;
  /** By default the call does not wait. A member never waits for another Quorate member. */
  readonly wait?: LockWait;
}

const lockWarnings = {
  quorate:
    'etcd and etcdutl cannot be kept out of the data directory without flock (on Linux, the program of util-linux or busybox); do not run them on it meanwhile',
  namespace:
    'the data directory supports neither flock nor Unix sockets, so that etcd and programs in other containers cannot be kept out of it',
};

/** A locked data directory. The member and every tool open it before they touch one of its files. */
export class DataDirectory {
  readonly layout: DataDirectoryLayout;
  private readonly lock: DiskFile | undefined;
  private readonly held: CleanupStack;

  private constructor(layout: DataDirectoryLayout, lock: DiskFile | undefined, held: CleanupStack) {
    this.layout = layout;
    this.lock = lock;
    this.held = held;
  }

  /**
   * Locks out other Quorate programs until {@link close}. For a member it creates the missing directories and checks
   * that they are writable, except for the directory of the log, which `Wal.create` renames into place when it is
   * complete.
   * @throws CodedError with a {@link DataDirectoryErrorCode}
   */
  static async open(
    deps: DataDirectoryDeps,
    layout: DataDirectoryLayout,
    { use = 'serve', wait }: DataDirectoryOptions = {},
  ): Promise<DataDirectory> {
    const { disk, logger } = deps;
    if (use === 'serve') {
      await checkRoot(deps, layout);
      await checkAccess('data', () => createDirectory(disk, layout.member));
    }
    const held = new CleanupStack();
    try {
      const lock = await lockDirectory(deps, layout, { use, wait }, held);
      const scope = lock?.lockScope ?? 'all';
      if (scope !== 'all' && use !== 'read') logger.warn(lockWarnings[scope], { 'data-dir': layout.root });
      if (use === 'serve') {
        await touchDirectory(disk, layout.root, 'data');
        for (const directory of [layout.member, layout.snap]) await touchDirectory(disk, directory, 'member');
      }
      if (use !== 'read') await recoverReplacedFile(disk, layout.database);
      return new DataDirectory(layout, lock, held);
    } catch (error) {
      await held.close();
      throw error;
    }
  }

  /** Tells whether the locked file was deleted or replaced, alone or with its directory. */
  async isLockLost(): Promise<boolean> {
    return this.lock !== undefined && !(await isFileAt(this.lock, this.layout.lock));
  }

  close(): Promise<void> {
    return this.held.close();
  }
}

/** Creates the directory with its parents, durably, and checks with a file `.touch` that it is writable. */
export function touchDirectory(disk: Disk, directory: string, kind: 'data' | 'member' = 'data'): Promise<void> {
  return checkAccess(kind, async () => {
    await createDirectory(disk, directory);
    const probe = await disk.open(`${directory}/.touch`, { write: true, create: true, mode: 0o600 });
    await probe.close();
    // A starting etcd uses the same name.
    await disk.removeAll(probe.path);
  });
}

async function createDirectory(disk: Disk, directory: string): Promise<void> {
  if (await disk.exists(directory)) return;
  const missing = await missingParents(disk, directory);
  await disk.makeDirectory(directory, 0o700);
  for (const parent of missing) await disk.syncDirectory(parent);
}

async function checkAccess(kind: 'data' | 'member', access: () => Promise<void>): Promise<void> {
  try {
    await access();
  } catch (error) {
    if (hasCode(error, 'io/stopped')) throw error;
    const what = messageOf(error);
    throw new CodedError('datadir/not-writable', `cannot access ${kind} directory: ${what}`, {
      reason: reasonOf(error),
    });
  }
}

/** Returns the directories that get a new entry when `directory` is created. */
async function missingParents(disk: Disk, directory: string): Promise<string[]> {
  const parents: string[] = [];
  // A drive that does not exist is its own parent.
  for (let path = directory; path !== parentOf(disk, path) && !(await disk.exists(path)); path = parentOf(disk, path)) {
    parents.push(parentOf(disk, path));
  }
  return parents;
}

/** @throws CodedError datadir/unfinished-restore */
export async function checkRestoreFinished(
  deps: Pick<DataDirectoryDeps, 'disk'>,
  layout: DataDirectoryLayout,
): Promise<void> {
  const error = await findUnfinishedRestore(deps, layout);
  if (error !== undefined) throw error;
}

/** Returns the error of {@link checkRestoreFinished} instead of throwing it. */
export async function findUnfinishedRestore(
  { disk }: Pick<DataDirectoryDeps, 'disk'>,
  { root, database }: DataDirectoryLayout,
): Promise<CodedError | undefined> {
  if (!(await disk.exists(`${root}/${restoreDirectoryName}`)) || (await disk.exists(database))) return undefined;
  return new CodedError(
    'datadir/unfinished-restore',
    `a restore into ${root} is running or was interrupted: wait for it, or run \`quorate utl snapshot restore\` or \`quorate backup restore\` again`,
  );
}

async function checkRoot({ disk, logger }: DataDirectoryDeps, layout: DataDirectoryLayout): Promise<void> {
  const { root } = layout;
  if (!(await disk.exists(root))) return;
  const names = await disk.list(root);
  if (names.includes('member') && names.includes('proxy')) {
    throw new CodedError(
      'datadir/both-member-and-proxy',
      `invalid datadir; both member and proxy directories exist: ${root}`,
    );
  }
  if (names.includes(restoreDirectoryName)) await checkRestoreFinished({ disk }, layout);
  for (const name of names) {
    if (name !== 'member' && name !== 'proxy') {
      logger.warn('found invalid file under data directory', { filename: name, 'data-dir': root });
    }
  }
}
