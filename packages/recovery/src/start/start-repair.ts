import { assert, CodedError, findDamage, isUnreadable, messageOf, silentLogger } from '@quorate/base';
import { type DataDirectoryLayout, hasMemberData, hasSeparateLog } from '@quorate/storage';
import { changeFiles, type RecoverySteps } from '../command/carry-out.ts';
import { recoverAdvice } from '../directory/advice.ts';
import { checkSpace, sizeOf } from '../directory/check-space.ts';
import { automaticMarkPath, stagingIn } from '../directory/file-names.ts';
import { damageShownBy } from '../directory/read-contents.ts';
import { type Progress, RecoveryFile } from '../directory/recovery-file.ts';
import { isNoSpace, purgeCopies } from '../directory/retention.ts';
import { removeStagings } from '../directory/salvage-files.ts';
import { unusedTime } from '../directory/set-aside.ts';
import { withLock } from '../directory/with-lock.ts';
import { type HealingDeps, healDirectory } from '../healing/heal-directory.ts';
import type { DamagedPlace } from '../healing/plan-healing.ts';
import { driveRepair } from '../plan/drive-repair.ts';
import type { Permissions, RepairFindings, RepairPlan, SalvageTrial, Trial } from '../plan/plan-repair.ts';
import { trySalvage } from '../plan/try-salvage.ts';
import type { RepairConfig } from '../repair-config.ts';

export type StartRepairDeps = HealingDeps &
  Pick<RecoverySteps, 'beginCluster'> & {
    /** Gives up the space that the member keeps for a full disk. */
    readonly releaseReserve: () => Promise<void>;
  };

export interface StartRepairOptions extends Permissions {
  /** The autopilot asks the other members after these repairs have failed. */
  readonly replaces: false;
  readonly layout: DataDirectoryLayout;
  readonly config: RepairConfig;
  readonly hasOtherMembers: boolean;
}

/** Either the member may open its files again, or this error is the end of them. */
export type RepairOutcome = { readonly kind: 'repaired' } | { readonly kind: 'failed'; readonly error: unknown };

/** A start stops at the first damage, so it may meet that of the log and that of the database one after the other. */
const healingsMax = 2;

/** It stands in place of `--keep` in the journal, so that a start knows its own interrupted work. */
const flag = '--continue-after-damage';

/** Carries out the repairs that one start of a member makes with its own files alone. */
export class StartRepair {
  private readonly deps: StartRepairDeps;
  private readonly options: StartRepairOptions;
  private done = { healings: 0, hasSalvaged: false };

  constructor(deps: StartRepairDeps, options: StartRepairOptions) {
    this.deps = deps;
    this.options = options;
  }

  /** Finishes the salvage that a crash has interrupted. It leaves the work of `quorate recover` alone. */
  async finishInterrupted(): Promise<void> {
    const { deps } = this;
    const { layout } = this.options;
    const load = async () => {
      const record = await new RecoveryFile(deps.disk, layout).load();
      if (record?.kind !== 'working' || record.keep !== flag || record.work.kind === 'replace') return undefined;
      return { ...record, work: record.work };
    };
    if ((await load()) === undefined) return;
    const finish = async () => {
      const progress = await load();
      if (progress !== undefined) await this.install(progress);
    };
    await withLock(deps, layout, finish, 'change');
  }

  /**
   * Repairs the damage that an error of the start shows, as far as the permissions allow.
   * @throws CodedError disk/no-space if a healing lacks room
   */
  async repair(failure: unknown): Promise<RepairOutcome> {
    const { deps, options } = this;
    // The error of an unreadable block does not name its file. The healing finds that out.
    const damage = isUnreadable(failure) ? ({ kind: 'unusable', place: 'log' } as const) : damageShownBy(failure);
    let [error, hasTriedSalvage] = [failure, this.done.hasSalvaged];
    if (damage === undefined) return { kind: 'failed', error };
    const plan = await driveRepair(await this.examine(damage), options, {
      heal: async (place) => {
        const finding = findDamage(failure)?.text ?? messageOf(failure);
        const reason = await this.heal(place, finding);
        if (reason === undefined) return { healing: { space: { databaseBytes: 0, logBytes: 0 } } };
        deps.logger.warn('cannot heal the files', { reason });
        const text = `${finding}: ${reason}. ${recoverAdvice.repair}`;
        if (isUnreadable(failure)) error = new CodedError((failure as CodedError).code, text, { cause: failure });
        return { ...(await this.examine(damage)), healing: { reason } };
      },
      salvage: async (judge) => {
        hasTriedSalvage = true;
        const salvage = () => this.withReserve(() => this.salvage(judge));
        return {
          salvage: await withLock(deps, options.layout, salvage, 'change').catch((cause) => ({
            reason: messageOf(cause),
          })),
        };
      },
    });
    if (plan.kind === 'heal' || plan.kind === 'salvage') return { kind: 'repaired' };
    assert(plan.kind === 'give-up', 'a start has a step for each trial');
    if (options.losses !== 'none' || hasTriedSalvage)
      deps.logger.warn('cannot continue after the damage', { reason: plan.reason });
    return { kind: 'failed', error };
  }

