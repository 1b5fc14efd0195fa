import { idsOf } from '../cluster-view.ts';
import { type Finding, step } from '../finding.ts';
import { metricsOf } from '../observations.ts';
import type { Context } from './context.ts';

/** Reports members whose autopilot accepts no peer certificate, and has no join token either. */
export function checkCredentials({ view }: Context): Finding[] {
  const members = idsOf(view.responders.filter(({ now }) => metricsOf(now)?.needsJoinToken === true));
  if (members.length === 0) return [];
  return [
    {
      code: 'join-token-missing',
      severity: 'warning',
      summary: `The autopilot of ${view.namesOf(members)} cannot add or replace members, because authentication is on and clients and peers share a CA.`,
      members,
      steps: [
        step(
          'Give all members the same --join-token-file, or name the peers in --peer-cert-allowed-cn. Then restart one member at a time.',
        ),
      ],
    },
  ];
}
