import { CodedError, hasCode, messageOf } from '@quorate/base';
import { loadCatalog, newestOf, type Period, periodsOf, spanOf, type Timeline } from '../catalog.ts';
import { clusterIdOf, type SnapshotFile } from '../format/names.ts';
import type { Moment, Plan, ReadDeps } from './contract.ts';
import { findTime, precisionMs } from './find-time.ts';

/** Of two timelines that end within this time, both may be current. */
const concurrentMs = 60_000;
/** A restore gives up after this number of damaged files. */
const attemptsMax = 50;

interface Nearest {
  readonly timeline: Timeline;
  readonly revision: number;
  readonly timeMs: number;
}

/** Lists the timelines, or only the chosen one. @throws CodedError backup/empty, backup/moment */
export async function loadTimelines(
  { store }: ReadDeps,
  chosen: string | undefined,
  excluded?: ReadonlySet<string>,
): Promise<Timeline[]> {
  const all = await loadCatalog(store, excluded);
  if (all.length === 0 && !excluded?.size) {
    const isTimeline = clusterIdOf(store.location.split(/[\\/]/).at(-1) ?? '') !== undefined;
    const hint = isTimeline ? '; this is a timeline, so give the folder above it, and its name with --timeline' : '';
    throw new CodedError('backup/empty', `there is no backup in ${store.location}${hint}`);
  }
  const timelines = all.filter(({ id }) => chosen === undefined || id === chosen);
  if (timelines.length > 0 || excluded?.size) return timelines;
  const ids = all.map(({ id }) => `\n  ${id}`).join('');
  throw new CodedError('backup/moment', `there is no timeline ${JSON.stringify(chosen)}; the backup has:${ids}`);
}

/**
 * Runs `work` with a plan for the moment. If a file proves damaged, it plans again without that file: an earlier snapshot or the segments of
 * a second job may do.
 * @throws CodedError backup/moment, which names the nearest moments that the backup has
 */
export async function withPlan<Result>(
  deps: ReadDeps,
  asked: Moment,
  work: (plan: Plan) => Promise<Result>,
): Promise<Result> {
  const first = await loadTimelines(deps, asked.timeline);
  // The meaning of the moment must not change with the files that are left.
  const moment = pin(deps, first, asked);
  const excluded = new Set<string>();
  let users: string | undefined;
  for (let timelines = first; ; timelines = await loadTimelines(deps, asked.timeline, excluded)) {
    try {
      const current = await plan(deps, timelines, moment);
      users ??= current.snapshot.users;
      if (current.snapshot.users !== users)
        deps.logger.warn('the snapshot that is used instead has other users or roles');
      return await work(current);
    } catch (error) {
      if (!hasCode(error, 'backup/damaged') || excluded.size >= attemptsMax) throw error;
      deps.logger.warn(messageOf(error));
      excluded.add((error as CodedError<string, string>).data as string);
    }
  }
}

/** Chooses the timeline, and for the latest moment the revision. */
function pin(deps: ReadDeps, timelines: readonly Timeline[], moment: Moment): Moment {
  const { revision, timeMs } = moment;
  const spans = timelines.map((timeline) => ({ timeline, ...spanOf(timeline) }));
  let found: typeof spans;
  if (revision !== undefined) {
    found = spans.filter(({ firstRevision, lastRevision }) => firstRevision <= revision && revision <= lastRevision);
  } else if (timeMs !== undefined) {
    const around = (marginMs: number) =>
      spans.filter((one) => one.fromMs <= timeMs && timeMs <= one.untilMs + marginMs);
    found = around(0).length > 0 ? around(0) : around(precisionMs);
  } else {
    const newest = newestOf(timelines) as Timeline;
    const { fromMs, untilMs } = spanOf(newest);
    const isRival = ({ timeline, untilMs: endMs }: (typeof spans)[number]) =>
      endMs > fromMs && (timeline.clusterId !== newest.clusterId || endMs > untilMs - concurrentMs);
    found = spans.filter((one) => one.timeline === newest || isRival(one));
  }
  if (found.length > 1) {
    const lines = found.map(
      ({ timeline, firstRevision, lastRevision, fromMs, untilMs }) =>
        `\n  ${timeline.id}: revisions ${firstRevision} to ${lastRevision}, ${deps.showTime(fromMs)} to ${deps.showTime(untilMs)}`,
    );
    throw new CodedError(
      'backup/moment',
      `several timelines have this moment; choose one with --timeline:${lines.join('')}`,
    );
  }
  const [only] = found;
  if (only === undefined) return moment;
  return {
    timeline: only.timeline.id,
    timeMs,
    revision: timeMs === undefined ? (revision ?? only.lastRevision) : undefined,
  };
}

async function plan(deps: ReadDeps, timelines: readonly Timeline[], moment: Moment): Promise<Plan> {
  const all = timelines.flatMap(periodsOf);
  const own = all.filter(({ timeline }) => timeline.id === moment.timeline);
  const { timeMs, revision = 0 } = moment;
  if (timeMs !== undefined) return planTime(deps, own, all, timeMs);
  const period = own.findLast(
    ({ firstRevision, lastRevision }) => firstRevision <= revision && revision <= lastRevision,
  );
  if (period === undefined) {
    const nearest = nearestEnds(own.length > 0 ? own : all, (end) => end.revision - revision);
    throw missing(deps, `revision ${revision} cannot be restored`, nearest);
  }
  return { period, revision, snapshot: period.snapshots.findLast(({ high }) => high <= revision) as SnapshotFile };
}

async function planTime(deps: ReadDeps, own: readonly Period[], all: readonly Period[], timeMs: number): Promise<Plan> {
  const asked = deps.showTime(timeMs);
  const period = own.findLast(({ fromMs, untilMs }) => fromMs <= timeMs && timeMs <= untilMs + precisionMs);
  if (period === undefined) {
    throw missing(
      deps,
      `${asked} cannot be restored`,
      nearestEnds(all, (end) => end.timeMs - timeMs),
    );
  }
  const { revision, untilMs, next } = await findTime(deps, period, timeMs);
  if (timeMs - untilMs > precisionMs) {
    const { timeline } = period;
    const after = next === undefined ? [] : [{ timeline, revision: next.revision, timeMs: next.byMs }];
    const problem = `the job could not see the cluster at ${asked}, so the revision of that time is unknown`;
    throw missing(deps, problem, [{ timeline, revision, timeMs: untilMs }, ...after]);
  }
  // Without changes of keys, only their times tell snapshots with different users apart.
  const snapshot = period.snapshots.findLast((one) => one.high <= revision && one.timeMs <= timeMs) as SnapshotFile;
  return { period, revision, snapshot };
}

/** Returns the closest end of a period on each side. */
function nearestEnds(periods: readonly Period[], distanceOf: (end: Nearest) => number): Nearest[] {
  const ends = periods.flatMap(({ timeline, firstRevision, lastRevision, fromMs, untilMs }) => [
    { timeline, revision: firstRevision, timeMs: fromMs },
    { timeline, revision: lastRevision, timeMs: untilMs },
  ]);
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
