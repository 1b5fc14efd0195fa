import { idsOf } from '../cluster-view.ts';
import { type Finding, groupsOf, step } from '../finding.ts';
import { statusOf } from '../observations.ts';
import type { Context } from './context.ts';

export function checkVersions({ view, command }: Context): Finding[] {
  const known = view.responders.filter(({ now }) => now.version !== '');
  const groups = groupsOf(known, ({ now }) => now.version);
  const versions = groups.map((group) => `${group[0].now.version} at ${view.namesOf(idsOf(group))}`).join('; ');
  const [target] = view.responders.flatMap(({ now }) => statusOf(now)?.downgradeTarget ?? []);
  if (target !== undefined) {
    const text = `Replace the members by version ${target} one at a time, or cancel the downgrade:`;
    const steps = [step(text, command(view.endpointsWithout(), 'downgrade cancel'))];
    const summary = `A downgrade to ${target} is in progress: ${versions}.`;
    return [{ code: 'downgrade-in-progress', severity: 'warning', summary, members: [], steps }];
  }
  if (groups.length < 2) return [];
  const minorVersions = groupsOf(known, ({ now }) => now.version.split('.', 2).join('.'));
  return [
    {
      code: 'version-skew',
      severity: minorVersions.length > 1 ? 'warning' : 'note',
      summary: `The members have different versions: ${versions}.`,
      members: idsOf(groups.slice(1).flat()),
      steps: [step('Complete the upgrade, one member at a time.')],
    },
  ];
}
