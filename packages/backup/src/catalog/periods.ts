import type { SegmentFile } from '../format/names.ts';
import { isFromPreviewBuild } from '../format/preview-builds.ts';
import { lastSegmentOf, type Snapshot, type Timeline } from './timeline.ts';

/** Revisions with both ends, and the times that the wall clock showed at these ends. */
export interface Span {
  readonly firstRevision: number;
  readonly lastRevision: number;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** A span in which every revision can be restored. */
export interface Period extends Span {
  readonly timeline: Timeline;
  readonly snapshots: readonly Snapshot[];
  readonly segments: readonly SegmentFile[];
}

/** Segments without a gap between them. */
interface Run {
  readonly after: number;
  last: number;
  readonly segments: SegmentFile[];
  readonly snapshots: Snapshot[];
}

/** Returns what can be restored, in the order of the revisions. */
export function periodsOf(timeline: Timeline): Period[] {
  const runs: Run[] = [];
  for (const segment of timeline.segments) {
    const { after, last } = segment;
    const run = runs.at(-1);
    if (run === undefined || after > run.last) runs.push({ after, last, segments: [segment], snapshots: [] });
    else {
      run.last = Math.max(run.last, last);
      run.segments.push(segment);
    }
  }
  for (const snapshot of timeline.snapshots) {
    const { low, high } = snapshot;
    const run = runs.find(({ after, last }) => after <= low && high <= last);
    if (run !== undefined) run.snapshots.push(snapshot);
    else if (low === high) runs.push({ after: low, last: low, segments: [], snapshots: [snapshot] });
  }
  const periods = runs.flatMap(({ last, segments, snapshots }): Period[] => {
    const [first] = snapshots;
    if (first === undefined) return [];
    const untilMs = endMsOf(snapshots, segments);
    return [
      { timeline, firstRevision: first.high, lastRevision: last, fromMs: first.timeMs, untilMs, snapshots, segments },
    ];
  });
  return periods.sort((a, b) => a.firstRevision - b.firstRevision);
}

/** Returns the time of the last file. */
function endMsOf(snapshots: readonly Snapshot[], segments: readonly SegmentFile[]): number {
  const [snapshot, segment] = [snapshots.at(-1), lastSegmentOf(segments)];
  if (snapshot === undefined || segment === undefined) return snapshot?.timeMs ?? segment?.untilMs ?? 0;
  if (snapshot.high < segment.last) return segment.untilMs;
  if (snapshot.job === segment.job || isFromPreviewBuild(segment)) return Math.max(snapshot.timeMs, segment.untilMs);
  return snapshot.runMs > segment.runMs ? snapshot.timeMs : segment.untilMs;
}

/** Returns all that the files of a timeline tell of, whether it can be restored or not. */
export function spanOf({ snapshots, lostSnapshots, segments, stored, hashes, manifest }: Timeline): Span {
  const allSnapshots = [...snapshots, ...lostSnapshots.filter(({ isMissing }) => !isMissing)];
  const allSegments = [...segments, ...stored.segments.filter(({ isArchived }) => isArchived)];
  // The name of a hash does not tell whether it is one of a job that has diverged.
  const ownHashes = manifest.diverged.length === 0 ? hashes : [];
  const parts = [
    ...allSegments.map(({ after, last, fromMs }) => [after, last, fromMs] as const),
    ...allSnapshots.map(({ low, timeMs }) => [low, low, timeMs] as const),
    ...ownHashes.map(({ revision, timeMs }) => [revision, revision, timeMs] as const),
  ];
  const span = { firstRevision: Infinity, lastRevision: 0, fromMs: 0, untilMs: endMsOf(snapshots, allSegments) };
  for (const [first, last, fromMs] of parts) {
    if (first < span.firstRevision) [span.firstRevision, span.fromMs] = [first, fromMs];
    span.lastRevision = Math.max(span.lastRevision, last);
  }
  return {
    ...span,
    firstRevision: Math.min(span.firstRevision, span.lastRevision),
    untilMs: span.untilMs || span.fromMs,
  };
}
