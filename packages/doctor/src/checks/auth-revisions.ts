import { isIdle } from '../cluster-view.ts';
import { type Finding, groupsOf, type Result, step } from '../finding.ts';
import { type Failure, isFailure, metricsOf, type Reading } from '../observations.ts';
import { type Context, skippedFor } from './context.ts';
import { decisionSteps, differenceOf } from './data.ts';

interface AuthRevision {
  readonly id: bigint;
  readonly revision: number;
}

type Group = [AuthRevision, ...AuthRevision[]];

interface Comparison {
  /** Groups of members with equal auth revisions. Lag does not explain the difference between two groups. */
  readonly groups: readonly Group[];
  readonly failures: readonly (readonly [bigint, Failure])[];
}

const revisionOf = (reading: Reading | undefined): number | undefined => reading && metricsOf(reading)?.authRevision;
const byRevision = (all: readonly AuthRevision[]): Group[] => groupsOf(all, ({ revision }) => revision);

export function compareAuthRevisions({ observations: { caughtUp }, view }: Context): Comparison {
  if (caughtUp === undefined) {
    const idle = view.responders.filter((one) => isIdle(one) && revisionOf(one.now) === revisionOf(one.before));
    const comparable = groupsOf(idle, ({ now }) => now.appliedIndex).map((group) =>
      byRevision(
        group.flatMap(({ now }) => {
          const revision = revisionOf(now);
          return revision === undefined ? [] : { id: now.id, revision };
        }),
      ),
    );
    return { groups: comparable.find(({ length }) => length > 1) ?? [], failures: [] };
  }
  const known: AuthRevision[] = [];
  const failures: [bigint, Failure][] = [];
  let highestFirst = 0;
  for (const [id, result] of caughtUp) {
    const revision = isFailure(result) ? undefined : revisionOf(result.last);
    if (isFailure(result)) failures.push([id, result]);
    else if (revision === undefined) failures.push([id, { problem: 'the metrics show no auth revision' }]);
    else {
      known.push({ id, revision });
      highestFirst = Math.max(highestFirst, revisionOf(result.first) ?? 0);
    }
  }
  const groups = byRevision(known);
  if (groups.length < 2 || known.some(({ revision }) => revision < highestFirst)) return { groups, failures };
  const changing = { problem: 'users or roles are changing' };
  return { groups: [], failures: [...failures, ...known.map(({ id }) => [id, changing] as const)] };
}

export function checkAuthRevisions(context: Context): Result[] {
  const { groups, failures } = compareAuthRevisions(context);
  const skipped = skippedFor(context, 'auth-revisions', failures);
  if (groups.length > 1) return [mismatch(context, groups), ...skipped];
  const [group] = groups;
  // Without the comparison of the keys, nobody waits for this result.
  if (group === undefined || group.length < 2 || context.observations.keyComparison === undefined) return skipped;
  const members = group.map(({ id }) => id);
  const who =
    members.length === context.view.members.length ? `All ${members.length} members` : context.view.namesOf(members);
  const summary = `${who} have the same auth revision: ${group[0].revision}.`;
  return [{ subject: 'auth-revisions', summary, members }, ...skipped];
}

function mismatch(context: Context, groups: readonly Group[]): Finding {
  const { view, observations } = context;
  const sorted = groups.toSorted(([a], [b]) => b.revision - a.revision);
  const idsIn = (group: readonly AuthRevision[] = []) => group.map(({ id }) => id);
  const highest = view.namesOf(idsIn(sorted[0]));
  const sides = sorted.map((group) => `${group[0].revision} at ${view.namesOf(idsIn(group))}`).join('; ');
  const isOff = observations.isAuthEnabled === false;
  const first = isOff
    ? 'Authentication is off. Do not enable it before you have followed the next steps.'
    : `Until the members are repaired, stop all writes, or send them only to ${highest}. No member drops those writes.`;
  const repair =
    differenceOf(context) === undefined
      ? decisionSteps(
          context,
          sorted.map(([{ id }]) => id),
        )
      : [
          step(
            'Follow the steps of the finding about the different data. Restore one side, so that all members get its users and roles.',
          ),
        ];
  const isMoving = observations.isMoveRequested === true || view.isMixed;
  return {
    code: 'auth-revision-mismatch',
    severity: isOff ? (isMoving ? 'warning' : 'note') : 'critical',
    summary: `The members have different auth revisions (${sides}). With authentication, a member silently drops the writes that come through a member with a lower auth revision.`,
    members: idsIn(groups.slice(1).flat()),
    steps: [step(first), ...repair],
  };
}
