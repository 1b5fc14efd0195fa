import { type CleanupStack, CodedError, silentLogger } from '@quorate/base';
import { emptyConfState, isEmptyHardState } from '@quorate/raft';
import {
  DataDirectory,
  type DataDirectoryLayout,
  databaseName,
  hasMemberData,
  type OpenedWal,
  purgeFiles,
  removeFiles,
  SnapshotStore,
  type SnapshotStoreDeps,
  Wal,
  type WalDeps,
  type WalOptions,
  type WalSnapshot,
  writeFileDurably,
} from '@quorate/storage';
import { PackedStorage } from '../log/packed-storage.ts';
import { findSnapshots, raftStorageOf } from '../log/recovery.ts';
import { type LogStatus, LogStatusFile } from '../lost-log/log-status.ts';
import type { StoredPosition } from './api.ts';
import { AppliedIndexFile } from './applied-index-file.ts';
import { checkDivergedMark } from './cluster/diverged-mark.ts';
import { findIdentity, type Identity, otherCluster } from './cluster/first-start.ts';
import { jsonBytes, parseJson } from './format/items.ts';
import type { NodeContext } from './node-context.ts';
import { changedUrlAdvice, damagedDirectoryAdvice, emptyDirectoryAdvice, ReplicaError } from './replica-error.ts';
import type { Settings } from './settings.ts';
import { ClusterState } from './state/cluster-state.ts';
import { instanceOfSnapshot, type SnapshotDeps, SnapshotStream } from './state/snapshot-stream.ts';
import { checkOwner, firstNonce, recoveryInstance, storedPositionOf } from './state/stored-position.ts';

export interface NodeFiles {
  readonly identity: Identity;
  readonly directory: DataDirectory;
  readonly wal: Wal;
  readonly snapshots: StateFiles;
  readonly raftStorage: PackedStorage;
  /** The snapshot at the start of the log. */
  readonly start: WalSnapshot;
  readonly logStatus: LogStatus;
  readonly logStatusFile: LogStatusFile;
  readonly applied: AppliedIndexFile;
  /** The node has taken no part in a cluster yet, so what the machine stores says nothing about this log. */
  readonly isEmpty: boolean;
}

/** Preview builds remove a file with this name at their start, and their machines store no position. */
const positionMark = 'tmp-stored-position';

/**
 * `INDEX.snap.db` is the state itself here, so it is removed only when a newer one is in force, and never by its age.
 */
export class StateFiles extends SnapshotStore {
  private readonly fileDeps: SnapshotStoreDeps;

  constructor(deps: SnapshotStoreDeps, directory: string) {
    super(deps, directory);
    this.fileDeps = deps;
  }

  override purge(countMax: number): Promise<string[]> {
    return purgeFiles(this.fileDeps, this.directory, '.snap', countMax);
  }

  /** Lists the snapshots that an earlier run has not completed. */
  async unfinishedStates(): Promise<string[]> {
    return (await this.fileDeps.disk.list(this.directory)).filter((name) => /^tmp\d+$/.test(name));
  }

  /**
   * The mark says that the machine has stored its position in every run since the mark was set.
   * @returns the position that the machine had before, whose state this directory cannot vouch for; undefined without a
   * mark
   */
  async readPositionMark(): Promise<StoredPosition | undefined> {
    const { disk } = this.fileDeps;
    const path = `${this.directory}/${positionMark}`;
    if (!(await disk.exists(path))) return undefined;
    const content = await disk.readFile(path);
    return content.length === 0 ? { position: 0, instance: '' } : parseJson(content);
  }

  setPositionMark(earlier: StoredPosition): Promise<void> {
    return writeFileDurably(this.fileDeps.disk, `${this.directory}/${positionMark}`, jsonBytes(earlier));
  }

  async removePositionMark(): Promise<void> {
    await this.fileDeps.disk.remove(`${this.directory}/${positionMark}`);
    await this.fileDeps.disk.syncDirectory(this.directory);
  }

  async statesExcept(index: number): Promise<string[]> {
    const names = await this.fileDeps.disk.list(this.directory);
    return names.filter((name) => name.endsWith('.snap.db') && name !== databaseName(index));
  }
}

