import { compareVersions, type DifferenceId, hasDifference, knownDifferences, parseVersion } from '@quorate/api';
import { shownName } from '@quorate/text-formats';
import { idsOf, programOf } from '../cluster-view.ts';
import { counted, type Finding, groupsOf, type Result, type Step, step } from '../finding.ts';
import { isFailure, metricsOf, type Responder } from '../observations.ts';
import { type Context, skippedFor } from './context.ts';

const oldestSupported = '3.4.0';
const firstUnsupported = '3.8.0';

const minorOf = (version: string): string | undefined => parseVersion(version)?.slice(0, 2).join('.');

/** Names the members whose release of etcd should be upgraded before the move. */
export function checkReleases(context: Context): Result[] {
  const { view } = context;
  const known = view.etcdResponders.filter(({ now }) => parseVersion(now.version) !== undefined);
  const unknown = view.responders.filter((one) => programOf(one) !== 'quorate' && !known.includes(one));
  const findings = groupsOf(known, ({ now }) => now.version).flatMap((group) => releaseFindings(context, group));
  const problem = { problem: 'the program or its version is unknown' };
  const skipped = skippedFor(
    context,
    'releases',
    idsOf(unknown).map((id) => [id, problem] as const),
  );
  if (findings.length > 0 || known.length === 0) return [...findings, ...skipped];
  const members = idsOf(known);
  return [
    {
      subject: 'releases',
      summary: `The release of etcd at ${view.namesOf(members)} has no known difference from Quorate that a later patch fixes.`,
      members,
    },
    ...skipped,
  ];
}

function releaseFindings(context: Context, group: readonly [Responder, ...Responder[]]): Finding[] {
  const { view } = context;
  const { version } = group[0].now;
  const members = idsOf(group);
  const runs = `${view.namesOf(members)} ${members.length === 1 ? 'runs' : 'run'} etcd ${shownName(version)}`;
  const isTooOld = compareVersions(version, oldestSupported) < 0;
  if (isTooOld || isTooNew(version)) {
    const advice = isTooOld
      ? step('Upgrade the cluster to the newest patch of etcd 3.4 first, one minor version at a time.')
      : downgradeStep(context, members);
    const summary = `${runs}. Quorate replaces members of etcd 3.4 to 3.7.`;
    return [{ code: 'release-unsupported', severity: 'critical', summary, members, steps: [advice] }];
  }
  const fixes = fixesFor(version, mayHaveUsers(context));
  const target = fixes.at(-1)?.fix;
  if (target === undefined) return [];
  const text = view.isMixed
    ? `Replace ${members.length === 1 ? 'this member' : 'these members'} by Quorate soon, or upgrade to etcd ${target} or a later patch. Until then, such a member:`
    : `Upgrade to etcd ${target} or a later patch before the move, one member at a time. Until then, such a member:`;
  const details = fixes.map(({ id, fix }) => `${knownDifferences[id].behaviour} (${id}, fixed in ${fix})`);
  return [
    {
      code: 'patch-outdated',
      severity: 'warning',
      summary: `${runs}, which applies some requests differently from Quorate. A later patch of ${minorOf(version)} fixes ${counted(fixes.length, 'such difference')}.`,
      members,
      steps: [{ ...step(text), details }],
    },
  ];
}

export const isTooNew = (version: string): boolean =>
  parseVersion(version) !== undefined && compareVersions(version, firstUnsupported) >= 0;

/** A downgrade lowers the cluster version, which is that of the oldest member, by one minor version. */
function downgradeStep({ view, command }: Context, members: readonly bigint[]): Step {
  const versions = view.responders.flatMap(({ now }) => [now.version, `${metricsOf(now)?.clusterVersion}.0`]);
  const [oldest = firstUnsupported] = versions.filter(parseVersion).sort(compareVersions);
  if (!isTooNew(oldest))
    return step(
      `Restart ${view.namesOf(members)} with Quorate or etcd 3.7, one member at a time. The cluster still has version ${minorOf(oldest)}, so it needs no downgrade. It needs one as soon as all members run etcd 3.8.`,
    );
  return step(
    'Downgrade the cluster to etcd 3.7 first, one minor version at a time. After this command, restart one member after the other with the older release:',
    command(view.endpointsWithout(), `downgrade enable 3.${(parseVersion(oldest)?.[1] ?? 0) - 1}.0`),
  );
}

/** Returns the differences that a later patch of the same minor version has fixed, with the oldest fix first. */
function fixesFor(version: string, hasUsers: boolean): { id: DifferenceId; fix: string }[] {
  return (Object.keys(knownDifferences) as DifferenceId[])
    .flatMap((id) => {
      const { handling, needsAuth, fixedIn } = knownDifferences[id];
      const fix = fixedIn.find((one) => minorOf(one) === minorOf(version));
      const matters = handling !== 'avoid' && (hasUsers || needsAuth !== true);
      return matters && fix !== undefined && hasDifference(version, id) ? { id, fix } : [];
    })
    .sort((a, b) => compareVersions(a.fix, b.fix));
}

export function mayHaveUsers({ view, observations: { stored } }: Context): boolean {
  if (stored !== undefined && !isFailure(stored.access))
    return stored.access.users.length + stored.access.roles.size > 0;
  // The auth revision starts at 1.
  const revisions = view.responders.flatMap(({ now }) => metricsOf(now)?.authRevision ?? []);
  return revisions.length === 0 || revisions.some((revision) => revision > 1);
}
