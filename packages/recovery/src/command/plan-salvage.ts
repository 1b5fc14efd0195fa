import { counted } from '@quorate/text-formats';
import type { Salvaged } from '../directory/salvage-files.ts';
import type { Copy, Findings } from './findings.ts';
import { backupText, type Plan, refused, type Verdict } from './verdict.ts';

/** Clients may have seen revisions that no copy has. etcd's manual suggests this distance. */
export const revisionGap = 1_000_000_000;

export const jumpText = (revision: number): string =>
  `The revision jumps to ${revision}, so that clients read all keys again.`;

/** Returns the work that makes a salvaged database that of a new cluster. */
export function salvageWork(salvaged: Salvaged, otherRevision: number): Pick<Plan, 'losses' | 'work'> {
  const revision = revisionGap + Math.max(salvaged.highestRevision, otherRevision);
  const revisionBump = revision - salvaged.lastRecordRevision;
  return {
    losses: [...salvaged.losses, jumpText(revision)],
    work: { kind: 'restore', source: salvaged.layout, revisionBump, isSalvage: true },
  };
}

/** Plans a new cluster with what is intact in a copy. If the salvage has not run yet, the verdict asks for it. */
export function planSalvage(
  { salvage }: Findings,
  copy: Copy,
  otherRevision: number,
): Pick<Plan, 'summary' | 'losses' | 'work'> | Verdict {
  const { root } = copy.layout;
  if (salvage === undefined)
    return { kind: 'refused', reason: `${root} needs a salvage.`, mayPass: false, salvages: copy };
  if (typeof salvage === 'string') return refused(salvage);
  if (salvage.keys === 0)
    return refused(`No key in ${root} can be salvaged, so the cluster would be empty. ${backupText}`);
  const summary = `start a new cluster with the ${counted(salvage.keys, 'key')} that can be salvaged from ${root}`;
  return { summary, ...salvageWork(salvage, otherRevision) };
}
