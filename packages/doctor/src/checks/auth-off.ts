import { listed, shownName } from '@quorate/text-formats';
import { idsOf } from '../cluster-view.ts';
import { firstOf, type Result, type Step, step } from '../finding.ts';
import { isFailure, metricsOf } from '../observations.ts';
import type { Context } from './context.ts';

export const enableAuthStep = ({ view, command }: Context, first = 'Give each client a user.'): Step =>
  step(
    `${first} Then add the user root unless it exists, and enable authentication:`,
    ...['user add root', 'auth enable'].map((words) => command(view.endpointsWithout(), words)),
  );

/** Reports that authentication is off, although the flags of the members or the certificates of the clients need it. */
export function checkAuthOff(context: Context): Result[] {
  const { view, observations } = context;
  const finding = { code: 'auth-off', severity: 'warning' } as const;
  const members = idsOf(view.responders.filter(({ now }) => metricsOf(now)?.lacksAuth === true));
  if (members.length > 0) {
    const summary = `Authentication is off, although --initial-auth is set at ${view.namesOf(members)}. That flag changes only a new cluster.`;
    const stayOpen = step('If the cluster should stay open, remove --initial-auth and --initial-root-password-file.');
    return [{ ...finding, summary, members, steps: [enableAuthStep(context), stayOpen] }];
  }
  const { unlimitedCertificates: unlimited } = observations;
  if (unlimited === undefined) return [];
  if (isFailure(unlimited)) return [{ check: 'authentication', reason: unlimited.problem }];
  const owners =
    unlimited.users.length > 0
      ? `of ${listed(firstOf(unlimited.users.map((name) => shownName(name))))}`
      : 'from "quorate cert add-user --anonymous"';
  const summary = `Authentication is off, so each client certificate may do everything, also a certificate ${owners}.`;
  return [{ ...finding, summary, members: [], steps: [enableAuthStep(context)] }];
}
