import { CodedError, hasCode, messageOf } from '@quorate/base';
import { loadCatalog } from '../catalog/load-catalog.ts';
import { type Period, periodsOf } from '../catalog/periods.ts';
import { isSavedBy, precisionMs, type Stretch, stretchesAt, stretchesOf } from '../catalog/stretches.ts';
import { Succession } from '../catalog/succession.ts';
import { hasData, type Snapshot, type Timeline, withArchivedFiles } from '../catalog/timeline.ts';
import { baseNameOf, clusterIdOf } from '../format/names.ts';
import type { Moment, Plan, ReadDeps } from './contract.ts';
import { findTime } from './find-time.ts';
import { pinMoment } from './pin-moment.ts';

/** A restore gives up after this number of damaged files. */
const attemptsMax = 50;

interface Nearest {
  readonly timeline: Timeline;
  readonly revision: number;
  readonly timeMs: number;
}

type Target = Pick<Plan, 'period' | 'revision' | 'time'>;

/** Without changes of keys, only their times tell snapshots with different users apart. */
const isEarlyEnough = (snapshot: Snapshot, time: Plan['time']): boolean =>
  time === undefined || isSavedBy(snapshot, time.stretch, time.ms);

/**
 * Lists the timelines, each after its predecessors, or only the chosen one.
 * @throws CodedError backup/empty, backup/moment
 */
export async function loadTimelines(
  { store }: ReadDeps,
  chosen: string | undefined,
  damaged?: ReadonlySet<string>,
): Promise<Timeline[]> {
  const all = new Succession(await loadCatalog(store, damaged)).timelines.filter(hasData);
  if (all.length === 0) {
    const isTimeline = clusterIdOf(store.location.split(/[\\/]/).at(-1) ?? '') !== undefined;
    const hint = isTimeline ? '; this is a timeline, so give the folder above it, and its name with --timeline' : '';
    throw new CodedError('backup/empty', `there is no backup in ${store.location}${hint}`);
  }
  return onlyChosen(all, chosen);
}

function onlyChosen(all: Timeline[], chosen: string | undefined): Timeline[] {
  const timelines = all.filter(({ id }) => chosen === undefined || id === chosen);
  if (timelines.length > 0) return timelines;
  const ids = all.map(({ id }) => `\n  ${id}`).join('');
  throw new CodedError('backup/moment', `there is no timeline ${JSON.stringify(chosen)}; the backup has:${ids}`);
}

/**
 * Runs `work` with a plan for the moment. If a file proves damaged, it plans again without that file: an earlier
 * snapshot or the segments of a second job may do.
 * @param work also gets all timelines of the target, without the damaged files
 * @throws CodedError backup/choice, and backup/moment, which names the nearest moments that the backup has
 */
export async function withPlan<Result>(
  deps: ReadDeps,
  asked: Moment,
  work: (plan: Plan, timelines: readonly Timeline[]) => Promise<Result>,
): Promise<Result> {
  const first = await loadTimelines(deps, undefined);
  // The meaning of the moment must not change with the files that are left.
  const moment = pinMoment(deps, onlyChosen(first, asked.timeline), asked);
  const damaged = new Set<string>();
  for (let timelines = first; ; timelines = await loadTimelines(deps, undefined, damaged)) {
    try {
      const target = await findTarget(deps, onlyChosen(timelines, asked.timeline), moment, damaged);
      return await work(planFor(target, moment), timelines);
    } catch (error) {
      if (!hasCode(error, 'backup/damaged') || damaged.size >= attemptsMax) throw error;
      deps.logger.warn(messageOf(error));
      damaged.add((error as CodedError<string, string>).data as string);
    }
  }
}

function planFor({ period, revision, time }: Target, moment: Moment): Plan {
  const fits = (one: Snapshot) =>
    one.high <= revision &&
    (moment.snapshot === undefined ? isEarlyEnough(one, time) : baseNameOf(one) === moment.snapshot);
  const fitting = period.snapshots.filter(fits);
  const snapshot = fitting.findLast(({ isSuspect }) => !isSuspect) ?? fitting.at(-1);
  if (snapshot === undefined) {
    const problem = `revision ${revision} cannot be restored from the snapshot ${JSON.stringify(moment.snapshot)}`;
    throw new CodedError('backup/moment', `${problem}; restore all members again, the first one without --snapshot`);
  }
  return { period, snapshot, revision, time };
}

