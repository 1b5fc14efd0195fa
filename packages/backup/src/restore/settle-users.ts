import { CodedError } from '@quorate/base';
import { loadUsersSpans, reasonAfter, usersGapsOf } from '../catalog/saved-users.ts';
import { compareSnapshots, type Snapshot, type Timeline } from '../catalog/timeline.ts';
import { baseNameOf } from '../format/names.ts';
import { hasNoUsers, hasSameUsers, isInSpan, latestSpanFirst } from '../format/users.ts';
import { type Choice, mustChoose } from './choices.ts';
import { chooseUsers } from './choose-users.ts';
import type { Moment, Plan, ReadDeps } from './contract.ts';

/** The users and roles of a restore. */
export interface SettledUsers {
  readonly snapshot: Snapshot;
  /** The snapshot provably has the users of the moment. */
  readonly isConfirmed: boolean;
}

/** The last users that the backup has. */
interface LatestUsers {
  readonly snapshot: Snapshot;
  /** Says why the cluster has had other users afterwards, which no usable snapshot has. */
  readonly outdated: string | undefined;
}

/**
 * Returns the users that `usersFrom` names. Without that field, it returns the users of the moment if they are known
 * and have not changed since, because older users may let in someone whom the cluster has locked out.
 * @param later the timelines with later states of the same cluster, the oldest first
 * @throws CodedError backup/choice, backup/moment
 */
export async function settleUsers(
  deps: ReadDeps,
  plan: Plan,
  moment: Moment,
  later: readonly Timeline[],
): Promise<SettledUsers> {
  const { timeline } = plan.period;
  const { usersFrom } = moment;
  const named = async (snapshot: Snapshot): Promise<SettledUsers> => {
    if (!timeline.snapshots.includes(snapshot)) return { snapshot, isConfirmed: false };
    const { doubt } = await chooseUsers(deps, plan, { usersFrom: baseNameOf(snapshot) });
    return { snapshot, isConfirmed: doubt === undefined };
  };
  if (usersFrom !== undefined && usersFrom !== 'moment' && usersFrom !== 'latest') {
    const found = [timeline, ...later].flatMap((one) => one.snapshots).find((one) => baseNameOf(one) === usersFrom);
    if (found !== undefined) return named(found);
    const problem = `timeline ${timeline.id} has no usable snapshot ${JSON.stringify(usersFrom)} for the users`;
    throw new CodedError('backup/moment', `${problem}; --users-from takes "latest", "moment" or a snapshot's name`);
  }

  const latest = await latestUsersOf(deps, later.findLast((one) => one.snapshots.length > 0) ?? timeline);
  if (usersFrom === 'latest' && latest.outdated === undefined) return named(latest.snapshot);
  const start = usersFrom === undefined ? moment.snapshot : undefined;
  const { snapshot, doubt, alternatives } = await chooseUsers(deps, plan, { snapshot: start });
  const since = [
    ...allSnapshotsOf(timeline).filter((one) => [snapshot, plan.snapshot].every((own) => isAfter(one, own))),
    ...later.flatMap(allSnapshotsOf),
  ];
  const hasChanged = latest.outdated !== undefined || since.some((one) => !hasSameUsers(one, snapshot));
  const isKnown = doubt === undefined || (hasNoUsers(snapshot) && !hasChanged);
  if (isKnown && (usersFrom === 'moment' || !hasChanged)) return { snapshot, isConfirmed: true };
  if (usersFrom === undefined && !hasChanged && (await isJustAfterLastPoll(deps, plan, snapshot)))
    return { snapshot, isConfirmed: false };

  const choiceOf = (one: Snapshot, name: string, what: string): Choice => ({
    change: { usersFrom: name },
    effect: `${what}, from the snapshot of ${deps.showTime(one.timeMs)}${hasNoUsers(one) ? ', which has no users' : ''}`,
  });
  const lastName = baseNameOf(latest.snapshot);
  const choices = [
    latest.outdated === undefined
      ? choiceOf(latest.snapshot, 'latest', 'the latest users and roles')
      : choiceOf(latest.snapshot, lastName, 'the last saved users and roles, without their later changes'),
    ...(snapshot.name === latest.snapshot.name
      ? []
      : isKnown
        ? [choiceOf(snapshot, 'moment', 'the users and roles of the moment, also those that were deleted later')]
        : [choiceOf(snapshot, baseNameOf(snapshot), 'older users and roles, also those that were deleted later')]),
    ...alternatives.filter(({ change }) => change.usersFrom !== lastName),
  ];
  if (usersFrom === 'latest' || (isKnown && latest.outdated !== undefined)) {
    throw mustChoose(`the backup lacks the latest users and roles, because ${latest.outdated}`, choices);
  }
  throw mustChoose(isKnown ? 'the users or roles have changed since this moment' : (doubt as string), choices);
}

async function latestUsersOf({ store, showTime }: ReadDeps, timeline: Timeline): Promise<LatestUsers> {
  const { snapshots, lostSnapshots } = timeline;
  const snapshot = snapshots.findLast(({ isSuspect }) => !isSuspect) ?? (snapshots.at(-1) as Snapshot);
  const isNewer = (one: Snapshot) => isAfter(one, snapshot) && !hasSameUsers(one, snapshot);
  const lost = lostSnapshots.findLast(isNewer);
  if (lost !== undefined) return { snapshot, outdated: `${lost.name} ${lost.reason}` };
  const suspect = snapshots.findLast(isNewer);
  if (suspect !== undefined) return { snapshot, outdated: `the member that sent ${suspect.name} had a CORRUPT alarm` };
  const [span] = (await loadUsersSpans(store, timeline)).sort(latestSpanFirst);
  return { snapshot, outdated: span?.end && `${reasonAfter(span)} after ${showTime(span.until.timeMs)}` };
}

/**
 * A cluster that fails during writes leaves a few revisions after the job's last poll. A change of the users among them
 * is lost like the last unsaved writes, and no choice could bring it back.
 */
async function isJustAfterLastPoll({ store }: ReadDeps, { period, revision }: Plan, snapshot: Snapshot) {
  const spans = await loadUsersSpans(store, period.timeline);
  const [last] = spans.toSorted(latestSpanFirst);
  if (last === undefined || last.isPartial || !isInSpan(snapshot, last) || revision < last.until.revision) return false;
  return usersGapsOf(period, spans).at(-1)?.isOpen !== true;
}

/** The name of a lost snapshot still shows that the users have changed. */
const allSnapshotsOf = ({ snapshots, lostSnapshots }: Timeline): Snapshot[] => [...snapshots, ...lostSnapshots];

const isAfter = (a: Snapshot, b: Snapshot): boolean => compareSnapshots(a, b) > 0;
