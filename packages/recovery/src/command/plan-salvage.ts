import { counted } from '@quorate/text-formats';
import type { RestoreWork } from '../directory/recovery-file.ts';
import { planRepair } from '../plan/plan-repair.ts';
import { type Copy, type Findings, repairFindingsOf } from './findings.ts';
import { backupText, type Plan, refused, type Verdict } from './verdict.ts';

/** Plans a new cluster with what is intact in a copy. If the salvage has not run yet, the verdict asks for it. */
export function planSalvage(
  { salvage: result, wallMs }: Findings,
  copy: Copy,
  otherRevision: number,
): (Pick<Plan, 'summary' | 'losses' | 'space'> & { readonly work: RestoreWork }) | Verdict {
  const { root } = copy.layout;
  if (typeof result === 'string') return refused(result);
  const found = { ...repairFindingsOf(copy), salvage: result && { result, otherRevision, wallMs } };
  const plan = planRepair(found, { replaces: false, losses: 'any', leavesCluster: true });
  if (plan.kind === 'give-up')
    return refused(`No key in ${root} can be salvaged, so the cluster would be empty. ${backupText}`);
  if (plan.kind !== 'salvage')
    return { kind: 'refused', reason: `${root} needs a salvage.`, mayPass: false, salvages: copy };
  const { losses, work, space } = plan;
  const summary = `start a new cluster with the ${counted(result?.keys ?? 0, 'key')} that can be salvaged from ${root}`;
  return { summary, losses, work, space };
}
