import { CodedError, type Disk } from '@quorate/base';
import { type DataDirectoryLayout, touchDirectory } from '@quorate/storage';
import { type NewMember, type NewMemberDeps, startLog, writeMembership } from './new-member.ts';
import { type CopyOptions, copySnapshot, type SnapshotFileDeps } from './snapshot-file.ts';

export type RestoreDeps = NewMemberDeps & SnapshotFileDeps;

export interface RestoreOptions extends CopyOptions {
  readonly snapshotPath: string;
  readonly layout: DataDirectoryLayout;
  readonly member: NewMember;
  /** The restore adds this number to the last revision, and marks the earlier revisions as compacted; 0 for neither. */
  readonly bumpRevision: number;
  readonly walSegmentBytes?: number;
  /** Is called when the directories are known to be free, before the copy begins. */
  readonly onStart?: () => void;
}

/**
 * Creates the data directory of a member of a new cluster from a saved snapshot: the database with only the new members, a log that begins
 * with them, and a matching snapshot file. All files are durable when the promise resolves. A failure removes them, so that the restore can
 * be repeated.
 * @throws CodedError restore/not-empty, and those of `copySnapshot` and `writeMembership`
 */
export async function restoreSnapshot(deps: RestoreDeps, options: RestoreOptions): Promise<void> {
  const { disk } = deps;
  const { layout, member } = options;
  await checkTargets(disk, layout);
  options.onStart?.();
  const isNew = !(await disk.exists(layout.root));
  await touchDirectory(disk, layout.snap);
  try {
    await copySnapshot(deps, options.snapshotPath, layout.database, options);
    await writeMembership(deps, layout, member, options.bumpRevision);
    await startLog(deps, layout, member, options.walSegmentBytes);
  } catch (error) {
    await disk.removeAll(isNew ? layout.root : layout.member);
    await disk.removeAll(layout.wal);
    throw error;
  }
}

/** Makes sure that the restore replaces no other data. */
async function checkTargets(disk: Disk, { root, wal }: DataDirectoryLayout): Promise<void> {
  const names = (await disk.exists(root)) ? await disk.list(root).catch(() => ['unreadable']) : [];
  if (names.length > 0) {
    throw new CodedError('restore/not-empty', `data-dir ${JSON.stringify(root)} not empty or could not be read`);
  }
  if (await disk.exists(wal)) throw new CodedError('restore/not-empty', `wal-dir ${JSON.stringify(wal)} exists`);
}
