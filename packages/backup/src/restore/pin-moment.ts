import { CodedError } from '@quorate/base';
import { periodsOf, spanOf } from '../catalog/periods.ts';
import { stretchesAt } from '../catalog/stretches.ts';
import { Succession } from '../catalog/succession.ts';
import { type Timeline, withArchivedFiles } from '../catalog/timeline.ts';
import type { Moment, ReadDeps } from './contract.ts';

/**
 * Chooses the timeline of a moment, and for the latest moment the revision. The result has no timeline if none has the
 * moment.
 * @throws CodedError backup/moment if the user must choose
 */
export function pinMoment(
  { showTime }: Pick<ReadDeps, 'showTime'>,
  timelines: readonly Timeline[],
  moment: Moment,
): Moment {
  const succession = new Succession(timelines);
  const found = timelinesWith(succession, moment);
  // The moment may be missing in the timeline that the user means, and exist in that of another cluster.
  const choices = new Set([...found, ...found.flatMap((timeline) => succession.rivalsOf(timeline))]);
  if (choices.size > 1) {
    const lines = succession.timelines
      .filter((timeline) => choices.has(timeline))
      .map((timeline) => {
        const { firstRevision, lastRevision, fromMs, untilMs } = spanOf(timeline);
        return `\n  ${timeline.id}: revisions ${firstRevision} to ${lastRevision}, ${showTime(fromMs)} to ${showTime(untilMs)}`;
      });
    const problem =
      found.length > 1
        ? 'several timelines have this moment'
        : 'timelines overlap, and may be those of several clusters';
    throw new CodedError('backup/moment', `${problem}; choose one with --timeline:${lines.join('')}`);
  }
  const [only] = found;
  if (only === undefined) return moment;
  const revision = moment.timeMs === undefined ? (moment.revision ?? spanOf(only).lastRevision) : undefined;
  return { ...moment, timeline: only.id, revision };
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
