import { CleanupStack, CodedError, noMetrics, parentOf, silentLogger } from '@quorate/base';
import { checksumPathOf } from '@quorate/bbolt';
import {
  type DataDirectoryLayout,
  type Entry,
  hasDigest,
  hasMemberData,
  layoutOf,
  outlineLog,
  readInstanceRecord,
  visitLogEnd,
} from '@quorate/storage';
import { shellWord } from '@quorate/text-formats';
import { sizeOf } from '../directory/check-space.ts';
import type { InspectionDeps } from '../directory/inspect-directory.ts';
import { describeLog } from '../directory/log-overview.ts';
import { knownCommitIndex, readContents } from '../directory/read-contents.ts';
import { findCopy } from '../directory/set-aside.ts';
import { LogReplay } from '../healing/log-replay.ts';
import type { RebuildDeps } from '../healing/rebuild-database.ts';
import type { RepairConfig } from '../repair-config.ts';

/** The write-ahead log beside the database of a member. After a crash, only the log has the last writes. */
export interface OwnLog {
  readonly layout: DataDirectoryLayout;
  /** The log has a request of a client that the database lacks. */
  readonly hasLaterWrites: boolean;
  /** The cluster may have replaced the entries after this index by other entries. */
  readonly committedIndex: number;
}

/**
 * Finds the log of a database that lies in the files of a member, and checks that a member could start with both.
 * @returns undefined for a saved snapshot, and for a database without a log
 * @throws CodedError restore/unusable-log, and bbolt/timeout if the member runs
 */
export async function findOwnLog(deps: InspectionDeps, path: string): Promise<OwnLog | undefined> {
  const { disk } = deps;
  if (!/[/\\]snap[/\\]db$/.test(path) || hasDigest(await sizeOf(disk, path))) return undefined;
  const member = parentOf(disk, parentOf(disk, path));
  const layout = await findCopy(disk, layoutOf(member), member);
  const refuse = (problem: string, keep: string): never => {
    const ways = `Run \`quorate recover --keep=${keep}\`, or copy the file to another directory to restore it without its log`;
    throw new CodedError('restore/unusable-log', `${path} may lack the last writes, and ${problem}. ${ways}`);
  };
  if (!(await hasMemberData(deps, layout))) {
    if ((await readInstanceRecord(disk, layout))?.pairId === undefined) return undefined;
    refuse('its write-ahead log is in a separate directory', `${shellWord(member)}+WAL-DIR`);
  }
  const contents = await readContents(deps, layout);
  const { damage, database } = contents;
  if (damage !== undefined) refuse(`its write-ahead log cannot be applied: ${damage.text}`, shellWord(member));
  const appliedIndex = database?.appliedIndex ?? 0;
  const { lastWriteIndex, snapshots } = await describeLog(deps, layout.wal, appliedIndex);
  if (snapshots.some(({ index }) => index > appliedIndex))
    refuse('the member has received a newer database from the leader', shellWord(member));
  return { layout, hasLaterWrites: lastWriteIndex > appliedIndex, committedIndex: knownCommitIndex(contents) };
}

export interface AppliedLog {
  readonly lastIndex: number;
  /** The revision after the entries that are known to be committed. */
  readonly committedRevision: number;
}

/**
 * Applies the later entries of the log to a copy of its database. That includes the entries after the commit index,
 * because a member acknowledges a write before it stores that index.
 */
export async function applyOwnLog(
  deps: RebuildDeps,
  config: RepairConfig,
  { layout, committedIndex }: OwnLog,
  copyPath: string,
): Promise<AppliedLog> {
  const { disk, clock, random } = deps;
  // The calls report a failed commit.
  const quiet = { disk, clock, random, logger: silentLogger, metrics: noMetrics, onFatal: () => {} };
  const opened = new CleanupStack();
  try {
    const backend = opened.add(await config.openDatabase(quiet, copyPath));
    const replay = opened.add(await LogReplay.open(deps, config, backend));
    const afterIndex = backend.consistentIndex;
    const { end } = await outlineLog(quiet, layout.wal, { durableIndex: afterIndex });
    let committedRevision = replay.store.currentRevision;
    const apply = (entry: Entry) => {
      replay.apply(entry);
      if (entry.index <= committedIndex) committedRevision = replay.store.currentRevision;
    };
    await visitLogEnd(quiet, layout.wal, end, { afterIndex }, apply, replay.pause);
    await backend.commit();
    return { lastIndex: end.lastIndex, committedRevision };
  } finally {
    await opened.close();
    // The restore goes on to change the database without these checksums.
    await disk.removeAll(checksumPathOf(copyPath));
  }
}
