import { copyBytes, ignoreDamage } from '@quorate/base';
import { Database, type FoundCommit, findCommits } from '@quorate/bbolt';
import { isAuthEnabledIn } from '@quorate/state-machine';
import {
  CommittedReader,
  type DataDirectoryLayout,
  databaseName,
  type LogOutline,
  outlineLog,
  readInstanceRecord,
  type WalMetadata,
} from '@quorate/storage';
import { lastRevisionOf } from '../directory/database-overview.ts';
import { brokenPathOf, listHealings } from '../directory/file-names.ts';
import type { InspectionDeps } from '../directory/inspect-directory.ts';
import { readRequiredIndex } from '../directory/required-index.ts';
import type { TolerantDisk } from '../directory/tolerant-disk.ts';
import { unlessDamaged } from '../directory/unless-damaged.ts';

/** A record of a database, which any replay of its history must produce too. */
export interface WitnessRecord {
  readonly main: number;
  readonly sub: number;
  readonly isTombstone: boolean;
  readonly value: Uint8Array;
}

/** What the database says about itself. Damage may have changed it. */
export interface DatabaseState {
  readonly index: number;
  readonly firstRecord: WitnessRecord | undefined;
  readonly lastRecord: WitnessRecord | undefined;
  readonly isAuthEnabled: boolean;
}

/** All that a healing knows about the files of a member. */
export interface DamagedFiles {
  /** The file that has the commits. */
  readonly databasePath: string;
  readonly commits: readonly FoundCommit[];
  readonly database: DatabaseState | undefined;
  readonly log: LogOutline;
  /** The database shows that the log has had this entry. */
  readonly durableIndex: number;
  /** The newest committed snapshot in the log. */
  readonly snapshotIndex: number;
  /** The ids of the member and its cluster, from the log or else from the instance file. */
  readonly metadata: WalMetadata | undefined;
  /** The leader has sent this intact database for that snapshot, and the member has not installed it. */
  readonly receivedPath: string | undefined;
  /** The device cannot read a block of this segment. */
  readonly unreadableSegment: string | undefined;
  readonly isDatabaseUnreadable: boolean;
}

/** Reads the database and the log completely. It changes nothing. */
export async function examineFiles(
  deps: InspectionDeps & { readonly disk: TolerantDisk },
  layout: DataDirectoryLayout,
): Promise<DamagedFiles> {
  const { disk } = deps;
  const hasDatabase = await disk.exists(layout.database);
  // A crash may have interrupted a healing between its two renames.
  const databasePath = hasDatabase
    ? layout.database
    : brokenPathOf(layout.database, (await listHealings(disk, layout)).at(-1) ?? 0);
  const found = (await disk.exists(databasePath)) ? await findCommits(deps, databasePath) : [];
  const commits = hasDatabase ? found : found.map((commit) => ({ ...commit, isCurrent: false }));
  const sampled = new Set(commits.map(({ meta }) => meta.stamp?.mark.index ?? 0));
  const current = commits.find(({ isCurrent }) => isCurrent);
  const database = hasDatabase ? await readState(deps, databasePath, current).catch(ignoreDamage) : undefined;
  // A damaged page may have any index. The marks are reliable, but a database of etcd has none.
  const isIndexUsed = current?.isIntact === true || current?.meta.stamp === undefined;
  const appliedIndex = isIndexUsed ? (database?.index ?? 0) : 0;
  const durableIndex = await readRequiredIndex(disk, layout.database, { appliedIndex, markIndexes: [...sampled] });
  const log = await outlineLog(deps, layout.wal, { durableIndex, sampled });
  const commit = log.end.hardState?.commit ?? 0;
  const snapshotIndex = log.snapshots.reduce(
    (newest, { index }) => (index <= commit ? Math.max(newest, index) : newest),
    0,
  );
  const record = log.metadata === undefined ? await readInstanceRecord(disk, layout) : undefined;
  const received = `${layout.snap}/${databaseName(snapshotIndex)}`;
  const sent = hasDatabase && (await disk.exists(received)) ? await findCommits(deps, received) : [];
  return {
    databasePath,
    commits,
    database,
    log,
    durableIndex,
    snapshotIndex,
    metadata: log.metadata ?? (record && { nodeId: record.memberId, clusterId: record.clusterId }),
    receivedPath: sent.some(({ isCurrent, isIntact }) => isCurrent && isIntact) ? received : undefined,
    unreadableSegment: [...disk.failures.keys()].findLast((path) => path.startsWith(layout.wal)),
    isDatabaseUnreadable: disk.failures.has(layout.database),
  };
}

async function readState(deps: InspectionDeps, path: string, current: FoundCommit | undefined): Promise<DatabaseState> {
  const checksums = current?.isRecorded === true;
  const database = await Database.open(deps, path, { readOnly: true, checksums, lockTimeoutMs: 0 });
  const transaction = database.beginRead();
  try {
    const content = new CommittedReader(transaction);
    deps.checkDatabaseVersion?.(content);
    // Such a commit has a damaged page, and nothing shows which one.
    const isDoubtful = !checksums && current?.meta.stamp !== undefined && !current.isIntact;
    const recordFrom = (main: () => number) =>
      isDoubtful ? undefined : unlessDamaged(() => recordAt(content, main()));
    return {
      index: content.consistentIndex,
      firstRecord: recordFrom(() => 0),
      lastRecord: recordFrom(() => lastRevisionOf(transaction)),
      isAuthEnabled: unlessDamaged(() => isAuthEnabledIn(content)) === true,
    };
  } finally {
    transaction.close();
    await database.close();
  }
}

/** Returns the first record from this revision on. */
function recordAt(content: CommittedReader, fromMain: number): WitnessRecord | undefined {
  let record: WitnessRecord | undefined;
  content.rangeRevisions(fromMain, 0, Number.MAX_SAFE_INTEGER, (main, sub, isTombstone, value) => {
    record = { main, sub, isTombstone, value: copyBytes(value) };
    return false;
  });
  return record;
}