/** The folder is not `member`, so that an etcd that is started here by mistake changes none of the files. */
export function layoutOf(root: string): DataDirectoryLayout {
  const member = `${root}/replica`;
  const snap = `${member}/snap`;
  return { root, member, snap, wal: `${member}/wal`, database: `${snap}/db`, lock: `${member}/quorate.lock` };
}

export const staleLogError = ({ dataDir }: Settings): ReplicaError =>
  new ReplicaError(
    'replica/stale-log',
    `${dataDir} lacks commands that this node has acknowledged; it may be an old copy. ${emptyDirectoryAdvice}`,
  );

/** Opens the files of a node, or creates them at its first start, and adds them to `opened`. */
export async function openFiles(context: NodeContext, opened: CleanupStack): Promise<NodeFiles> {
  try {
    return await openOrCreate(context, opened);
  } catch (cause) {
    if (!(cause instanceof CodedError && /^(wal|snap)\//.test(cause.code))) throw cause;
    const text = `${context.settings.dataDir} is damaged: ${cause.message}. ${damagedDirectoryAdvice}`;
    throw new ReplicaError('replica/storage', text, { cause });
  }
}

async function openOrCreate(context: NodeContext, opened: CleanupStack): Promise<NodeFiles> {
  const { settings, metrics } = context;
  const { clock, disk, random, detailLogger: logger, sizes } = context.deps;
  const deps = { clock, disk, random, logger, metrics };
  const layout = layoutOf(settings.dataDir);
  const isEtcd = !(await hasMemberData(deps, layout)) && (await disk.exists(`${layout.root}/member/snap`));
  if (isEtcd) throw otherCluster(`${layout.root} is the data directory of an etcd member`);
  // Its warnings are about etcd's files and tools.
  const directory = opened.add(await DataDirectory.open({ disk, logger: silentLogger }, layout));
  const snapshots = new StateFiles(deps, layout.snap);
  const logStatusFile = opened.add(new LogStatusFile(disk, layout));
  const applied = opened.add(await AppliedIndexFile.open(disk, `${layout.member}/applied`));
  const checkEnd = (lastIndex: number) => {
    if (lastIndex >= applied.index) return;
    throw new CodedError(
      'wal/corrupt',
      `the log ends at entry ${lastIndex}, but the node has applied entry ${applied.index}`,
    );
  };
  const walOptions = {
    directory: layout.wal,
    sharesEntryData: true,
    ...(sizes && { segmentBytes: sizes.segmentBytes }),
  };
  if (!(await hasMemberData(deps, layout))) {
    if (applied.index > 0 || (await snapshots.statesExcept(0)).length > 0)
      throw new CodedError('wal/not-found', `the node has run before, but ${layout.wal} has no log`);
    const identity = await prepareFirstStart(context, logStatusFile);
    await (await Wal.create(deps, walOptions, jsonBytes(identity))).close();
  }
  const leftovers = await snapshots.unfinishedStates();
  const { wal, content, start } = await openLog(deps, { ...walOptions, checkEnd }, snapshots);
  opened.add(wal);
  if (wal.metadata.length === 0) throw new CodedError('wal/corrupt', 'the beginning of the log is missing');
  const identity = parseJson<Identity>(wal.metadata);
  checkIdentity(identity, settings);
  await checkDivergedMark(disk, settings);
  const logStatus = await logStatusFile.load();
  if (logStatus.kind === 'stale') throw staleLogError(settings);
  // Without a hard state the node has sent nothing, and a crash may have left only some of the first entries.
  const isEmpty = isEmptyHardState(content.hardState);
  const raftStorage = isEmpty
    ? new PackedStorage()
    : raftStorageOf({ ...start, confState: start.confState ?? emptyConfState }, content);
  await checkMachineOwner(context, { identity, snapshots, raftStorage, start, isEmpty });
  if (isEmpty && identity.format === 1) {
    await saveInitialState(context.user, snapshots, Object.assign(new ClusterState(), { version: settings.version }));
  }
  await snapshots.requireDatabase(start.index);
  await removeFiles(deps, layout.snap, await snapshots.statesExcept(start.index), 'removed an unused snapshot');
  // The removal of a large file takes a second and delays each sync, so the start does not wait for it.
  const removal = removeFiles(deps, layout.snap, leftovers, 'removed a leftover file');
  opened.add({ close: async () => void (await removal) });
  return { identity, directory, wal, snapshots, raftStorage, start, logStatus, logStatusFile, applied, isEmpty };
}

/** Every start may replace the state of the machine, so the state must not be that of another cluster. */
async function checkMachineOwner(
  { settings, user }: NodeContext,
  {
    identity,
    snapshots,
    raftStorage,
    start,
    isEmpty,
  }: Pick<NodeFiles, 'identity' | 'snapshots' | 'raftStorage' | 'start' | 'isEmpty'>,
): Promise<void> {
  const stored = storedPositionOf(user.machine);
  // A recovery leaves only a copy of its source in the machine, or a part of that copy.
  if (stored.instance === '' || stored.instance === recoveryInstance) return;
  const saved = isEmpty ? undefined : await instanceOfSnapshot(user, await snapshots.requireDatabase(start.index));
  const instance = saved ?? firstNonce(raftStorage) ?? identity.instance;
  checkOwner(stored, { instance, clusterId: identity.clusterId }, `the directory ${settings.dataDir}`);
}

/**
 * Opens the log after its newest snapshot. If the directory has only one snapshot, this function tries that snapshot
 * first, because a search would read the whole log a second time.
 */
async function openLog(
  deps: WalDeps & SnapshotStoreDeps,
  options: WalOptions,
  snapshots: StateFiles,
): Promise<OpenedWal & { readonly start: WalSnapshot }> {
  const newest = (await snapshots.loadNewest())?.metadata;
  if (newest !== undefined && String(await snapshots.statesExcept(-1)) === databaseName(newest.index)) {
    // If the log is damaged, the second attempt below throws the error.
    const opened = await Wal.open(deps, options, newest).catch(() => undefined);
    if (opened !== undefined) {
      const { snapshotFound, hardState, entries } = opened.content;
      const committed = hardState.commit - newest.index;
      if (snapshotFound && committed >= 0 && committed <= entries.length) return { ...opened, start: newest };
      await opened.wal.close();
    }
  }
  const { record: start } = await findSnapshots(deps, options.directory, snapshots);
  return { ...(await Wal.open(deps, options, start)), start };
}

/** Writes everything that must be durable before the log exists. */
async function prepareFirstStart(context: NodeContext, logStatusFile: LogStatusFile): Promise<Identity> {
  const identity = await findIdentity(context);
  await logStatusFile.save(firstLogStatus(identity));
  return identity;
}

export const firstLogStatus = ({ id, firstPeers }: Identity): LogStatus => ({
  kind: firstPeers.some((peer) => peer.id !== id) ? 'unverified' : 'complete',
});

/** Every start restores a snapshot, so that no command is applied to a machine that already has it. */
export async function saveInitialState(
  user: SnapshotDeps,
  snapshots: StateFiles,
  cluster: ClusterState,
): Promise<void> {
  await snapshots.removeDatabasesBefore(1);
  const initial = new SnapshotStream(user, cluster);
  await snapshots.saveDatabase(0, initial.chunks()).finally(() => initial.close());
}

function checkIdentity({ format, id, url, cluster }: Identity, settings: Settings): void {
  const { dataDir } = settings;
  if (format > 2) throw new ReplicaError('replica/storage', `${dataDir} was written by a newer release of the library`);
  if (cluster !== settings.cluster) {
    throw otherCluster(
      `${dataDir} belongs to the cluster ${JSON.stringify(cluster)}, not ${JSON.stringify(settings.cluster)}`,
    );
  }
  if (url.startsWith('https:') !== settings.hasTls)
    throw otherCluster(
      `${dataDir} belongs to a cluster that runs ${settings.hasTls ? 'without' : 'with'} the option tls`,
    );
  if (id !== settings.id || url !== settings.url) {
    throw otherCluster(
      `${dataDir} belongs to node ${id} at ${url}, not to node ${settings.id} at ${settings.url}. ${changedUrlAdvice}`,
    );
  }
}
