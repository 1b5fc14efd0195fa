import { hasCode, isUnreadable, messageOf, silentLogger } from '@quorate/base';
import { type DataDirectoryLayout, touchDirectory } from '@quorate/storage';
import { type Space, sizeOf } from '../directory/check-space.ts';
import { listHealings } from '../directory/file-names.ts';
import { checkDatabaseVersion } from '../directory/newer-data.ts';
import { type Contents, damageShownBy, readContents } from '../directory/read-contents.ts';
import { isNoSpace, withRoom } from '../directory/retention.ts';
import { TolerantDisk } from '../directory/tolerant-disk.ts';
import type { RepairConfig } from '../repair-config.ts';
import { type DamagedFiles, examineFiles } from './examine-files.ts';
import { type Base, type DamagedPlace, type HealingPlan, planHealing } from './plan-healing.ts';
import { type RebuildDeps, type Replayed, rebuildDatabase } from './rebuild-database.ts';

export interface HealingRequest {
  readonly layout: DataDirectoryLayout;
  readonly place: DamagedPlace;
  /** The files of earlier healings are deleted if the new database needs their room. */
  readonly makesRoom: boolean;
}

/** A healing before it has changed a file of the member. */
export interface PreparedHealing {
  readonly files: DamagedFiles;
  readonly plan: HealingPlan;
  /** It is undefined if the plan needs no new database. */
  readonly rebuilt?: Replayed & { readonly base: Base };
  /** The files of the healings before this time may be deleted. */
  readonly keptFromMs: number;
}

/**
 * Returns the dependencies with which a healing reads past unreadable blocks. Zeros would look like the end of the log.
 */
export const tolerating = <Deps extends RebuildDeps>(deps: Deps): Deps & { readonly disk: TolerantDisk } => ({
  ...deps,
  checkDatabaseVersion,
  disk: new TolerantDisk(deps.disk, { filler: 0xff, isWritable: true }),
});

/**
 * Examines the files, makes the plan, and writes the new database to `path`. Only this replay shows whether a base is
 * right.
 * @throws the error of the last base, and errors of the disk
 */
export async function prepareHealing(
  deps: RebuildDeps & { readonly disk: TolerantDisk },
  config: RepairConfig,
  { layout, place, makesRoom }: HealingRequest,
  path: string,
): Promise<PreparedHealing> {
  const files = await examineFiles(deps, layout);
  const plan = planHealing(files, place);
  const lastMs = (await listHealings(deps.disk, layout)).at(-1) ?? 0;
  // After a crash between two renames, the newest damaged file is the only database.
  const keptFromMs = !makesRoom ? 0 : files.databasePath === layout.database ? lastMs + 1 : lastMs;
  if (plan.kind !== 'heal') return { files, plan, keptFromMs };
  for (const base of plan.bases) {
    const rebuild = () => rebuildDatabase(deps, config, { files, base, path, walDirectory: layout.wal });
    try {
      const replayed = await withRoom(deps, layout, { keptFromMs, bytes: plan.spaceBytes }, rebuild);
      return { files, plan, keptFromMs, rebuilt: { ...replayed, base } };
    } catch (error) {
      if (base === plan.bases.at(-1) || !(isUnreadable(error) || damageShownBy(error)?.kind === 'unusable'))
        throw error;
    }
  }
  return { files, plan, keptFromMs };
}

/**
 * Prepares a healing in `staged`, and deletes it again.
 * @returns the contents that the files would have, or the reason why a start would not heal them
 * @throws CodedError disk/no-space, which says nothing about the files
 */
export async function tryHealing(
  given: RebuildDeps,
  config: RepairConfig,
  request: HealingRequest,
  staged: DataDirectoryLayout,
): Promise<{ readonly contents: Contents; readonly space: Space } | { readonly reason: string }> {
  const deps = tolerating({ ...given, logger: silentLogger });
  const { layout } = request;
  try {
    await touchDirectory(deps.disk, staged.snap);
    const { files, plan, rebuilt } = await prepareHealing(deps, config, request, staged.database);
    const { end } = files.log;
    if (plan.kind === 'impossible') return plan;
    // After the installation, a damaged log would need a second healing, which only the changed files can show.
    if (plan.kind === 'install' && end.errors.length > 0) return { reason: 'the log is damaged too' };
    const database = plan.kind === 'install' ? plan.path : (rebuilt === undefined ? layout : staged).database;
    const contents = await readContents(deps, { ...layout, database });
    if (contents.database === undefined) return { reason: 'the healed database does not open' };
    const index = Math.max(end.lastIndex, contents.database.appliedIndex);
    const last = { index, term: end.termAt(index) ?? contents.database.appliedTerm };
    const committedIndex = Math.max(contents.committedIndex, end.hardState?.commit ?? 0);
    const isLogCut = contents.isLogCut === true || files.log.isTorn;
    const space = { databaseBytes: await sizeOf(deps.disk, staged.database), logBytes: 0 };
    return { contents: { ...contents, damage: undefined, last, committedIndex, isLogCut }, space };
  } catch (error) {
    // A start gives up after any other failure of a healing.
    if (hasCode(error, 'io/stopped') || isNoSpace(error)) throw error;
    return { reason: messageOf(error) };
  } finally {
    await deps.disk.removeAll(staged.root);
  }
}
