import { emptyManifest } from '../format/manifest.ts';
import { isFromPreviewBuild } from '../format/preview-builds.ts';
import { type Period, spanOf } from './periods.ts';
import type { Timeline } from './timeline.ts';

/** Revisions for which a timeline lacks a file. */
export interface Gap {
  readonly timeline: string;
  readonly firstRevision: number;
  readonly lastRevision: number;
  readonly problem: string;
}

/** The problems of a gap that a missing segment causes. */
export const segmentProblems = [
  'a segment is missing',
  'a segment is missing, and only a snapshot has this revision',
] as const;

/** Returns the revisions after the first snapshot that no period has. */
export function gapsOf(timeline: Timeline, periods: readonly Period[]): Gap[] {
  const { id, snapshots, lostSnapshots, stored, manifest } = timeline;
  const span = spanOf(timeline);
  const gap = (firstRevision: number, lastRevision: number, otherwise: string): Gap => {
    const isInside = (revision: number) => firstRevision <= revision && revision <= lastRevision;
    const lost = lostSnapshots.find(({ high }) => high === firstRevision);
    const isArchived = stored.segments.some(({ isArchived, after }) => isArchived && isInside(after + 1));
    const ofSegments = isArchived ? 'a segment is archived' : otherwise;
    return { timeline: id, firstRevision, lastRevision, problem: lost ? `their snapshot ${lost.reason}` : ofSegments };
  };
  if (periods.length === 0) {
    return [gap(lostSnapshots[0]?.high ?? span.firstRevision, span.lastRevision, 'there is no usable snapshot')];
  }
  const first = Math.min(snapshots[0]?.high ?? Infinity, lostSnapshots[0]?.high ?? Infinity);
  const starts = [...periods.map(({ firstRevision }) => firstRevision), span.lastRevision + 1];
  const ends = [first - 1, ...periods.map(({ lastRevision }) => lastRevision)];
  const cause = manifest.diverged.length > 0 ? 'two clusters have written them' : segmentProblems[0];
  return starts.flatMap((start, i) => {
    const [firstRevision, lastRevision] = [(ends[i] as number) + 1, start - 1];
    return firstRevision > lastRevision ? [] : [gap(firstRevision, lastRevision, cause)];
  });
}

/** Returns the files that are lost although their revisions may have another snapshot. */
export function lostFilesOf({ id, lostSnapshots, manifest, runMs }: Timeline, periods: readonly Period[]): Gap[] {
  const at = (revision: number, problem: string): Gap => ({
    timeline: id,
    firstRevision: revision,
    lastRevision: revision,
    problem,
  });
  const adjacent = periods.filter(({ firstRevision }, i) => periods[i - 1]?.lastRevision === firstRevision - 1);
  const lacksManifest = !isFromPreviewBuild({ runMs }) && manifest === emptyManifest;
  return [
    ...(lacksManifest
      ? [at(periods[0]?.firstRevision ?? 0, 'the manifest is missing or damaged, so snapshots may be lost unnoticed')]
      : []),
    ...lostSnapshots.map(({ name, high, reason }) => at(high, `the snapshot ${name} ${reason}`)),
    ...adjacent.map(({ firstRevision }) => at(firstRevision, segmentProblems[1])),
  ];
}
