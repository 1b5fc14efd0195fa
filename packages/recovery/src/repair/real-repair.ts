import { CodedError, messageOf, silentLogger } from '@quorate/base';
import type { DataDirectoryLayout } from '@quorate/storage';
import { changeFiles, type RecoverySteps } from '../command/carry-out.ts';
import { recoverAdvice } from '../directory/advice.ts';
import { checkSpace } from '../directory/check-space.ts';
import { automaticMarkPath, stagingIn } from '../directory/file-names.ts';
import { type Progress, RecoveryFile } from '../directory/recovery-file.ts';
import { isNoSpace, purgeCopies } from '../directory/retention.ts';
import { removeStagings } from '../directory/salvage-files.ts';
import { unusedTime } from '../directory/set-aside.ts';
import { withLock } from '../directory/with-lock.ts';
import { type HealingDeps, healDirectory } from '../healing/heal-directory.ts';
import type { DamagedPlace } from '../healing/plan-healing.ts';
import { type Permissions, planRepair, type RepairFindings, type SalvageTrial } from '../plan/plan-repair.ts';
import { trySalvage } from '../plan/try-salvage.ts';
import type { RepairConfig } from '../repair-config.ts';

export type RealRepairDeps = HealingDeps &
  Pick<RecoverySteps, 'beginCluster'> & {
    /** Gives up the space that the member keeps for a full disk. */
    readonly releaseReserve: () => Promise<void>;
  };

/** A trial that succeeds has written the new database, so a real repair installs that file at once. */
export interface RealRepair {
  readonly isDryRun: false;
  readonly deps: RealRepairDeps;
  readonly config: RepairConfig;
  readonly layout: DataDirectoryLayout;
  /** The text of the error that has shown the damage. */
  readonly cause: string;
  /** Looks at the files again, because a healing that fails may have moved some. */
  readonly examine: () => Promise<RepairFindings>;
}

/** It stands in place of `--keep` in the journal, so that a start knows its own interrupted work. */
export const automaticKeep = '--continue-after-damage';

/** @throws CodedError disk/no-space if the healing lacks room */
export async function heal(repair: RealRepair, place: DamagedPlace): Promise<Partial<RepairFindings>> {
  const { deps, config, layout, cause } = repair;
  deps.logger.warn('found damaged files; trying to heal them', {
    place,
    error: cause,
    advice: recoverAdvice.checkDisk,
  });
  deps.onStartStep?.('healing damaged files');
  const work = () => withReserve(repair, () => healDirectory(deps, config, layout, place)).catch(reasonOf);
  const reason = await withLock(deps, layout, work);
  if (reason === undefined) return { healing: { space: { databaseBytes: 0, logBytes: 0 } } };
  deps.logger.warn('cannot heal the files', { reason });
  return { ...(await repair.examine()), healing: { reason } };
}

/** Tries a salvage, and installs it if the plan accepts it. */
export async function salvage(
  repair: RealRepair,
  findings: RepairFindings,
  may: Permissions,
): Promise<Partial<RepairFindings>> {
  const work = () => withReserve(repair, () => salvageLocked(repair, findings, may));
  const failed = (error: unknown) => ({ reason: messageOf(error) });
  return { salvage: await withLock(repair.deps, repair.layout, work, 'change').catch(failed) };
}

async function salvageLocked(repair: RealRepair, findings: RepairFindings, may: Permissions): Promise<SalvageTrial> {
  const { deps, layout, config } = repair;
  const { disk, clock } = deps;
  deps.onStartStep?.('healing damaged files');
  await removeStagings(disk, layout.member);
  const timeMs = await unusedTime(disk, layout, clock.wallMs());
  const purge = () => purgeCopies(deps, layout, 'salvage', timeMs);
  // The trial may need the room. Without the flag, most trials lead to no salvage, and must delete nothing.
  if (may.losses !== 'none') await purge();
  try {
    const salvage = await trySalvage(deps, config, layout, stagingIn(layout.member, timeMs));
    const plan = planRepair({ ...findings, salvage }, may);
    if (plan.kind !== 'salvage') return salvage;
    const { work, losses, space } = plan;
    await purge();
    await checkSpace(disk, layout, space, salvage.result.databaseBytes);
    await (await disk.open(automaticMarkPath(layout, timeMs), { write: true, create: true })).close();
    await installSalvage(deps, layout, { work, losses, keep: automaticKeep, timeMs, isSetAside: false });
    return salvage;
  } finally {
    if ((await new RecoveryFile(disk, layout).load())?.kind !== 'working') await removeStagings(disk, layout.member);
  }
}

export async function installSalvage(
  deps: RealRepairDeps,
  layout: DataDirectoryLayout,
  progress: Progress,
): Promise<void> {
  const { aside, report } = await changeFiles({ ...deps, logger: silentLogger }, layout, progress);
  const fields = { losses: progress.losses ?? [], report: report ?? '', 'damaged-files': aside ?? '' };
  deps.logger.error('continuing after damage with the newest intact state', fields);
}

/** A member that cannot start has no other use for its reserve. */
async function withReserve<Result>({ deps, layout }: RealRepair, work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    // Only the journal may continue work that has moved files.
    if (!isNoSpace(error) || (await new RecoveryFile(deps.disk, layout).load())?.kind === 'working') throw error;
    await deps.releaseReserve();
    return work();
  }
}

/** A full disk says nothing about the files, so neither a repair nor a recovery is the way out. */
function reasonOf(error: unknown): string {
  if (!isNoSpace(error)) return messageOf(error);
  const text =
    'the disk has no room for healing the damaged files. Free space for a copy of the database, and start again';
  throw new CodedError('disk/no-space', text, { cause: error });
}
