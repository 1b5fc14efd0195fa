import { type ClusterView, idsOf } from '../cluster-view.ts';
import { type Finding, groupsOf, step } from '../finding.ts';
import { statusOf } from '../observations.ts';
import { programText, quorateReleaseOf } from '../programs.ts';
import type { Context } from './context.ts';
import { isTooNew } from './releases.ts';

const upgradeStep = step('Complete the upgrade, one member at a time.');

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
  if (groups.length < 2) return releaseSkew(view);
  // Quorate cannot follow such an upgrade. The finding release-unsupported has the advice.
  if (view.isMixed && known.some(({ now }) => isTooNew(now.version))) return [];
  const minorVersions = groupsOf(known, ({ now }) => now.version.split('.', 2).join('.'));
  return [
    {
      code: 'version-skew',
      severity: minorVersions.length > 1 ? 'warning' : 'note',
      summary: `The members have different versions: ${versions}.`,
      members: idsOf(groups.slice(1).flat()),
      steps: [upgradeStep],
    },
  ];
}

/** Two releases of Quorate can report the same version of etcd. */
function releaseSkew(view: ClusterView): Finding[] {
  const groups = groupsOf(view.responders.filter(quorateReleaseOf), quorateReleaseOf);
  if (groups.length < 2) return [];
  const releases = groups.map((group) => `${programText(group[0])} at ${view.namesOf(idsOf(group))}`).join('; ');
  const summary = `The members have different releases: ${releases}.`;
  const members = idsOf(groups.slice(1).flat());
  return [{ code: 'version-skew', severity: 'note', summary, members, steps: [upgradeStep] }];
}
