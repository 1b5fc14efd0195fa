import { idsOf, isUnhealthy } from '../cluster-view.ts';
import { type Finding, step } from '../finding.ts';
import type { Context } from './context.ts';
import { hasFullDisk } from './free-space.ts';

/** Reports the members that say that a write would fail on them. */
export function checkStalls({ view }: Context): Finding[] {
  const members = idsOf(view.responders.filter((one) => isUnhealthy(one) && !hasFullDisk(one)));
  if (members.length === 0) return [];
  return [
    {
      code: 'disk-hangs',
      severity: members.length < view.responders.length / 2 ? 'warning' : 'critical',
      summary: `The health checks fail at ${view.namesOf(members)}, because a disk hangs there or on a majority of the members.`,
      members,
      steps: [
        step(
          'Find the disk: the log of its member says that a sync or a commit hangs. The member returns by itself when its disk works.',
        ),
        step('Do not stop another member until then.'),
      ],
    },
  ];
}
