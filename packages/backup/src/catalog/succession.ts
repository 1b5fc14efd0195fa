import type { Predecessor } from '../format/manifest.ts';
import { isFromPreviewBuild } from '../format/preview-builds.ts';
import { spanOf } from './periods.ts';
import { hasData, type Timeline } from './timeline.ts';

/** Returns the end of a timeline, by which a successor notices that it grows. */
export function endOf(timeline: Timeline): Pick<Predecessor, 'timeline' | 'runMs' | 'revision'> {
  return { timeline: timeline.id, runMs: timeline.runMs, revision: spanOf(timeline).lastRevision };
}

/** Orders the timelines of a target. Timelines without an order overlap, and may belong to two clusters. */
export class Succession {
  /** Each comes after its predecessors. */
  readonly timelines: readonly Timeline[];
  /** The timelines with data that no other one follows. */
  readonly latest: readonly Timeline[];
  private readonly predecessors: ReadonlyMap<string, readonly Predecessor[]>;

  constructor(timelines: readonly Timeline[]) {
    const ends = new Map(timelines.map((timeline) => [timeline.id, endOf(timeline)]));
    const isValid = ({ timeline, runMs, revision }: Predecessor) => {
      const end = ends.get(timeline);
      return end !== undefined && end.runMs <= runMs && end.revision <= revision;
    };
    const written = timelines.map(({ id, manifest }) => [id, manifest.predecessors.filter(isValid)] as const);
    this.predecessors = new Map([
      ...written,
      ...orderPreviewBuildTimelines(timelines.filter((one) => isFromPreviewBuild(one) && hasData(one))),
    ]);
    this.timelines = timelines.toSorted((a, b) => this.predecessorsOf(a).length - this.predecessorsOf(b).length);
    const withData = this.timelines.filter(hasData);
    const followed = new Set(withData.flatMap((one) => this.predecessorsOf(one).map(({ timeline }) => timeline)));
    const latest = withData.filter(({ id }) => !followed.has(id));
    // Lost files can make timelines follow each other in a circle.
    this.latest = latest.length > 0 ? latest : withData;
  }

  /** Returns all earlier timelines, not only the one just before. */
  predecessorsOf({ id }: Timeline): readonly Predecessor[] {
    return this.predecessors.get(id) ?? [];
  }

  /** Returns the latest timelines that come neither before nor after this one. */
  rivalsOf(own: Timeline): Timeline[] {
    const follows = (a: Timeline, b: Timeline) => this.predecessorsOf(a).some(({ timeline }) => timeline === b.id);
    return this.latest.filter((other) => other.id !== own.id && !follows(other, own) && !follows(own, other));
  }
}

/** Preview builds wrote no manifests. Only the wall clock orders their timelines, whose histories may differ. */
function orderPreviewBuildTimelines(timelines: readonly Timeline[]): (readonly [string, Predecessor[]])[] {
  const spans = timelines.map((timeline) => ({ timeline, ...spanOf(timeline) })).sort((a, b) => a.fromMs - b.fromMs);
  const entries = spans.map(({ timeline, untilMs }) => ({
    untilMs,
    entry: { ...endOf(timeline), sinceRunMs: 0, pausedMs: 0 },
  }));
  return spans.map(({ timeline, fromMs }, i) => {
    const before = entries.slice(0, i).filter(({ untilMs }) => untilMs <= fromMs);
    return [timeline.id, before.map(({ entry }) => entry)];
  });
}