  private async examine(damage: RepairFindings['damage']): Promise<RepairFindings> {
    const { deps, done } = this;
    const { layout, hasOtherMembers } = this.options;
    const hasLog = await hasMemberData(deps, layout);
    return {
      damage,
      hasLog,
      hasOtherMembers,
      databaseBytes: await sizeOf(deps.disk, layout.database),
      mayLackVolume: hasSeparateLog(layout) && !(hasLog && (await deps.disk.exists(layout.database))),
      healing: done.healings < healingsMax ? undefined : { reason: 'the healed files do not open' },
      // A second salvage would only lose more.
      salvage: done.hasSalvaged ? { reason: 'the salvaged files do not open' } : undefined,
    };
  }

  /** A member that cannot start has no other use for its reserve. */
  private async withReserve<Result>(work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (error) {
      // Only the journal may continue work that has moved files.
      const journal = new RecoveryFile(this.deps.disk, this.options.layout);
      if (!isNoSpace(error) || (await journal.load())?.kind === 'working') throw error;
      await this.deps.releaseReserve();
      return work();
    }
  }

  /** @returns the reason if the files cannot be healed */
  private heal(place: DamagedPlace, finding: string): Promise<string | undefined> {
    const { deps } = this;
    const { layout, config } = this.options;
    deps.logger.warn('found damaged files; trying to heal them', {
      place,
      error: finding,
      advice: recoverAdvice.checkDisk,
    });
    deps.onStartStep?.('healing damaged files');
    this.done.healings++;
    const heal = () => healDirectory(deps, config, layout, place);
    return withLock(deps, layout, () => this.withReserve(heal).catch(reasonOf));
  }

  /** Tries a salvage, and installs it if the plan accepts it. */
  private async salvage(judge: (trial: SalvageTrial) => RepairPlan | Trial): Promise<SalvageTrial> {
    const { deps, options } = this;
    const { disk, clock } = deps;
    const { layout, config } = options;
    deps.onStartStep?.('healing damaged files');
    await removeStagings(disk, layout.member);
    const timeMs = await unusedTime(disk, layout, clock.wallMs());
    const purge = () => purgeCopies(deps, layout, 'salvage', timeMs);
    // The trial may need the room. Without the flag, most trials lead to no salvage, and must delete nothing.
    if (options.losses !== 'none') await purge();
    try {
      const salvage = await trySalvage(deps, config, layout, stagingIn(layout.member, timeMs));
      const plan = judge(salvage);
      if (plan.kind !== 'salvage') return salvage;
      const { work, losses, space } = plan;
      await purge();
      await checkSpace(disk, layout, space, salvage.result.databaseBytes);
      await (await disk.open(automaticMarkPath(layout, timeMs), { write: true, create: true })).close();
      await this.install({ work, losses, keep: flag, timeMs, isSetAside: false });
      this.done = { healings: 0, hasSalvaged: true };
      return salvage;
    } finally {
      if ((await new RecoveryFile(disk, layout).load())?.kind !== 'working') await removeStagings(disk, layout.member);
    }
  }

  private async install(progress: Progress): Promise<void> {
    const { deps, options } = this;
    const { aside, report } = await changeFiles({ ...deps, logger: silentLogger }, options.layout, progress);
    const fields = { losses: progress.losses ?? [], report: report ?? '', 'damaged-files': aside ?? '' };
    deps.logger.error('continuing after damage with the newest intact state', fields);
  }
}

/** A full disk says nothing about the files, so neither a repair nor a recovery is the way out. */
function reasonOf(error: unknown): string {
  if (!isNoSpace(error)) return messageOf(error);
  const text =
    'the disk has no room for healing the damaged files. Free space for a copy of the database, and start again';
  throw new CodedError('disk/no-space', text, { cause: error });
}
