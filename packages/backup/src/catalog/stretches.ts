import { isSameProcess, type SegmentFile } from '../format/names.ts';
import { isFromPreviewBuild, previewBuildRunMs } from '../format/preview-builds.ts';
import type { Mark } from '../format/users.ts';
import type { Period } from './periods.ts';
import type { Snapshot } from './timeline.ts';

/** A restore to a time has no later change, and all changes that are older by this much. */
export const precisionMs = 2_000;

/** One job has saved this part of a period while its wall clock did not jump. Only its times are comparable. */
export interface Stretch {
  readonly period: Period;
  readonly job: string;
  readonly fromMs: number;
  readonly untilMs: number;
  /** These two are the beginning of the stretch. */
  readonly revision: number;
  readonly runMs: number;
  readonly segments: readonly SegmentFile[];
  readonly snapshots: readonly Snapshot[];
}

/** Returns the stretches of a period in the order in which they began. */
export function stretchesOf(period: Period): Stretch[] {
  const groups = new Map<string, SegmentFile[]>();
  const jobsByEnd = new Map<number, string>();
  for (const segment of period.segments) {
    const { job, fromMs, untilMs } = segment;
    const group = groups.get(job);
    // Until its first probe, a job that catches up repeats the time of the job before it.
    if (group === undefined && fromMs === untilMs && jobsByEnd.has(untilMs)) continue;
    jobsByEnd.set(untilMs, job);
    if (group === undefined) groups.set(job, [segment]);
    else group.push(segment);
  }
  const alone = new Set(period.snapshots);
  const stretches = [...groups].map(([job, segments]): Stretch => {
    segments.sort((a, b) => a.firstNumber - b.firstNumber);
    const [first, { untilMs }] = [segments[0] as SegmentFile, segments.at(-1) as SegmentFile];
    const fromMs = Math.min(first.fromMs, untilMs);
    const snapshots = period.snapshots.filter(
      (one) => one.job === job && fromMs <= one.timeMs && one.timeMs <= untilMs,
    );
    for (const snapshot of snapshots) alone.delete(snapshot);
    const runMs = isFromPreviewBuild(first) ? previewBuildRunMs : first.firstNumber;
    return { period, job, fromMs, untilMs, revision: first.after, runMs, segments, snapshots };
  });
  for (const snapshot of alone) {
    const { job, timeMs, high: revision } = snapshot;
    const runMs = stretches.some((one) => one.job === job && isFromPreviewBuild(one))
      ? previewBuildRunMs
      : snapshot.runMs;
    stretches.push({
      period,
      job,
      fromMs: timeMs,
      untilMs: timeMs,
      revision,
      runMs,
      segments: [],
      snapshots: [snapshot],
    });
  }
  return stretches.sort((a, b) => a.revision - b.revision || a.runMs - b.runMs || a.fromMs - b.fromMs);
}

/**
 * Returns the stretches that may know the revision of a time. If no job ran then, it joins the stretches before and
 * after the time, because the cluster may have been idle.
 */
export function stretchesAt(period: Period, timeMs: number): Stretch[] {
  const all = stretchesOf(period);
  const covering = all.filter(({ fromMs, untilMs }) => fromMs <= timeMs && timeMs <= untilMs);
  if (covering.length > 0) return covering;
  const next = all.findIndex(({ fromMs }) => fromMs > timeMs);
  const after = all[next];
  const before = all
    .slice(0, Math.max(0, next))
    .toSorted((a, b) => a.untilMs - b.untilMs)
    .at(-1);
  // If a later stretch begins earlier, the clock was ahead after the pause, and the pause was shorter than it looks.
  const earliestMs = Math.max(timeMs, (after?.fromMs ?? 0) - precisionMs);
  const isInOrder = all.slice(next).every(({ fromMs }) => fromMs > earliestMs);
  const isJump = before !== undefined && before.job !== after?.job && isSameProcess(before.job, after?.job ?? '');
  if (before === undefined || after === undefined || !isInOrder || isJump) {
    return all.filter(({ fromMs, untilMs }) => fromMs <= timeMs && timeMs <= untilMs + precisionMs);
  }
  const [segments, snapshots] = [
    [...before.segments, ...after.segments],
    [...before.snapshots, ...after.snapshots],
  ];
  return [{ ...before, untilMs: after.untilMs, segments, snapshots }];
}

/** Tells whether a snapshot was saved, or a mark was read, by a time of a stretch. */
export function isSavedBy(
  snapshot: Omit<Mark, 'revision'>,
  { job, runMs, segments }: Stretch,
  timeMs: number,
): boolean {
  if (snapshot.job === job || isFromPreviewBuild({ runMs }) || snapshot.runMs === Infinity)
    return snapshot.timeMs <= timeMs;
  const own = segments.filter((one) => one.job === job);
  const near = own.find(({ untilMs }) => untilMs >= timeMs) ?? own.at(-1);
  return snapshot.runMs <= (near === undefined ? runMs : near.runMs - Math.max(0, near.untilMs - timeMs));
}
