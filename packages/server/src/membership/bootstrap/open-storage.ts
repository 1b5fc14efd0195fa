import { restartCode } from '@quorate/autopilot';
import { CleanupStack, CodedError, crc32c, hasCode } from '@quorate/base';
import { type Entry, EntryType, emptyConfState, isEmptyHardState } from '@quorate/raft';
import {
  checkClusterVersion,
  checkDatabase,
  checkDatabaseVersion,
  checkLogVersion,
  checkMark,
  checkNewerChecksums,
  checkOwnLog,
  findPlacedSnapshot,
  hasEarlierUsers,
  noDatabaseError,
  placedSnapshotError,
  readRequiredIndex,
  recoverAdvice,
  reportIncompleteLog,
  withAdvice,
} from '@quorate/recovery';
import {
  findSnapshots,
  type LogStatus,
  LogStatusFile,
  PackedStorage,
  type RaftLog,
  raftStorageOf,
} from '@quorate/replica/core';
import {
  Cluster,
  type Divergence,
  entriesAfter,
  entriesInDoubt,
  isNeededForRewind,
  memberIdText,
  rewindToIndex,
} from '@quorate/state-machine';
import {
  type Backend,
  DataDirectory,
  type DataDirectoryLayout,
  decodeWalMetadata,
  EntryReader,
  encodeWalMetadata,
  layoutOf,
  type SkippedEntries,
  SnapshotStore,
  Wal,
  type WalSnapshot,
  zeroSnapshot,
} from '@quorate/storage';
import type { MemberConfig } from '../../config/config.ts';
import { memoryBudgetOf } from '../../config/memory-budget.ts';
import type { MemberDeps } from '../../contracts/member-deps.ts';
import { checkForceHasEntries, decideOpening, firstStartOfSeat, inspectMemberDirectory } from './decide-opening.ts';
import { describeNewCluster, prepareFirstStart } from './first-start.ts';
import type { FirstStart, FirstStartDeps } from './first-start-contract.ts';
import { type ForceOptions, forceNewCluster } from './force-new-cluster.ts';
import { joinCluster } from './join-cluster.ts';
import type { MemberStorage } from './member-storage.ts';
import { type DatabaseDeps, openDatabase, removeTornDatabase, replaceDatabase } from './open-database.ts';
import { recordFirstStart, recordForcedStart } from './open-instance.ts';
import { logOpened } from './opened-log.ts';
import { defragmentAtStart } from './start-defragmentation.ts';
import { chooseStart, isNeededForMembership, restoreMembership, type StartPoint } from './start-point.ts';

/** The part of a member's environment that its files need. */
export type StorageDeps = FirstStartDeps & DatabaseDeps & Pick<MemberDeps, 'sha256'>;

/**
 * Opens the files of a member, or creates them at its first start in a new or a running cluster.
 * @param given the identity for a first start, if the caller has found it
 * @throws CodedError, UsageError
 */
export async function openMemberStorage(
  deps: StorageDeps,
  config: MemberConfig,
  given?: FirstStart,
): Promise<MemberStorage> {
  const layout = layoutOf(config.dataDir, config.walDir);
  // If a later step fails, a program that embeds the member may try again.
  const opened = new CleanupStack();
  try {
    // This comes before any write to disk, so that a failed start leaves nothing behind.
    const expected = decideOpening(await inspectMemberDirectory(deps, config), config);
    const mustAsk = expected.kind === 'create' && expected.join?.seat === undefined && given === undefined;
    const asked = mustAsk ? await prepareFirstStart(deps, config) : undefined;
    const wait = { clock: deps.clock, timeoutMs: Number.POSITIVE_INFINITY };
    const files = filesIn(deps, opened.add(await DataDirectory.open(deps, layout, { wait })), opened);
    // Another program may have changed the directory before this one had the lock.
    const opening = decideOpening(await inspectMemberDirectory(deps, config), config);
    const placed = opening.kind === 'open' ? await findPlacedSnapshot(deps, layout) : undefined;
    if (placed !== undefined) throw placedSnapshotError(placed);
    const storage =
      opening.kind === 'create'
        ? await createStorage(deps, config, { ...files, ...opening }, given ?? firstStartOfSeat(opening.join) ?? asked)
        : await reopenStorage(deps, config, { ...files, ...opening });
    logOpened(deps.logger, storage);
    await defragmentAtStart(deps, storage.backend, config.bootstrapDefragBytes);
    return storage;
  } catch (error) {
    await opened.closeAll((failure) => deps.logger.warn('failed to close a file', { error: String(failure) }));
    throw withAdvice(error);
  }
}

