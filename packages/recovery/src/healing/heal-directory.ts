import { CodedError, messageOf, noMetrics } from '@quorate/base';
import { checksumPathOf, Database } from '@quorate/bbolt';
import { Cluster, encodeV2Store } from '@quorate/state-machine';
import {
  copyFile,
  type DataDirectoryLayout,
  readCommitted,
  rewriteWal,
  SnapshotStore,
  syncWal,
  zeroSnapshot,
} from '@quorate/storage';
import { recoverAdvice } from '../directory/advice.ts';
import { isLogMarkedCut, markLogCut } from '../directory/cut-log.ts';
import { brokenPathOf, healedPath, listHealings } from '../directory/file-names.ts';
import { storedConfState } from '../directory/replay-membership.ts';
import { purgeCopies, withRoom } from '../directory/retention.ts';
import type { RepairConfig } from '../repair-config.ts';
import type { DamagedFiles } from './examine-files.ts';
import { type IncompleteLogDeps, reportIncompleteLog } from './incomplete-log.ts';
import type { DamagedPlace } from './plan-healing.ts';
import { type PreparedHealing, prepareHealing, tolerating } from './prepare-healing.ts';
import type { RebuildDeps } from './rebuild-database.ts';

export type HealingDeps = RebuildDeps & IncompleteLogDeps;

/**
 * Makes damaged files usable again, if that loses no entry and no vote. The damaged files stay under other names. A
 * crash at any point leaves files that the next start opens or heals. The caller has the lock of the directory.
 * @returns the reason if that is not possible
 */
export async function healDirectory(
  given: HealingDeps,
  config: RepairConfig,
  layout: DataDirectoryLayout,
  place: DamagedPlace,
): Promise<string | undefined> {
  const deps = tolerating(given);
  const { disk, clock } = deps;
  const prepared = await prepareHealing(deps, config, { layout, place, makesRoom: true }, healedPath(layout));
  const { files, plan, rebuilt } = prepared;
  if (plan.kind === 'impossible') return plan.reason;
  const timeMs = Math.max(Math.floor(clock.wallMs()), ((await listHealings(disk, layout)).at(-1) ?? 0) + 1);
  const write = <Result>(work: () => Promise<Result>) => withRoom(deps, layout, prepared, work);
  // A power loss must not leave the new database ahead of the log.
  await syncWal(deps, layout.wal);
  if (plan.kind === 'install' || rebuilt !== undefined) await write(() => setDatabaseAside(deps, layout, timeMs));
  if (rebuilt !== undefined) await installDatabase(deps, layout, { files, rebuilt, timeMs });
  if (plan.kind === 'heal' && plan.rewritesLog) {
    if (await disk.exists(checksumPathOf(layout.database))) await forgetCheckpoints(deps, layout);
    const snapshot = await write(() => saveSnapshot(deps, layout, files));
    // The new log has a complete end, so the start cannot report this.
    if (plan.cutsLog) reportIncompleteLog(deps, files.log.end.lastIndex);
    const isCut = plan.cutsLog || (await isLogMarkedCut(deps.disk, layout.wal));
    const options = { outline: files.log, metadata: plan.metadata, snapshot };
    await write(() => rewriteWal(deps, layout.wal, { ...options, brokenPathOf: (path) => brokenPathOf(path, timeMs) }));
    if (isCut) await write(() => markLogCut(deps.disk, layout.wal));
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

async function installDatabase(
  { disk, logger }: HealingDeps,
  layout: DataDirectoryLayout,
  { files, rebuilt, timeMs }: Required<Pick<PreparedHealing, 'files' | 'rebuilt'>> & { readonly timeMs: number },
): Promise<void> {
  const path = healedPath(layout);
  await disk.rename(path, layout.database);
  if (await disk.exists(checksumPathOf(path))) await disk.rename(checksumPathOf(path), checksumPathOf(layout.database));
  await disk.syncDirectory(layout.snap);
  const how = rebuilt.base.kind === 'empty' ? 'rebuilt it from the log' : 'replayed the log on an older checkpoint';
  logger.warn(`healed the database: ${how}`, {
    'from-index': rebuilt.fromIndex,
    'to-index': rebuilt.toIndex,
    'damaged-file': brokenPathOf(layout.database, timeMs),
    ...(files.commits.some(({ isCurrent, isIntact }) => isCurrent && isIntact) && {
      advice: recoverAdvice.olderDatabase(brokenPathOf(layout.database, timeMs)),
    }),
  });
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
