import { CodedError, findDamage, isFailedChange, isUnreadable, messageOf } from '@quorate/base';
import { type DataDirectoryLayout, damagedPageIn, hasMemberData, hasSeparateLog } from '@quorate/storage';
import { recoverAdvice } from '../directory/advice.ts';
import { sizeOf } from '../directory/check-space.ts';
import { damageShownBy } from '../directory/read-contents.ts';
import { RecoveryFile } from '../directory/recovery-file.ts';
import { withLock } from '../directory/with-lock.ts';
import type { Permissions, RepairFindings } from '../plan/plan-repair.ts';
import { driveRepair, type Repair } from '../repair/drive-repair.ts';
import { automaticKeep, installSalvage, type RealRepairDeps } from '../repair/real-repair.ts';
import type { RepairConfig } from '../repair-config.ts';

export interface StartRepairDeps extends RealRepairDeps, Pick<Repair, 'askMembers' | 'restoreBits'> {}

export interface StartRepairOptions extends Permissions {
  readonly layout: DataDirectoryLayout;
  readonly config: RepairConfig;
  readonly hasOtherMembers: boolean;
}

/** Either the member may open its files again, or this error is the end of them. */
export type RepairOutcome = { readonly kind: 'repaired' } | { readonly kind: 'failed'; readonly error: unknown };

/** A start stops at the first damage, so it may meet that of the log and that of the database one after the other. */
const healingsMax = 2;

/**
 * Carries out the repairs that one start of a member makes with its own files. It leaves a replacement to the caller.
 */
export class StartRepair {
  private readonly deps: StartRepairDeps;
  private readonly options: StartRepairOptions;
  private done = { healings: 0, hasSalvaged: false, hasRestoredBits: false };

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
      if (record?.kind !== 'working' || record.keep !== automaticKeep || record.work.kind === 'replace')
        return undefined;
      return { ...record, work: record.work };
    };
    if ((await load()) === undefined) return;
    const finish = async () => {
      const progress = await load();
      if (progress !== undefined) await installSalvage(deps, layout, progress);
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
    if (damage === undefined) return { kind: 'failed', error: failure };
    const { config, layout } = options;
    const [cause, examine] = [findDamage(failure)?.text ?? messageOf(failure), () => this.examine(damage)];
    const mayHaveBits = damagedPageIn(failure) !== undefined && !this.done.hasRestoredBits;
    const first = { ...(await examine()), bits: mayHaveBits ? ('untried' as const) : undefined };
    // After other damage, the autopilot waits for the other members. A failed write is no reason to drop the history.
    const may = {
      ...options,
      replaces: options.replaces && mayHaveBits,
      ...(isFailedChange(failure) && { onlyHeals: true }),
    };
    const { plan, findings } = await driveRepair(first, may, {
      askMembers: deps.askMembers,
      restoreBits: deps.restoreBits,
      isDryRun: false,
      deps,
      config,
      layout,
      cause,
      examine,
    });
    const healing = first.healing === undefined ? findings.healing : undefined;
    if (healing !== undefined) this.done.healings++;
    if (plan.kind === 'salvage') this.done = { ...this.done, healings: 0, hasSalvaged: true };
    // An older checkpoint may be intact now.
    if (findings.bits === 'restored') this.done = { ...this.done, healings: 0, hasRestoredBits: true };
    if (plan.kind === 'replace') return { kind: 'failed', error: failure };
    if (plan.kind !== 'give-up') return { kind: 'repaired' };
    if (options.losses !== 'none' || findings.salvage !== undefined)
      deps.logger.warn('cannot continue after the damage', { reason: plan.reason });
    if (!isUnreadable(failure) || healing === undefined || !('reason' in healing))
      return { kind: 'failed', error: failure };
    const text = `${cause}: ${healing.reason}. ${recoverAdvice.repair}`;
    return { kind: 'failed', error: new CodedError((failure as CodedError).code, text, { cause: failure }) };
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
}