/**
 * Does to the files of a stopped member what a start with `--force-new-cluster` does. The caller has the lock.
 * @param then makes further changes before the files are closed
 */
export async function forceStorage(
  deps: StorageDeps,
  config: MemberConfig,
  directory: DataDirectory,
  peerUrls?: readonly string[],
  then?: (storage: MemberStorage) => Promise<void>,
): Promise<void> {
  const opened = new CleanupStack();
  const files = { ...filesIn(deps, directory, opened), found: 'forced', join: undefined, peerUrls } as const;
  await reopenStorage(deps, { ...config, forceNewCluster: true }, files)
    .then(then)
    .finally(() => opened.close());
}

function filesIn(deps: StorageDeps, directory: DataDirectory, opened: CleanupStack) {
  const { layout } = directory;
  const snapshots = new SnapshotStore(deps, layout.snap);
  return { directory, snapshots, layout, opened, logStatusFile: new LogStatusFile(deps.disk, layout) };
}

interface Files extends Pick<MemberStorage, 'found' | 'join'> {
  /** A forced member gets these URLs. */
  readonly peerUrls?: readonly string[] | undefined;
  readonly logStatusFile: LogStatusFile;
  readonly directory: DataDirectory;
  readonly snapshots: SnapshotStore;
  readonly layout: DataDirectoryLayout;
  readonly opened: CleanupStack;
}

const notNewer = { checkContent: checkDatabaseVersion };

const walOptionsOf = (config: MemberConfig, { wal }: DataDirectoryLayout) => ({
  directory: wal,
  unsafeNoSync: config.unsafeNoFsync,
  marksSyncs: true,
  // Raft never changes the data of an entry.
  sharesEntryData: true,
  ...config.tuning?.walShape,
});

/** Creates the files of a member at its first start. */
async function createStorage(
  deps: StorageDeps,
  config: MemberConfig,
  files: Files,
  first: FirstStart | undefined,
): Promise<MemberStorage> {
  const { layout, opened } = files;
  if (first === undefined) throw new CodedError(restartCode, `another program has emptied ${layout.root}: start again`);
  if (config.forceNewCluster)
    deps.logger.warn('--force-new-cluster finds no data, so the cluster starts empty', { 'data-dir': layout.root });
  await removeTornDatabase(deps, layout.database);
  const backend = opened.add(await openDatabase(deps, config, layout.database, notNewer));
  // A database with entries belongs to another log, so the configured WAL directory is wrong.
  checkDatabase(layout.database, backend.consistentIndex, 0, 0);
  const cluster = new Cluster({ backend, logger: deps.logger }, { learnersMax: config.learnersMax });
  await files.snapshots.removeLeftovers();
  // The status must be durable before the log is: a log without one counts as complete.
  const logStatus: LogStatus = { kind: first.firstPeers.length > 0 ? 'unverified' : 'complete' };
  await files.logStatusFile.save(logStatus);
  await recordFirstStart(deps.disk, layout, first);
  const metadata = encodeWalMetadata({ nodeId: first.memberId, clusterId: first.clusterId });
  const wal = opened.add(await Wal.create(deps, walOptionsOf(config, layout), metadata));
  return {
    ...files,
    ...first,
    backend,
    cluster,
    wal,
    logStatus,
    raftStorage: new PackedStorage(),
    snapshot: zeroSnapshot,
    confState: emptyConfState,
  };
}

/** Prepares a database of etcd 3.4 for the entries after its index, and returns the entries in doubt. */
function rewind(backend: Backend, entries: readonly Entry[], isWholeLog: boolean): Map<number, Divergence> {
  const normal = entries.filter(({ type }) => type === EntryType.Normal);
  const later = entriesAfter(backend.consistentIndex, normal, isWholeLog);
  rewindToIndex(backend, later);
  return entriesInDoubt(backend, later);
}

/** The allocator never returns the memory that a whole long log would take, so a start keeps only the end. */
function readWindowOf(config: MemberConfig, backend: Backend, start: StartPoint) {
  const markIndex = backend.protection?.mark.index;
  return {
    bytesMax: memoryBudgetOf(config).startLogBytes,
    appliedIndex: backend.consistentIndex,
    keeps: (entry: Entry) =>
      entry.index === markIndex || isNeededForMembership(start, entry) || isNeededForRewind(entry.data),
    // A forced member has no follower.
    placesMax: config.forceNewCluster ? 0 : config.snapshotCatchUpEntries,
  };
}

async function openSkipped(deps: StorageDeps, opened: CleanupStack, skipped: SkippedEntries, snapshotIndex: number) {
  const { last, bytes, places, previousTerm } = skipped;
  const reader = opened.add(await EntryReader.open(deps.disk, places));
  return { last, bytes, places, previousTerm, snapshotIndex, reader };
}

