import { CleanupStack, CodedError, type Disk, equalBytes, type Logger, noMetrics, silentLogger } from '@quorate/base';
import { checksumPathOf, copyCommit } from '@quorate/bbolt';
import type { Entry } from '@quorate/raft';
import { isAuthEnabledIn } from '@quorate/state-machine';
import { type Backend, visitLogEnd } from '@quorate/storage';
import type { RepairConfig } from '../repair-config.ts';
import type { DamagedFiles, DatabaseState, WitnessRecord } from './examine-files.ts';
import { LogReplay, type LogReplayDeps } from './log-replay.ts';
import type { Base } from './plan-healing.ts';

export type RebuildDeps = LogReplayDeps & {
  readonly disk: Disk;
  readonly logger: Logger;
  readonly onStartStep?: ((step: 'healing damaged files') => void) | undefined;
};

export interface Rebuild {
  readonly files: DamagedFiles;
  readonly base: Base;
  readonly walDirectory: string;
  /** The new database gets this name. */
  readonly path: string;
}

/** The indexes of the base and of the new database. */
export interface Replayed {
  readonly fromIndex: number;
  readonly toIndex: number;
}

/**
 * Writes a new database from a base and the committed entries after it. After a failure no new file is left.
 * @throws CodedError healing/unusable-base, and errors that show damage
 */
export async function rebuildDatabase(deps: RebuildDeps, config: RepairConfig, rebuild: Rebuild): Promise<Replayed> {
  const { files, base, path } = rebuild;
  const removeFiles = async () => {
    for (const name of [path, checksumPathOf(path)]) await deps.disk.removeAll(name);
  };
  await removeFiles();
  const opened = new CleanupStack();
  try {
    if (base.kind !== 'empty') await copyCommit(deps, files.databasePath, base.commit.meta, path);
    const { disk, clock, random } = deps;
    // The calls report a failed commit.
    const quiet = { disk, clock, random, logger: silentLogger, metrics: noMetrics, onFatal: () => {} };
    const backend = opened.add(await config.openDatabase(quiet, path));
    const replayed = await replayLog(deps, opened.add(await LogReplay.open(deps, config, backend)), rebuild);
    config.protectDatabase(backend);
    await backend.commit();
    await opened.close();
    return replayed;
  } catch (error) {
    await opened.closeAll(() => {});
    await removeFiles();
    throw error;
  }
}

async function replayLog(
  deps: RebuildDeps,
  replay: LogReplay,
  { files, base, walDirectory }: Rebuild,
): Promise<Replayed> {
  const { backend } = replay.store;
  const { end } = files.log;
  const fromIndex = backend.consistentIndex;
  if (!end.continues(fromIndex)) throw unusable(`the log lacks entries after ${fromIndex}`);
  const isSnapshot = files.log.snapshots.some(
    ({ index, term }) => index === fromIndex && term === backend.consistentTerm,
  );
  if (base.kind === 'received' && !isSnapshot) throw unusable('nothing proves that the checkpoint belongs to the log');
  // The index of etcd 3.4 may be behind the content of its database.
  if (
    base.kind === 'checkpoint' &&
    base.commit.meta.stamp?.mark.index === 0 &&
    replay.cluster.version?.startsWith('3.4.')
  )
    throw unusable('etcd 3.4 has written the checkpoint');
  const witness = files.database?.lastRecord && files.database;
  const toIndex = Math.max(
    fromIndex,
    Math.min(end.lastIndex, Math.max(end.hardState?.commit ?? 0, witness?.index ?? 0)),
  );
  // etcd also begins a new log on a database that has keys.
  const needsProof = base.kind === 'empty' && !files.log.beginsWithSyncMark;
  if (needsProof && (witness?.firstRecord === undefined || witness.index < 1 || witness.index > toIndex))
    throw unusable('nothing proves that the log began without keys');
  const apply = (entry: Entry) => {
    replay.apply(entry);
    if (entry.index === witness?.index) checkWitness(backend, witness, needsProof);
  };
  await visitLogEnd(deps, walDirectory, end, { afterIndex: fromIndex, lastIndex: toIndex }, apply, replay.pause);
  const [divergent] = replay.divergentIndexes;
  // Only Quorate has applied the entries after a mark, unless the last commit is another program's.
  const isOwn =
    base.kind !== 'empty' && base.commit.meta.stamp?.mark.index !== 0 && files.commits.every(({ meta }) => meta.stamp);
  if (divergent !== undefined && !isOwn) throw unusable(`an old etcd may have applied entry ${divergent} differently`);
  return { fromIndex, toIndex };
}

/** A replay of another history, or one that drops a write, has another record at this revision. */
function checkWitness(backend: Backend, witness: DatabaseState, checksBeginning: boolean): void {
  const has = (record: WitnessRecord | undefined) => {
    const value = record && backend.getRevision(record.main, record.sub, record.isTombstone);
    return record !== undefined && value !== undefined && equalBytes(value, record.value);
  };
  if (!has(witness.lastRecord)) throw unusable('the log does not lead to the last record of the database');
  if (checksBeginning && (!has(witness.firstRecord) || (witness.isAuthEnabled && !isAuthEnabledIn(backend))))
    throw unusable('the database has keys or users from before the log');
}

const unusable = (reason: string): CodedError =>
  new CodedError('healing/unusable-base', reason, { damage: { kind: 'unusable', place: 'database' } });
