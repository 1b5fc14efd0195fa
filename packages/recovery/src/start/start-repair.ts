import { assert, CodedError, findDamage, isUnreadable, messageOf, silentLogger } from '@quorate/base';
import { type DataDirectoryLayout, hasMemberData, hasSeparateLog, readInstanceRecord } from '@quorate/storage';
import { changeFiles, type RecoverySteps } from '../command/carry-out.ts';
import { recoverAdvice } from '../directory/advice.ts';
import { checkSpace, spaceOf } from '../directory/check-space.ts';
import { readRevision } from '../directory/database-overview.ts';
import { automaticMarkPath, stagingIn } from '../directory/file-names.ts';
import { damageShownBy } from '../directory/read-contents.ts';
import { type Progress, RecoveryFile } from '../directory/recovery-file.ts';
import { isNoSpace, purgeCopies } from '../directory/retention.ts';
import { removeStagings } from '../directory/salvage-files.ts';
import { listCopies, unusedTime } from '../directory/set-aside.ts';
import { TolerantDisk } from '../directory/tolerant-disk.ts';
import { withLock } from '../directory/with-lock.ts';
import { type HealingDeps, healDirectory } from '../healing/heal-directory.ts';
import type { DamagedPlace } from '../healing/plan-healing.ts';
import type { RepairConfig } from '../repair-config.ts';
import { salvage } from '../salvage/salvage.ts';
import { type Permissions, planRepair, type RepairFindings } from './plan-repair.ts';

export type StartRepairDeps = HealingDeps & Pick<RecoverySteps, 'beginCluster'>;

export interface StartRepairOptions extends Permissions {
  readonly layout: DataDirectoryLayout;
  readonly config: RepairConfig;
}

/** Either the member may open its files again, or this error is the end of them. */
export type RepairOutcome = { readonly kind: 'repaired' } | { readonly kind: 'failed'; readonly error: unknown };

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
    const { layout, salvages } = this.options;
    const load = async () => {
      const record = await new RecoveryFile(deps.disk, layout).load();
      if (record?.kind !== 'working' || record.keep !== flag || record.work.kind === 'replace') return undefined;
      return { ...record, work: record.work };
    };
    if (!salvages || (await load()) === undefined) return;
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
    let error = failure;
    if (damage === undefined) return { kind: 'failed', error };
    let findings = await this.examine(damage);
    let plan = planRepair(findings, options);
    if (plan.kind === 'heal') {
      const finding = findDamage(failure)?.text ?? messageOf(failure);
      const reason = await this.heal(plan.place, finding);
      if (reason === undefined) return { kind: 'repaired' };
      deps.logger.warn('cannot heal the files', { reason });
      const text = `${finding}: ${reason}. ${recoverAdvice.repair}`;
      if (isUnreadable(failure)) error = new CodedError((failure as CodedError).code, text, { cause: failure });
      findings = { ...(await this.examine(damage)), hasHealingFailed: true };
      plan = planRepair(findings, options);
    }
    let reason = plan.kind === 'give-up' ? plan.reason : undefined;
    if (plan.kind === 'try-salvage') {
      reason = await withLock(deps, options.layout, () => this.salvage(findings), 'change').catch(messageOf);
      if (reason === undefined) return { kind: 'repaired' };
    }
    if (reason !== undefined) deps.logger.warn('cannot continue after the damage', { reason });
    return { kind: 'failed', error };
  }

  private async examine(damage: RepairFindings['damage']): Promise<RepairFindings> {
    const { deps } = this;
    const { layout } = this.options;
    const hasLog = await hasMemberData(deps, layout);
    const mayLackVolume = hasSeparateLog(layout) && !(hasLog && (await deps.disk.exists(layout.database)));
    return { ...this.done, damage, hasLog, mayLackVolume, hasHealingFailed: false };
  }

  /** @returns the reason if the files cannot be healed */
  private heal(place: DamagedPlace, finding: string): Promise<string | undefined> {
    const { deps } = this;
    const { layout, config } = this.options;
    deps.logger.warn('found damaged files; trying to heal them', { place, error: finding });
    deps.onStartStep?.('healing damaged files');
    this.done.healings++;
    return withLock(deps, layout, () => healDirectory(deps, config, layout, place).catch(reasonOf));
  }

  /** @returns the reason if the member must not continue */
  private async salvage(findings: RepairFindings): Promise<string | undefined> {
    const { deps, options } = this;
    const { disk, clock } = deps;
    const { layout, config } = options;
    deps.onStartStep?.('healing damaged files');
    await removeStagings(disk, layout.member);
    const timeMs = await unusedTime(disk, layout, clock.wallMs());
    await purgeCopies(deps, layout, 'salvage', timeMs);
    try {
      const result = await salvage(deps, config, [{ kind: 'directory', layout }], stagingIn(layout.member, timeMs));
      const reading = { ...deps, disk: new TolerantDisk(disk) };
      const record = await readInstanceRecord(reading.disk, layout);
      let earlierRevision = 0;
      for (const { database } of await listCopies(disk, layout))
        earlierRevision = Math.max(earlierRevision, await readRevision(reading, database));
      const plan = planRepair({ ...findings, salvage: { result, record, earlierRevision } }, options);
      assert(plan.kind === 'continue' || plan.kind === 'give-up', 'a salvage settles the plan');
      if (plan.kind === 'give-up') return plan.reason ?? 'no salvage is allowed';
      const { work, losses } = plan;
      await checkSpace(disk, layout, await spaceOf(disk, work));
      await (await disk.open(automaticMarkPath(layout, timeMs), { write: true, create: true })).close();
      await this.install({ work, losses, keep: flag, timeMs, isSetAside: false });
      this.done = { healings: 0, hasSalvaged: true };
      return undefined;
    } finally {
      if ((await new RecoveryFile(disk, layout).load()) === undefined) await removeStagings(disk, layout.member);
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
