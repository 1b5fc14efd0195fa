import { CodedError, findDamage, isUnreadable, messageOf, noMetrics } from '@quorate/base';
import { checksumPathOf, Database, findCommits } from '@quorate/bbolt';
import { Cluster, encodeV2Store } from '@quorate/state-machine';
import {
  copyFile,
  DataDirectory,
  type DataDirectoryLayout,
  databaseName,
  hasMemberData,
  layoutOf,
  readCommitted,
  readInstanceRecord,
  rewriteWal,
  SnapshotStore,
  syncWal,
  zeroSnapshot,
} from '@quorate/storage';
import { recoverAdvice } from '../directory/advice.ts';
import { brokenPathOf, healedPath, listHealings } from '../directory/file-names.ts';
import { checkDatabaseVersion } from '../directory/newer-data.ts';
import { damageShownBy } from '../directory/read-contents.ts';
import { storedConfState } from '../directory/replay-membership.ts';
import { isNoSpace, purgeCopies, withRoom } from '../directory/retention.ts';
import { TolerantDisk } from '../directory/tolerant-disk.ts';
import type { RepairConfig } from '../repair-config.ts';
import { type DamagedFiles, examineFiles } from './examine-files.ts';
import { type IncompleteLogDeps, reportIncompleteLog } from './incomplete-log.ts';
import { type Base, planHealing } from './plan-healing.ts';
import { type RebuildDeps, rebuildDatabase } from './rebuild-database.ts';

export type HealingDeps = RebuildDeps & IncompleteLogDeps;

/** A start stops at the first damage, so it may meet that of the log and that of the database one after the other. */
const healingsMax = 2;

/** Returns the file whose damage an error shows, if a healing may help. */
function damagedPlaceOf(error: unknown): 'log' | 'database' | undefined {
  // The error does not name the file. The healing finds out whether the database has unreadable blocks.
  if (isUnreadable(error)) return 'log';
  const { kind, place } = damageShownBy(error) ?? {};
  return kind === 'unusable' && place !== 'snapshot' ? place : undefined;
}

/** Calls `open`. If that fails on damaged files, it heals them where no write is lost, and calls `open` again. */
export async function openHealed<Opened>(
  deps: HealingDeps,
  config: RepairConfig,
  open: () => Promise<Opened>,
): Promise<Opened> {
  const { disk, clock, logger } = deps;
  const layout = layoutOf(config.dataDir, config.walDir);
  for (let healings = 0; ; healings++) {
    try {
      return await open();
    } catch (error) {
      const place = damagedPlaceOf(error);
      if (place === undefined || healings === healingsMax || !(await hasMemberData(deps, layout))) throw error;
      const finding = findDamage(error)?.text ?? messageOf(error);
      logger.warn('found damaged files; trying to heal them', { place, error: finding });
      deps.onStartStep?.('healing damaged files');
      const wait = { clock, timeoutMs: Number.POSITIVE_INFINITY };
      const directory = await DataDirectory.open({ disk, logger }, layout, { wait });
      const reason = await healDirectory(deps, config, layout, place)
        .catch(reasonOf)
        .finally(() => directory.close());
      if (reason === undefined) continue;
      logger.warn('cannot heal the files', { reason });
      if (!isUnreadable(error)) throw error;
      throw new CodedError((error as CodedError).code, `${finding}: ${reason}. ${recoverAdvice.repair}`, {
        cause: error,
      });
    }
  }
}

/** A full disk says nothing about the files, so neither a repair nor a recovery is the way out. */
function reasonOf(error: unknown): string {
  if (!isNoSpace(error)) return messageOf(error);
  const text =
    'the disk has no room for healing the damaged files. Free space for a copy of the database, and start again';
  throw new CodedError('disk/no-space', text, { cause: error });
}

/**
 * Makes damaged files usable again, if that loses no entry and no vote. The damaged files stay under other names. A
 * crash at any point leaves files that the next start opens or heals. The caller has the lock of the directory.
 * @returns the reason if that is not possible
 */
export async function healDirectory(
  given: HealingDeps,
  config: RepairConfig,
  layout: DataDirectoryLayout,
  failedPlace: 'log' | 'database',
): Promise<string | undefined> {
  // Zeros would look like the end of the log.
  const disk = new TolerantDisk(given.disk, { filler: 0xff, isWritable: true });
  const deps = { ...given, disk };
  const { clock } = deps;
  const files = await examineFiles({ ...deps, checkDatabaseVersion }, layout);
  const segment = [...disk.failures.keys()].findLast((path) => path.startsWith(layout.wal));
  if (segment !== undefined && files.log.isTorn) return `the device cannot read the end of ${segment}`;
  const place = disk.failures.has(layout.database) ? 'database' : failedPlace;
  const timeMs = Math.max(Math.floor(clock.wallMs()), ((await listHealings(disk, layout)).at(-1) ?? 0) + 1);
  if (place === 'database' && (await hasReceivedDatabase(deps, layout, files))) {
    await setDatabaseAside(deps, layout, timeMs);
    return undefined;
  }
  const plan = planHealing(files, place);
  if (plan.kind === 'impossible') return plan.reason;
  const record = await readInstanceRecord(disk, layout);
  const metadata = files.log.metadata ?? (record && { nodeId: record.memberId, clusterId: record.clusterId });
  if (metadata === undefined) return 'the log names no member';
  // A power loss must not leave the new database ahead of the log.
  await syncWal(deps, layout.wal);
  if (plan.bases.length > 0) await healDatabase(deps, config, layout, { files, bases: plan.bases, timeMs });
  if (plan.rewritesLog) {
    if (await disk.exists(checksumPathOf(layout.database))) await forgetCheckpoints(deps, layout);
    const snapshot = await withRoom(deps, layout, timeMs, () => saveSnapshot(deps, layout, files));
    // The new log has a complete end, so the start cannot report this.
    if (files.log.isTorn) reportIncompleteLog(deps, files.log.end.lastIndex);
    const options = {
      outline: files.log,
      metadata,
      snapshot,
      brokenPathOf: (path: string) => brokenPathOf(path, timeMs),
    };
    await withRoom(deps, layout, timeMs, () => rewriteWal(deps, layout.wal, options));
    deps.logger.warn('healed the log: dropped a damaged part that the database contains', {
      damage: files.log.end.errors.map(messageOf),
      'first-index': snapshot.index + 1,
      'damaged-files': brokenPathOf(`${layout.wal}/*.wal`, timeMs),
    });
  }
  await purgeCopies(deps, layout, 'healing', timeMs);
  return undefined;
}

