import { periodsOf, spanOf } from '../catalog/periods.ts';
import { stretchesAt } from '../catalog/stretches.ts';
import { Succession } from '../catalog/succession.ts';
import { type Timeline, withArchivedFiles } from '../catalog/timeline.ts';
import { mustChoose } from './choices.ts';
import type { Moment, ReadDeps } from './contract.ts';

/**
 * Chooses the timeline of a moment, and for the latest moment the revision. The result has no timeline if none has the
 * moment.
 * @throws CodedError backup/choice if the user must choose
 */
export function pinMoment(deps: Pick<ReadDeps, 'showTime'>, timelines: readonly Timeline[], moment: Moment): Moment {
  const succession = new Succession(timelines);
  const found = timelinesWith(succession, moment);
  // The moment may be missing in the timeline that the user means, and exist in that of another cluster.
  const choices = new Set([...found, ...found.flatMap((timeline) => succession.rivalsOf(timeline))]);
  if (choices.size > 1) {
    const choiceOf = (timeline: Timeline) =>
      found.includes(timeline)
        ? { change: { timeline: timeline.id }, effect: timelineText(deps, timeline) }
        : {
            change: { timeline: timeline.id, revision: undefined, timeMs: undefined },
            effect: `the last state of ${timelineText(deps, timeline)}`,
          };
    const problem =
      found.length > 1
        ? 'several timelines have this moment'
        : 'timelines overlap, and may be those of several clusters';
    throw mustChoose(problem, succession.timelines.filter((timeline) => choices.has(timeline)).map(choiceOf));
  }
  const [only] = found;
  if (only === undefined) return moment;
  const revision = moment.timeMs === undefined ? (moment.revision ?? spanOf(only).lastRevision) : undefined;
  return { ...moment, timeline: only.id, revision };
}

/** Describes a timeline for a person who must choose. */
export function timelineText({ showTime }: Pick<ReadDeps, 'showTime'>, timeline: Timeline): string {
  const { firstRevision, lastRevision, fromMs, untilMs } = spanOf(timeline);
  const revisions = lastRevision <= 1 ? 'never had a key' : `revisions ${firstRevision} to ${lastRevision}`;
  return `timeline ${timeline.id} (${revisions}, ${showTime(fromMs)} to ${showTime(untilMs)})`;
}

function timelinesWith({ timelines, latest }: Succession, { revision, timeMs }: Moment): readonly Timeline[] {
  if (revision !== undefined) {
    return timelines.filter((timeline) => {
      const { firstRevision, lastRevision } = spanOf(timeline);
      return firstRevision <= revision && revision <= lastRevision;
    });
  }
  if (timeMs === undefined) return latest;
  const all = timelines.map((timeline) => ({
    timeline,
    stretches: periodsOf(withArchivedFiles(timeline)).flatMap((period) => stretchesAt(period, timeMs)),
  }));
  // A timeline also answers for the seconds after its end, unless the next one has begun.
  const inside = all.filter(({ stretches }) => stretches.some(({ untilMs }) => timeMs <= untilMs));
  return (inside.length > 0 ? inside : all.filter(({ stretches }) => stretches.length > 0)).map(
    ({ timeline }) => timeline,
  );
}