async function reopenStorage(deps: StorageDeps, config: MemberConfig, files: Files): Promise<MemberStorage> {
  const { layout, opened } = files;
  await checkOwnLog(deps, layout);
  // etcd and its tools lock only the database, so none of their files is read or changed before it is open.
  const existing = await openExistingDatabase(deps, config, files);
  await files.snapshots.removeLeftovers();
  deps.onStartStep?.('reading the write-ahead log');
  const found = await findSnapshots(deps, layout.wal, files.snapshots);
  const shown = {
    appliedIndex: existing?.consistentIndex ?? 0,
    markIndexes: [existing?.protection?.durableIndex ?? 0],
  };
  const requiredIndex = await readRequiredIndex(deps.disk, layout.database, shown);
  const backend = await databaseAt(deps, config, files, found.record, existing);
  const start = chooseStart(found, backend, deps.logger);
  const checkEnd = (lastIndex: number, entries: readonly Entry[]) => {
    checkLogVersion(entries, backend.consistentIndex);
    if (config.forceNewCluster && backend.consistentIndex > lastIndex) {
      deps.logger.error('adjusted commit index is ahead of the last WAL entry', {
        'adjusted-commit-index': backend.consistentIndex,
        'last-wal-entry-index': lastIndex,
      });
    }
    checkDatabase(layout.database, backend.consistentIndex, start.index, lastIndex);
    // Without a database, the checksum file is the only witness, so the advice must not be to delete it.
    if (shown.appliedIndex === 0) checkDatabase(layout.database, requiredIndex, 0, lastIndex);
    else checkNewerChecksums(layout.database, requiredIndex, lastIndex);
    if (backend.protection === undefined) return;
    const { checkpointIndex, mark } = backend.protection;
    const marked = entries.findLast(({ index }) => index === mark.index);
    checkMark(layout.database, mark, marked && crc32c(0, marked.data));
    if (checkpointIndex > backend.consistentIndex) {
      deps.logger.warn('the database is older than its last checkpoint; applying the log to it', {
        advice: recoverAdvice.olderDatabase('FILE'),
      });
    }
  };
  const readWindow = readWindowOf(config, backend, start);
  const { wal, content, ending } = await Wal.open(
    deps,
    { ...walOptionsOf(config, layout), checkEnd, readWindow },
    start,
  );
  opened.add(wal);
  // A write of etcd may end anywhere. Only a database that Quorate has written last has a mark.
  if (ending === 'torn' || (ending === 'at-block' && backend.protection?.mark.index))
    reportIncompleteLog(deps, wal.lastIndex);
  const base = content.skipped?.last ?? start;
  checkForceHasEntries(base.index, content.entries.at(-1)?.term ?? 0, config);
  const { nodeId: memberId, clusterId } = decodeWalMetadata(wal.metadata);
  const cluster = new Cluster({ backend, logger: deps.logger }, { learnersMax: config.learnersMax });
  const isOfEtcd34 = cluster.version?.startsWith('3.4.') === true;
  const replayed = [...(content.skipped?.kept ?? []), ...content.entries];
  const confState = restoreMembership(start, replayed, { backend, cluster, learnersMax: config.learnersMax });
  checkMembership(cluster, memberId);
  const doubtfulEntries = isOfEtcd34 ? rewind(backend, replayed, start.index === 0) : undefined;
  const logStatus = await files.logStatusFile.load();
  const ids = { memberId, clusterId };
  const common = {
    ...files,
    ...ids,
    backend,
    cluster,
    wal,
    snapshot: base,
    skipped: content.skipped && (await openSkipped(deps, opened, content.skipped, start.index)),
    confState,
    logStatus,
    doubtfulEntries,
  };
  if (start.index === 0 && isEmptyHardState(content.hardState)) {
    const seated = firstStartOfSeat(files.join);
    const first = seated?.memberId === memberId ? seated : await repeatFirstStart(deps, config, memberId, clusterId);
    return { ...common, raftStorage: new PackedStorage(), bootstrap: first.bootstrap, firstPeers: first.firstPeers };
  }
  // The configuration is that of the database's index, not that of the start of the log.
  const metadata = { ...base, confState };
  const restarted = { ...common, bootstrap: undefined, firstPeers: [] };
  if (!config.forceNewCluster) return { ...restarted, raftStorage: raftStorageOf(metadata, content) };
  if (logStatus.kind !== 'complete')
    deps.logger.warn('forcing a new cluster from a log that may lack acknowledged writes');
  await recordForcedStart(deps, layout, ids);
  const log = await forceSingleMember(deps, wal, memberId, content, {
    consistentIndex: backend.consistentIndex,
    confState,
    peerUrls: files.peerUrls,
  });
  await files.logStatusFile.save({ kind: 'complete' });
  return { ...restarted, logStatus: { kind: 'complete' }, raftStorage: raftStorageOf(metadata, log) };
}

