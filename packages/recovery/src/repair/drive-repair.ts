import { messageOf } from '@quorate/base';
import type { DataDirectoryLayout } from '@quorate/storage';
import { isNoSpace } from '../directory/retention.ts';
import type { DamagedPlace } from '../healing/plan-healing.ts';
import { tryHealing } from '../healing/prepare-healing.ts';
import { type Permissions, planRepair, type RepairFindings, type RepairPlan } from '../plan/plan-repair.ts';
import { trySalvage } from '../plan/try-salvage.ts';
import type { RepairConfig } from '../repair-config.ts';
import type { SalvageDeps } from '../salvage/salvage.ts';
import { heal, type RealRepair, salvage } from './real-repair.ts';

/** A dry run writes each new database to another place, and changes no file that the member needs. */
interface DryRun {
  readonly isDryRun: true;
  readonly config: RepairConfig;
  readonly layout: DataDirectoryLayout;
  /** Each trial gets its own dependencies, because the log of a running member grows. */
  readonly depsOfTrial: () => SalvageDeps;
  readonly makeStaging: () => Promise<DataDirectoryLayout>;
  /** A healing may delete older damaged files. */
  readonly makesRoom: boolean;
}

/** A repair of damaged files, or its dry run. */
export type Repair = (RealRepair | DryRun) & {
  /** Tells whether a majority can replace the files now. */
  readonly askMembers?: (() => Promise<boolean>) | undefined;
  /** Restores the flipped bits in place, also in a dry run. It returns false if that has not helped. */
  readonly restoreBits?: (() => Promise<boolean>) | undefined;
};

/**
 * Tries the repairs that the permissions allow, until the plan is final. Unless this is a dry run, the files are then
 * healed or salvaged as the plan says. A replacement is left to the caller.
 * @returns the plan, and the findings with the results of the trials
 */
export async function driveRepair(
  first: RepairFindings,
  may: Permissions,
  repair: Repair,
): Promise<{ readonly plan: RepairPlan; readonly findings: RepairFindings }> {
  const { config, layout } = repair;
  for (let findings = first; ;) {
    const plan = planRepair(findings, may);
    let found: Partial<RepairFindings>;
    if (plan.kind === 'ask-members')
      found = { cluster: (await repair.askMembers?.()) ? 'intact' : { reason: 'no majority is intact' } };
    else if (plan.kind === 'try-bits') found = { bits: (await repair.restoreBits?.()) ? 'restored' : 'failed' };
    else if (plan.kind !== 'try-healing' && plan.kind !== 'try-salvage') return { plan, findings };
    else if (!repair.isDryRun)
      found = await (plan.kind === 'try-healing'
        ? healOrRestore(repair, findings, plan.place)
        : salvage(repair, findings, may));
    else {
      const [deps, staged] = [repair.depsOfTrial(), await repair.makeStaging()];
      const remove = () => deps.disk.removeAll(staged.root);
      found =
        plan.kind === 'try-healing'
          ? {
              healing: await tryHealing(
                deps,
                config,
                { layout, place: plan.place, makesRoom: repair.makesRoom },
                staged,
              ),
            }
          : { salvage: await trySalvage(deps, config, layout, staged).finally(remove) };
    }
    findings = { ...findings, ...found };
  }
}

/** Each copy needs room, and a restored bit needs none. */
function healOrRestore(
  repair: Repair & RealRepair,
  { bits }: RepairFindings,
  place: DamagedPlace,
): Promise<Partial<RepairFindings>> {
  return heal(repair, place).catch(async (error: unknown) => {
    if (!isNoSpace(error) || bits !== 'untried' || !(await repair.restoreBits?.())) throw error;
    return { healing: { reason: messageOf(error) }, bits: 'restored' };
  });
}
