import type { ClusterView } from '../cluster-view.ts';
import { type Result, step } from '../finding.ts';
import type { Responder } from '../observations.ts';
import { lagMin } from '../thresholds.ts';
import type { Context } from './context.ts';

/** Compares with the earlier reading of the others, so that the writes between two readings do not count as lag. */
function lagOf(view: ClusterView, { now, before }: Responder): number {
  if (before === undefined) return 0;
  return Math.max(...view.responders.map((other) => other.before?.committedIndex ?? 0)) - now.appliedIndex;
}

export const isLagging = (view: ClusterView, responder: Responder): boolean => lagOf(view, responder) >= lagMin;

export function checkLag({ view, command }: Context): Result[] {
  return view.responders.flatMap((responder): Result[] => {
    const { now, before, endpoint } = responder;
    const name = view.nameOf(now.id);
    if (before === undefined) return [{ check: 'lag', reason: `${name} has stopped responding` }];
    if (!now.hasLeader || !isLagging(view, responder)) return [];
    const status = command([...new Set([endpoint, ...view.endpointsWithout(now.id)])], 'endpoint status -w table');
    return [
      {
        code: 'member-lagging',
        severity: 'warning',
        summary: `${name} is ${lagOf(view, responder)} entries behind.`,
        members: [now.id],
        steps: [step('If its applied index does not catch up, check its disk, processor and network:', status)],
      },
    ];
  });
}
