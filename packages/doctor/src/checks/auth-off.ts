import { idsOf } from '../cluster-view.ts';
import { type Finding, step } from '../finding.ts';
import { metricsOf } from '../observations.ts';
import type { Context } from './context.ts';

/** Reports a cluster that is open although the flags of its members ask for authentication. */
export function checkAuthOff({ view, command }: Context): Finding[] {
  const members = idsOf(view.responders.filter(({ now }) => metricsOf(now)?.lacksAuth === true));
  if (members.length === 0) return [];
  const commands = ['user add root', 'auth enable'].map((words) => command(view.endpointsWithout(), words));
  return [
    {
      code: 'auth-off',
      severity: 'warning',
      summary: `Authentication is off, although --initial-auth is set at ${view.namesOf(members)}. That flag changes only a new cluster.`,
      members,
      steps: [
        step(
          'Give each client a user. Then add the user root unless it exists, and enable authentication:',
          ...commands,
        ),
        step('If the cluster should stay open, remove --initial-auth and --initial-root-password-file.'),
      ],
    },
  ];
}
