import { CodedError } from '@quorate/base';
import { hasUsersOfRevision, loadUsersSpans, reasonAfter } from '../catalog/saved-users.ts';
import { isSavedBy } from '../catalog/stretches.ts';
import { compareSnapshots, type Snapshot } from '../catalog/timeline.ts';
import { baseNameOf, isSameProcess } from '../format/names.ts';
import { isInSpan, latestSpanFirst, type UsersSpan } from '../format/users.ts';
import type { Choice } from './choices.ts';
import type { Moment, Plan, ReadDeps } from './contract.ts';

/** The snapshot whose users and roles a restore takes. */
interface UsersChoice {
  readonly snapshot: Snapshot;
  /** Says why these may not be the users of the moment. It is missing if they provably are. */
  readonly doubt?: string;
  readonly alternatives: readonly Choice[];
}

/**
 * Chooses a snapshot that provably has the users of the moment, or else the snapshot of the plan. With `--snapshot` or
 * `--users-from` it takes the named snapshot, so that all members of a cluster get the same users.
 * @throws CodedError backup/moment
 */
export async function chooseUsers(deps: ReadDeps, plan: Plan, moment: Moment): Promise<UsersChoice> {
  const { timeline } = plan.period;
  const spans = await loadUsersSpans(deps.store, timeline);
  const named = namedSnapshot(plan, moment);
  const proofs = spans.filter((span) => hasUsersOfMoment(span, plan, named !== undefined));
  const proofOf = (one: Snapshot) => proofs.find((span) => isInSpan(one, span));
  const others = timeline.snapshots.filter((one) => !one.isSuspect);
  const later = others.filter((one) => compareSnapshots(one, plan.snapshot) > 0);
  const isOfHistory = (one: Snapshot) => one.users === plan.snapshot.users || hasSavedRevisionAlone(one, plan);
  const proven = [plan.snapshot, ...later, ...others.toReversed()].filter(isOfHistory).find(proofOf);
  const snapshot = named ?? proven ?? plan.snapshot;
  const proof = proofOf(snapshot);
  if (proof !== undefined && !proof.isPartial) return { snapshot, alternatives: [] };

  const own = spans.filter((span) => isInSpan(snapshot, span)).sort(latestSpanFirst);
  const span = own.find(({ from }) => (from?.revision ?? 0) <= plan.revision) ?? own.at(-1);
  const reason = proof ? 'etcd 3.4 does not report a new password or "auth enable"' : reasonOf(deps, plan, span);
  const other = [proven, later[0], plan.snapshot].find((one) => one !== undefined && one.name !== snapshot.name);
  const ofSnapshot = (one: Snapshot): Choice => ({
    change: { usersFrom: baseNameOf(one) },
    effect: `the users and roles of the snapshot of ${deps.showTime(one.timeMs)}`,
  });
  const ofRevision = (revision: number): Choice => ({
    change: { timeline: timeline.id, revision, timeMs: undefined, snapshot: undefined, usersFrom: 'moment' },
    effect: `the keys of revision ${revision} instead, with the users and roles of that revision`,
  });
  return {
    snapshot,
    doubt: `the users and roles of this moment are unknown, because ${reason}`,
    alternatives: [...(other ? [ofSnapshot(other)] : []), ...nearestRevisions(spans, plan).map(ofRevision)],
  };
}

/** A second job may save a copy of the cluster with other users, and the jobs need a minute to notice that. */
function hasSavedRevisionAlone({ job }: Snapshot, { period, snapshot, revision }: Plan): boolean {
  const segments = period.segments.filter(({ after, last }) => after < revision && revision <= last);
  const files = snapshot.high === revision ? [snapshot, ...segments] : segments;
  return files.every((file) => isSameProcess(file.job, job) || isSameProcess(job, file.job));
}

function namedSnapshot({ period, snapshot }: Plan, moment: Moment): Snapshot | undefined {
  if (moment.usersFrom === undefined) return moment.snapshot === undefined ? undefined : snapshot;
  const found = period.timeline.snapshots.find((one) => baseNameOf(one) === moment.usersFrom);
  if (found !== undefined) return found;
  const name = JSON.stringify(moment.usersFrom);
  throw new CodedError('backup/moment', `timeline ${period.timeline.id} has no usable snapshot ${name} for the users`);
}

/** @param isNamed the first member may have been restored to any time of the revision */
function hasUsersOfMoment(span: UsersSpan, { period, revision, time }: Plan, isNamed: boolean): boolean {
  const { from, until } = span;
  const hasRevision = (from?.revision ?? 0) <= revision && revision <= until.revision;
  if (time === undefined) return isNamed ? hasRevision : hasUsersOfRevision(span, period, revision);
  const hasBegun = from === undefined || isSavedBy(from, time.stretch, time.ms);
  return hasRevision && hasBegun && !isSavedBy(until, time.stretch, time.ms);
}

function reasonOf({ showTime }: ReadDeps, { revision }: Plan, span: UsersSpan | undefined): string {
  if (span === undefined) return reasonAfter(span);
  const { from, until } = span;
  if (from !== undefined && from.revision > revision) {
    return `the job has first seen them at ${showTime(from.timeMs)} (revision ${from.revision})`;
  }
  return `${reasonAfter(span)} after ${showTime(until.timeMs)} (revision ${until.revision})`;
}

/** Returns the closest revision on each side whose users a snapshot provably has. */
function nearestRevisions(spans: readonly UsersSpan[], { period, revision }: Plan): number[] {
  const known = spans
    .filter(({ isPartial }) => !isPartial)
    .flatMap((span) =>
      [Math.max(span.from?.revision ?? 0, period.firstRevision), span.until.revision - 1].filter(
        (one) => period.firstRevision <= one && one <= period.lastRevision && hasUsersOfRevision(span, period, one),
      ),
    )
    .sort((a, b) => a - b);
  const sides = [known.findLast((one) => one < revision), known.find((one) => one >= revision)];
  return sides.filter((one) => one !== undefined);
}
