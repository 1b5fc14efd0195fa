import { CleanupStack, hasCode, messageOf, noMetrics, Slice, silentLogger } from '@quorate/base';
import { type Entry, EntryType, emptyConfState } from '@quorate/raft';
import { DataDirectory, hasMemberData, salvageEntries, Wal } from '@quorate/storage';
import { LogStatusFile } from '../lost-log/log-status.ts';
import type { Machine, SnapshotInfo, StoredPosition } from './api.ts';
import type { Identity } from './cluster/first-start.ts';
import { jsonBytes } from './format/items.ts';
import type { NodeDeps } from './node-context.ts';
import { firstLogStatus, layoutOf, StateFiles, saveInitialState } from './open-files.ts';
import { invalid, onlyMachineAdvice, ReplicaError, withCode } from './replica-error.ts';
import type { Settings } from './settings.ts';
import type { ClusterState } from './state/cluster-state.ts';
import { hashOf } from './state/membership.ts';
import {
  infoOf,
  instanceOfSnapshot,
  restoreSnapshot,
  type SnapshotDeps,
  verifySnapshot,
} from './state/snapshot-stream.ts';
import { checkOwner, recoveryInstance, storedPositionOf } from './state/stored-position.ts';
import { UserStateMachine } from './state/user-state-machine.ts';
import { userDepsOf } from './user-deps.ts';

export type RecoveryDeps = Pick<NodeDeps, 'clock' | 'disk' | 'random' | 'logger' | 'detailLogger' | 'sizes'>;

const storeDepsOf = (deps: RecoveryDeps) => ({ ...deps, logger: deps.detailLogger, metrics: noMetrics });

/**
 * Creates the directory of a founder whose initial state is that of a backup, or of another directory.
 * @throws ReplicaError
 */
export async function recoverDirectory(deps: RecoveryDeps, settings: Settings, from: string): Promise<SnapshotInfo> {
  const { disk, sizes } = deps;
  const { id, url, cluster, peers, dataDir } = settings;
  const [layout, opened] = [layoutOf(dataDir), new CleanupStack()];
  const user = { ...userDepsOf(deps, settings, () => {}), instanceOf: () => recoveryInstance };
  try {
    if (await hasMemberData(deps, layout))
      throw invalid(`${dataDir} has the files of a node; recover into a new directory`);
    const isDirectory = await disk.exists(layoutOf(from).snap).catch(() => false);
    if (isDirectory && peers.length > 1) {
      throw invalid(
        'a recovery from a directory needs peers with this node alone; add the others with addMember afterwards',
      );
    }
    opened.add(await DataDirectory.open({ disk, logger: silentLogger }, layout));
    const old = isDirectory ? await loadDirectory(deps, user, from, opened) : await loadBackup(user, from);
    await saveInitialState(user, new StateFiles(storeDepsOf(deps), layout.snap), old.forRecovery());
    // The nodes of the old cluster, and those of another backup, get another id.
    const clusterId = String(hashOf(JSON.stringify([cluster, peers, old.instance, old.position])));
    const identity: Identity = { format: 2, id, url, cluster, clusterId, firstPeers: peers, isFounder: true };
    await opened.add(new LogStatusFile(disk, layout)).save(firstLogStatus(identity));
    const walOptions = { directory: layout.wal, ...(sizes && { segmentBytes: sizes.segmentBytes }) };
    await (await Wal.create(storeDepsOf(deps), walOptions, jsonBytes(identity))).close();
    return infoOf(old);
  } catch (error) {
    throw withCode('replica/storage', error);
  } finally {
    await opened.closeAll((error) => deps.logger.warn('failed to close a file', { error: messageOf(error) }));
  }
}

async function loadBackup(user: SnapshotDeps, path: string): Promise<ClusterState> {
  await verifySnapshot(user, path).catch((cause: unknown) => {
    const problem = hasCode(cause, 'replica/storage') ? 'it is damaged, incomplete or another file' : messageOf(cause);
    throw new ReplicaError('replica/storage', `${path} is neither a backup nor the directory of a node: ${problem}`, {
      cause,
    });
  });
  checkReplaceable(storedPositionOf(user.machine), await instanceOfSnapshot(user, path), path);
  return (await restoreSnapshot(user, path, () => true)).cluster;
}

/** A recovery may be repeated, so it also replaces the state that any earlier recovery has left. */
function checkReplaceable(stored: StoredPosition, instance: string | undefined, from: string): void {
  if (!stored.instance.startsWith(recoveryInstance)) checkOwner(stored, { instance }, `that of ${from}`);
}

/**
 * Applies the whole log, because the last entries may be acknowledged although this node does not know that they are
 * committed.
 */
async function loadDirectory(
  deps: RecoveryDeps,
  user: SnapshotDeps,
  root: string,
  opened: CleanupStack,
): Promise<ClusterState> {
  const layout = layoutOf(root);
  opened.add(await DataDirectory.open({ disk: deps.disk, logger: silentLogger }, layout, { use: 'read' }));
  const snapshots = new StateFiles(storeDepsOf(deps), layout.snap);
  // The copy of a running node has its files from different times, so the newest state may be ahead of the log, or
  // behind it.
  const index = Math.max(...(await snapshots.statesExcept(-1)).map((name) => Number.parseInt(name, 16)));
  if (index < 0) throw new ReplicaError('replica/storage', `${layout.snap} has no snapshot`);
  const { entries, damage } = await salvageEntries(storeDepsOf(deps), layout.wal, index);
  if (damage !== undefined)
    deps.logger.warn('a part of the log cannot be read, so the last commands may be lost', { damage });
  await verifySnapshot(user, await snapshots.requireDatabase(index));
  const source = { snapshots, index, entries };
  // The first run leaves the machine as it is, because the machine may have the only complete copy.
  const end = await replay({ ...user, machine: noMachine }, source);
  if (end.instance === undefined && end.position === 0)
    throw new ReplicaError('replica/storage', `${root} has no data of a cluster; recover from another node`);
  const stored = storedPositionOf(user.machine);
  checkReplaceable(stored, end.instance, root);
  if (stored.instance === end.instance && stored.position > end.position) {
    throw new ReplicaError(
      'replica/stale-log',
      `the machine has stored command ${stored.position}, but ${root} ends at command ${end.position}. ` +
        `${onlyMachineAdvice} To give up the later commands instead, reset the position and recover again.`,
    );
  }
  return replay(user, source);
}

const ignore = () => {};

const noMachine: Machine = {
  apply: ignore,
  snapshot: ignore,
  async restore(snapshot) {
    if (Symbol.asyncIterator in Object(snapshot)) for await (const _ of snapshot as AsyncIterable<unknown>);
  },
};

async function replay(
  user: SnapshotDeps,
  { snapshots, index, entries }: { snapshots: StateFiles; index: number; entries: readonly Entry[] },
): Promise<ClusterState> {
  const state = new UserStateMachine({
    user,
    snapshots,
    node: { applyConfChange: () => emptyConfState },
    onApplied: ignore,
    onRestored: ignore,
    onCommand: ignore,
    onComparison: ignore,
  });
  await state.load({ index, term: 0 });
  let slice = new Slice(user.clock, 0);
  for (const entry of entries) {
    if (slice.isOver()) slice = await user.slices.next();
    if (entry.type !== EntryType.Normal) state.applyConfChange(entry);
    else while (state.apply(entry, slice) === 'unfinished') slice = await user.slices.next();
  }
  return state.cluster;
}
