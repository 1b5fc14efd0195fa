import type { DamagedPlace } from '../healing/plan-healing.ts';
import {
  type Permissions,
  planRepair,
  type RepairFindings,
  type RepairPlan,
  type SalvageTrial,
  type Trial,
} from './plan-repair.ts';

/** The findings that a step has added or changed. */
type Found = Promise<Partial<RepairFindings>>;

/**
 * The steps that a caller can take. A step that succeeds has written the new database. So a real repair installs that
 * file within the step, and a dry run deletes it.
 */
export interface RepairSteps {
  readonly heal?: (place: DamagedPlace) => Found;
  /** @param judge returns the plan that follows from a trial */
  readonly salvage?: (judge: (trial: SalvageTrial) => RepairPlan | Trial) => Found;
  readonly askMembers?: () => Found;
}

/** Takes the steps that the plan asks for. @returns the final plan, or the trial for which the caller has no step */
export async function driveRepair(
  first: RepairFindings,
  may: Permissions,
  { heal, salvage, askMembers }: RepairSteps,
): Promise<RepairPlan | Trial> {
  for (let findings = first; ; ) {
    const next = planRepair(findings, may);
    let found: Found | undefined;
    if (next.kind === 'try-healing') found = heal?.(next.place);
    else if (next.kind === 'try-salvage')
      found = salvage?.((trial) => planRepair({ ...findings, salvage: trial }, may));
    else if (next.kind === 'ask-members') found = askMembers?.();
    if (found === undefined) return next;
    findings = { ...findings, ...(await found) };
  }
}