/** The new log does not reach back to the older checkpoints, so the next start must keep a newer one. */
async function forgetCheckpoints(deps: HealingDeps, { database: path }: DataDirectoryLayout): Promise<void> {
  const database = await Database.open(deps, path, { checksums: true, lockTimeoutMs: 0 });
  await database.dropKeptCommits(path).finally(() => database.close());
}

/** A start installs the database that the leader has sent, so it does not need the damaged one. */
async function hasReceivedDatabase(
  deps: HealingDeps,
  layout: DataDirectoryLayout,
  files: DamagedFiles,
): Promise<boolean> {
  const path = `${layout.snap}/${databaseName(files.snapshotIndex)}`;
  if (files.databasePath !== layout.database || !(await deps.disk.exists(path))) return false;
  return (await findCommits(deps, path)).some(({ isCurrent, isIntact }) => isCurrent && isIntact);
}

async function healDatabase(
  deps: HealingDeps,
  config: RepairConfig,
  layout: DataDirectoryLayout,
  { files, bases, timeMs }: { readonly files: DamagedFiles; readonly bases: readonly Base[]; readonly timeMs: number },
): Promise<void> {
  const { disk, logger } = deps;
  const path = healedPath(layout);
  // After a crash between two renames, the newest damaged file is the only database.
  const beforeMs = files.databasePath === layout.database ? timeMs : ((await listHealings(disk, layout)).at(-1) ?? 0);
  for (const base of bases) {
    const replayed = await withRoom(deps, layout, beforeMs, () =>
      rebuildDatabase(deps, config, { files, base, path, walDirectory: layout.wal }),
    ).catch((error: unknown) => {
      if (base === bases.at(-1) || damagedPlaceOf(error) === undefined) throw error;
    });
    if (replayed === undefined) continue;
    await withRoom(deps, layout, beforeMs, () => setDatabaseAside(deps, layout, timeMs));
    await disk.rename(path, layout.database);
    if (await disk.exists(checksumPathOf(path)))
      await disk.rename(checksumPathOf(path), checksumPathOf(layout.database));
    await disk.syncDirectory(layout.snap);
    const how = base.kind === 'empty' ? 'rebuilt it from the log' : 'replayed the log on an older checkpoint';
    logger.warn(`healed the database: ${how}`, {
      'from-index': replayed.fromIndex,
      'to-index': replayed.toIndex,
      'damaged-file': brokenPathOf(layout.database, timeMs),
    });
    return;
  }
}

/** The checksums stay with their database at each moment: a crash must not leave the commits without their records. */
async function setDatabaseAside(
  { disk }: HealingDeps,
  { database, snap }: DataDirectoryLayout,
  timeMs: number,
): Promise<void> {
  if (!(await disk.exists(database))) return;
  const broken = brokenPathOf(database, timeMs);
  const hasChecksums = await disk.exists(checksumPathOf(database));
  if (hasChecksums) await copyFile(disk, checksumPathOf(database), checksumPathOf(broken));
  await disk.syncDirectory(snap);
  await disk.rename(database, broken);
  await disk.syncDirectory(snap);
}

/** Writes the snapshot file for the index of the database. @returns its record for the log */
async function saveSnapshot(deps: HealingDeps, layout: DataDirectoryLayout, { log }: DamagedFiles) {
  const database = await Database.open(deps, layout.database, { readOnly: true, checksums: false, lockTimeoutMs: 0 });
  const { data, metadata } = await Promise.resolve()
    .then(() =>
      readCommitted(database, (content) => {
        const backend = { get: content.get.bind(content), range: content.range.bind(content), put() {}, delete() {} };
        const cluster = new Cluster({ backend });
        const index = content.consistentIndex;
        const term = log.end.termAt(index) ?? content.consistentTerm;
        return {
          data: encodeV2Store(cluster.state),
          metadata: { index, term, confState: storedConfState(content, cluster) },
        };
      }),
    )
    .finally(() => database.close());
  if (metadata.index === 0) return zeroSnapshot;
  if (metadata.term === 0) throw new CodedError('healing/no-term', `the term of entry ${metadata.index} is lost`);
  await new SnapshotStore({ ...deps, metrics: noMetrics }, layout.snap).save({ data, metadata });
  return metadata;
}
