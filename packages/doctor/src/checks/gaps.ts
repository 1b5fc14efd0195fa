import { idsOf } from '../cluster-view.ts';
import { type Result, step } from '../finding.ts';
import { metricsOf, statusOf } from '../observations.ts';
import { type Context, failuresOf, skippedFor } from './context.ts';
import { decideFirst, hasOtherHistory } from './history-holders.ts';

/**
 * Reports the etcd members that serve the revisions which a restore has skipped. A compaction at the end of the last
 * gap covers all gaps.
 */
export function checkGaps(context: Context): Result[] {
  const { view, command } = context;
  const [gap] = view.responders
    .flatMap(({ now }) => statusOf(now)?.descent ?? [])
    .filter(({ fromRevision, revision }) => revision > fromRevision + 1)
    .sort((a, b) => b.revision - a.revision);
  if (gap === undefined) return [];
  const etcd = idsOf(view.etcdResponders);
  const skipped = skippedFor(
    context,
    'gaps',
    failuresOf(view, 'metrics').filter(([id]) => etcd.includes(id)),
  );
  const members = idsOf(
    view.etcdResponders.filter(({ now }) => (metricsOf(now)?.compactRevision ?? Infinity) < gap.revision),
  );
  if (members.length === 0) return skipped;
  const compact = step(
    'Compact at the revision of the restore. Watches and reads of older revisions then fail on all members, so clients read their keys again:',
    command(view.endpointsWithout(), `compaction ${gap.revision}`),
  );
  const details = ['A "snapshot restore" with --mark-compacted makes this step unnecessary.'];
  return [
    {
      code: 'gap-not-compacted',
      severity: 'warning',
      summary: `A restore has skipped the revisions between ${gap.fromRevision} and ${gap.revision}. etcd cannot see this gap, so a watch that resumes at ${view.namesOf(members)} does not learn that writes were lost.`,
      members,
      steps: [hasOtherHistory(context) ? decideFirst : { ...compact, details }],
    },
    ...skipped,
  ];
}