async function findTarget(
  deps: ReadDeps,
  timelines: readonly Timeline[],
  moment: Moment,
  damaged: ReadonlySet<string>,
): Promise<Target> {
  const all = timelines.flatMap(periodsOf);
  const own = all.filter(({ timeline }) => timeline.id === moment.timeline);
  const { timeMs, revision = 0 } = moment;
  const has = (one: Period) =>
    timeMs === undefined
      ? one.firstRevision <= revision && revision <= one.lastRevision
      : stretchesAt(one, timeMs).length > 0;
  if (timeMs !== undefined) {
    const target = await findTimeTarget(deps, own, timeMs);
    if (target !== undefined) return target;
  } else {
    const period = own.findLast(has);
    if (period !== undefined) return { period, revision };
  }
  const timeline = timelines.find(({ id }) => id === moment.timeline);
  const isArchived =
    timeline !== undefined && !own.some(has) && periodsOf(withArchivedFiles(timeline, damaged)).some(has);
  // The listing already shows these losses, so no attempt has warned of them.
  for (const { name, reason } of timeline?.lostSnapshots ?? [])
    if (!damaged.has(name)) deps.logger.warn(`${name} ${reason}`);
  const problem = `${timeMs === undefined ? `revision ${revision}` : deps.showTime(timeMs)} cannot be restored`;
  const nearest =
    timeMs === undefined
      ? nearestEnds((own.length > 0 ? own : all).flatMap(endsOf), (end) => end.revision - revision)
      : nearestEnds(all.flatMap(stretchEndsOf), (end) => end.timeMs - timeMs);
  throw missing(
    deps,
    isArchived ? `${problem} until its archived files are brought back in the bucket` : problem,
    nearest,
  );
}

/** @returns undefined if no period has the time */
async function findTimeTarget(deps: ReadDeps, periods: readonly Period[], timeMs: number): Promise<Target | undefined> {
  const asked = deps.showTime(timeMs);
  const found = [];
  for (const stretch of periods.flatMap((period) => stretchesAt(period, timeMs))) {
    const time = { ms: timeMs, stretch };
    const result = await findTime(deps, stretch, timeMs);
    const { period } = stretch;
    if (period.snapshots.some((one) => one.high <= result.revision && isEarlyEnough(one, time))) {
      found.push({ ...result, period, time });
    }
  }
  const known = found.filter(({ untilMs }) => timeMs - untilMs <= precisionMs).sort((a, b) => a.revision - b.revision);
  const [earliest = found[0], latest] = [known[0], known.at(-1)];
  if (earliest === undefined) return undefined;
  const { period, revision, untilMs, next } = earliest;
  const { timeline } = period;
  if (latest === undefined) {
    const after = next === undefined ? [] : [{ timeline, revision: next.revision, timeMs: next.byMs }];
    const problem = `the job could not see the cluster at ${asked}, so the revision of that time is unknown`;
    throw missing(deps, problem, [{ timeline, revision, timeMs: untilMs }, ...after]);
  }
  if (latest.revision > revision && (await revisionJustBefore(deps, latest.time.stretch, timeMs)) > revision) {
    const both = `at revision ${revision} and at revision ${latest.revision} of timeline ${timeline.id}`;
    throw new CodedError(
      'backup/moment',
      `the clocks of the jobs have shown ${asked} twice, ${both}; choose one with --revision`,
    );
  }
  return earliest;
}

/** Two jobs of one cluster may differ by the precision. */
async function revisionJustBefore(deps: ReadDeps, stretch: Stretch, timeMs: number): Promise<number> {
  return (await findTime(deps, stretch, Math.max(stretch.fromMs, timeMs - precisionMs))).revision;
}

const endsOf = ({ timeline, firstRevision, lastRevision, fromMs, untilMs }: Period): Nearest[] => [
  { timeline, revision: firstRevision, timeMs: fromMs },
  { timeline, revision: lastRevision, timeMs: untilMs },
];

/** After a wrong clock, a time may lie between two stretches of one period. */
function stretchEndsOf(period: Period): Nearest[] {
  const { timeline, firstRevision, lastRevision } = period;
  const ends = stretchesOf(period).flatMap(({ revision, fromMs, untilMs, segments }) => [
    { timeline, revision, timeMs: fromMs },
    { timeline, revision: segments.at(-1)?.last ?? revision, timeMs: untilMs },
  ]);
  return [...endsOf(period), ...ends.filter(({ revision }) => firstRevision < revision && revision < lastRevision)];
}

/** Returns the closest end on each side. */
function nearestEnds(ends: Nearest[], distanceOf: (end: Nearest) => number): Nearest[] {
  ends.sort((a, b) => distanceOf(a) - distanceOf(b) || a.timeMs - b.timeMs);
  const sides = [ends.findLast((end) => distanceOf(end) <= 0), ends.find((end) => distanceOf(end) > 0)];
  return sides.filter((end) => end !== undefined);
}

function missing({ showTime }: ReadDeps, problem: string, nearest: readonly Nearest[]): CodedError {
  if (nearest.length === 0) return new CodedError('backup/moment', `${problem}: the backup has no usable snapshot`);
  const lines = nearest.map(
    ({ timeline, revision, timeMs }) => `\n  revision ${revision}, ${showTime(timeMs)}, in timeline ${timeline.id}`,
  );
  return new CodedError('backup/moment', `${problem}; the nearest that the backup has:${lines.join('')}`);
}
