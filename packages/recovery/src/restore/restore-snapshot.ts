import { CodedError, type Disk, hasCode } from '@quorate/base';
import {
  type CopyOptions,
  copySnapshot,
  DataDirectory,
  type DataDirectoryLayout,
  layoutOf,
  restoreDirectoryName,
  revisionLimit,
  type SnapshotFileDeps,
  touchDirectory,
} from '@quorate/storage';
import { downgradeAdvice } from '../directory/newer-data.ts';
import { removeFiles } from '../directory/set-aside.ts';
import { type NewMember, type NewMemberDeps, type RestoreMark, startLog, writeMembership } from './new-member.ts';

/** The dependencies of `restoreSnapshot`. */
export type RestoreDeps = NewMemberDeps & SnapshotFileDeps;

/** The options of `restoreSnapshot`. */
export interface RestoreOptions extends CopyOptions, RestoreMark {
  readonly snapshotPath: string;
  readonly layout: DataDirectoryLayout;
  readonly member: NewMember;
  /** Replaces `member` and the mark, if they depend on the database. It is called when that is written. */
  readonly settleCluster?: (databasePath: string) => Promise<RestoreMark & Pick<RestoreOptions, 'member'>>;
  readonly walSegmentBytes?: number;
  /**
   * The restore calls this function after it has checked that the directories are unused, and before the copy begins.
   */
  readonly onStart?: () => void;
  /**
   * The restore calls this function if the data is from a newer release of etcd. That release can start on the restored
   * directory, but Quorate cannot. The text names the version.
   */
  readonly onNewerData?: (text: string) => void;
}

/** The options of a restore that creates its database with a function instead of copying a file. */
export interface CreateOptions extends Omit<RestoreOptions, 'snapshotPath' | keyof CopyOptions> {
  /** Writes a database without a checksum at its end. */
  readonly createDatabase: (path: string) => Promise<void>;
}

/**
 * Creates the data directory of a member of a new cluster from a saved snapshot. The directory contains a database that
 * lists only the new members, a log that begins with these members, and a matching snapshot file. When all files are
 * durable, one rename moves them into place. So no server can start from incomplete files. A restore that failed or was
 * killed can be repeated.
 * @throws CodedError restore/not-empty, and the errors of `copySnapshot` and `writeMembership`
 */
export async function restoreSnapshot(deps: RestoreDeps, options: RestoreOptions | CreateOptions): Promise<void> {
  const { disk } = deps;
  const { layout } = options;
  await checkTargets(disk, layout);
  options.onStart?.();
  const isNew = !(await disk.exists(layout.root));
  const staged = stagedLayoutOf(layout);
  await touchDirectory(disk, staged.root);
  // The locks lie beside the directory that is renamed.
  const lockLayout = { ...staged, member: staged.root, lock: `${staged.root}/quorate.lock` };
  const lock = await DataDirectory.open(deps, lockLayout, { use: 'change' }).catch((error: unknown) => {
    if (!hasCode(error, 'datadir/locked')) throw error;
    throw new CodedError('restore/not-empty', `another restore into ${layout.root} is running`);
  });
  try {
    await checkTargets(disk, layout);
    await writeMember(deps, staged, options);
  } finally {
    await disk.removeAll(staged.member).finally(() => lock.close());
    await disk.removeAll(staged.root);
    if (isNew && (await disk.list(layout.root)).length === 0) await disk.removeAll(layout.root);
  }
  await disk.syncDirectory(layout.root);
}

function stagedLayoutOf({ root, member, wal }: DataDirectoryLayout): DataDirectoryLayout {
  const stagedRoot = `${root}/${restoreDirectoryName}`;
  return layoutOf(stagedRoot, wal.startsWith(`${member}/`) ? `${stagedRoot}${wal.slice(root.length)}` : wal);
}

async function writeMember(
  deps: RestoreDeps,
  staged: DataDirectoryLayout,
  options: RestoreOptions | CreateOptions,
): Promise<void> {
  const { disk } = deps;
  const { layout } = options;
  await disk.removeAll(staged.member);
  await touchDirectory(disk, staged.snap);
  if ('createDatabase' in options) await options.createDatabase(staged.database);
  else await copySnapshot(deps, options.snapshotPath, staged.database, options);
  const { member, ...mark } = (await options.settleCluster?.(staged.database)) ?? options;
  const newerVersion = await writeMembership(deps, staged, member, mark, revisionLimit - 1);
  if (newerVersion !== undefined) options.onNewerData?.(downgradeAdvice(newerVersion));
  const hadWalDirectory = await disk.exists(staged.wal);
  try {
    await startLog(deps, staged, member, options.walSegmentBytes);
    if (await disk.exists(layout.member)) {
      throw new CodedError(
        'restore/not-empty',
        `a server has started in ${layout.root} during the restore; nothing is restored`,
      );
    }
    await disk.rename(staged.member, layout.member);
  } catch (error) {
    // With this code the log belongs to another program.
    if (hasCode(error, 'disk/exists')) throw error;
    await (hadWalDirectory ? removeFiles(disk, staged.wal) : disk.removeAll(staged.wal));
    throw error;
  }
}

/** Makes sure that the restore replaces no other data. Each of the two directories may be a new volume. */
async function checkTargets(disk: Disk, { root, member, wal }: DataDirectoryLayout): Promise<void> {
  const contentOf = async (directory: string) => {
    const names = (await disk.exists(directory)) ? await disk.list(directory).catch(() => ['unreadable']) : [];
    return names.filter((name) => name !== 'lost+found');
  };
  const isWalDirectory = (name: string) => `${root}/${name}` === wal && wal !== member;
  if ((await contentOf(root)).some((name) => name !== restoreDirectoryName && !isWalDirectory(name))) {
    throw new CodedError('restore/not-empty', `data-dir ${JSON.stringify(root)} not empty or could not be read`, {
      reason: 'restore/data-dir',
    });
  }
  if ((await contentOf(wal)).length > 0)
    throw new CodedError('restore/not-empty', `wal-dir ${JSON.stringify(wal)} exists and is not empty`);
}
