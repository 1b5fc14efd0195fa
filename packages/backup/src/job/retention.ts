import { newestOf, periodsOf, spanOf, type Timeline } from '../catalog.ts';

/** A merged segment exists for this time before its parts go, so that a listing cannot miss both. */
const replacedMs = 60_000;
/** The search for a time reads the probes of these seconds before it. */
const marginMs = 10_000;

export interface RetentionOptions {
  readonly nowMs: number;
  readonly retentionMs: number;
  /** The timeline that the job writes. */
  readonly own: { readonly id: string; readonly clusterId: string };
}

/**
 * Returns the files that no moment within the retention needs. The newest state of each cluster stays whatever its age. Snapshots come
 * before their segments, so that an interrupted removal leaves no snapshot without them.
 */
export function expiredFiles(timelines: readonly Timeline[], { nowMs, retentionMs, own }: RetentionOptions): string[] {
  const cutoffMs = nowMs - retentionMs;
  const restorable = timelines.filter((timeline) => periodsOf(timeline).length > 0);
  return timelines.flatMap((timeline) => {
    const hasEnded = timeline.id !== own.id && spanOf(timeline).untilMs < cutoffMs;
    // Its job may have a longer retention.
    if (timeline.clusterId !== own.clusterId && !hasEnded) return [];
    const isNewest = timeline === newestOf(restorable.filter(({ clusterId }) => clusterId === timeline.clusterId));
    const { snapshots, hashes, segments, replaced } = timeline;
    const expired =
      hasEnded && !isNewest
        ? [...snapshots, ...hashes, ...replaced.map(({ file }) => file), ...segments]
        : [...filesBefore(timeline, cutoffMs), ...needlessFiles(timeline, nowMs)];
    return [...new Set(expired.map(({ name }) => name))];
  });
}

/** Returns the files before the last usable snapshot that is older than the cutoff. */
function filesBefore(timeline: Timeline, cutoffMs: number): { readonly name: string }[] {
  const base = periodsOf(timeline)
    .flatMap(({ snapshots }) => snapshots)
    .findLast(({ timeMs }) => timeMs <= cutoffMs);
  if (base === undefined) return [];
  const kept = timeline.snapshots.filter(({ timeMs }) => timeMs >= base.timeMs);
  const low = Math.min(...kept.map((snapshot) => snapshot.low));
  return [
    ...timeline.snapshots.filter((snapshot) => !kept.includes(snapshot)),
    ...timeline.hashes.filter(({ timeMs }) => timeMs < base.timeMs),
    ...timeline.segments.filter(({ last, untilMs }) => last <= low && untilMs < base.timeMs - marginMs),
  ];
}

/** Returns merged segments' parts, and all hashes but the last one for each snapshot. */
function needlessFiles({ replaced, hashes, snapshots }: Timeline, nowMs: number): { readonly name: string }[] {
  const isSuperseded = (timeMs: number, nextMs: number | undefined) =>
    nextMs !== undefined && !snapshots.some((snapshot) => timeMs <= snapshot.timeMs && snapshot.timeMs <= nextMs);
  return [
    ...replaced.filter(({ by }) => by.untilMs < nowMs - replacedMs).map(({ file }) => file),
    ...hashes.filter(({ timeMs }, i) => isSuperseded(timeMs, hashes[i + 1]?.timeMs)),
  ];
}