async function forceSingleMember(
  deps: StorageDeps,
  wal: Wal,
  memberId: bigint,
  log: RaftLog,
  database: ForceOptions,
): Promise<RaftLog> {
  const forced = forceNewCluster(memberId, log, database);
  wal.append(forced.hardState, forced.added);
  await wal.sync();
  deps.logger.info('forcing restart member', {
    'local-member-id': memberIdText(memberId),
    'wal-commit-index': log.hardState.commit,
    'commit-index': forced.hardState.commit,
  });
  return forced;
}

/** @returns undefined when the file is missing */
async function openExistingDatabase(
  deps: StorageDeps,
  config: MemberConfig,
  { layout, opened }: Files,
): Promise<Backend | undefined> {
  if (!(await deps.disk.exists(layout.database))) return undefined;
  const file = await deps.disk.open(layout.database);
  // An empty file is a database at index 0.
  const mustExist = file.size() > 0;
  await file.close();
  return opened.add(await openDatabase(deps, config, layout.database, { ...notNewer, mustExist }));
}

/**
 * Returns the database for a log that starts at this snapshot. If a crash interrupted the installation of a snapshot
 * from the leader after the log had recorded it, this installs its database.
 */
async function databaseAt(
  deps: StorageDeps,
  config: MemberConfig,
  { snapshots, layout: { database: path, wal }, opened }: Files,
  { index }: WalSnapshot,
  existing: Backend | undefined,
): Promise<Backend> {
  const received = await snapshots.databasePath(index);
  if (received !== undefined && (existing?.consistentIndex ?? 0) < index) {
    deps.logger.info('Recovering from snapshot backend', {
      'consistent-index': existing?.consistentIndex ?? 0,
      'snapshot-index': index,
    });
    const backend = opened.add(await replaceDatabase(deps, config, existing, received, path, notNewer));
    await existing?.close();
    return backend;
  }
  if (existing !== undefined) return existing;
  // A log that has all entries can fill a new database.
  if (index > 0 || (await hasEarlierUsers(deps, wal))) throw noDatabaseError(path);
  deps.logger.warn('the database is missing; rebuilding it from the log', { path });
  return opened.add(await openDatabase(deps, config, path));
}

/**
 * Checks that the cluster still has this member and that this release supports its version.
 * @throws CodedError `member/removed` with the peer URLs of the cluster as its data, `member/version-too-high`
 */
function checkMembership(cluster: Cluster, memberId: bigint): void {
  if (cluster.isRemoved(memberId)) {
    const data = cluster.members.flatMap(({ peerUrls }) => peerUrls);
    throw new CodedError('member/removed', 'the member has been permanently removed from the cluster', { data });
  }
  checkClusterVersion(cluster.version);
}

/**
 * Repeats a first start that was interrupted after the log was created and before it had entries. No other member has
 * received anything from this one, so that is safe if the identity is the same. Without it raft would wait for members
 * that it does not know.
 */
async function repeatFirstStart(
  deps: StorageDeps,
  config: MemberConfig,
  memberId: bigint,
  clusterId: bigint,
): Promise<Pick<FirstStart, 'bootstrap' | 'firstPeers'>> {
  // The autopilot does not take the identity from the flags.
  if (config.autopilot !== undefined)
    throw new CodedError('member/unfinished-bootstrap', 'the first start of this member was interrupted');
  const isNew = config.initialClusterState === 'new';
  let first: FirstStart;
  try {
    first = isNew ? await describeNewCluster(deps, config) : await joinCluster(deps, config);
  } catch (error) {
    if (!hasCode(error, 'bootstrap/no-cluster')) throw error;
    // No member responds yet. The log contains the identity of this member, and the leader will connect to it.
    deps.logger.warn('going on without knowing the other members', { error: (error as Error).message });
    return { bootstrap: undefined, firstPeers: [] };
  }
  if (first.clusterId !== clusterId || first.memberId !== memberId) {
    throw new CodedError(
      'member/unfinished-bootstrap',
      `the first start of this member was interrupted, and its configuration was another one: it was to become member ${memberIdText(memberId)} of cluster ${memberIdText(clusterId)}`,
    );
  }
  const what = isNew ? 'bootstrapping' : 'joining';
  deps.logger.warn(`the first start was interrupted; ${what} once more`, { 'local-member-id': memberId });
  return first;
}
