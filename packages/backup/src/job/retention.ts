import { periodsOf } from '../catalog/periods.ts';
import type { Succession } from '../catalog/succession.ts';
import {
  compareSnapshots,
  lastSegmentOf,
  type Snapshot,
  type Timeline,
  withArchivedFiles,
} from '../catalog/timeline.ts';
import type { Predecessor } from '../format/manifest.ts';
import { isSameProcess, type SegmentFile } from '../format/names.ts';
import { isFromPreviewBuild } from '../format/preview-builds.ts';

/** A merged segment exists for this time before its parts go, so that a listing cannot miss both. */
const replacedMs = 60_000;
/** The search for a time reads the probes of these seconds before it. */
const marginMs = 10_000;
/**
 * Only the wall clock measures a pause of the job. Each pause counts for at most this share of the retention, and
 * pauses make a file expire only at twice the retention. So a few jumps cannot do that, and a job that runs for seconds
 * every hour still prunes its target.
 */
const pauseShare = 1 / 4;

export interface RetentionOptions {
  /** The timeline that the job writes, and its present run time. */
  readonly own: Timeline;
  readonly runMs: number;
  readonly retentionMs: number;
  /** The names of the files that have failed a check. */
  readonly damaged?: ReadonlySet<string>;
}

/** What the retention does with one timeline. */
export interface Pruning {
  readonly timeline: Timeline;
  /** The oldest snapshot that stays, if earlier moments expire. */
  readonly base?: Snapshot | undefined;
  /** The later timeline of the same history, if the whole timeline expires in its favour. */
  readonly successor?: Timeline | undefined;
  /** These files hold moments that can no longer be restored afterwards. Snapshots come before their segments. */
  readonly expired: readonly string[];
  /** Other files have the content of these. */
  readonly needless: readonly string[];
  readonly reason: string;
}

const namesOf = (files: readonly { readonly name: string }[]): string[] => files.map(({ name }) => name);

/** Returns the part of a pause that counts, or undefined if the clock has gone back. */
export const believedPauseMs = (wallMs: number, retentionMs: number): number | undefined =>
  wallMs < 0 ? undefined : Math.min(wallMs, retentionMs * pauseShare);

/**
 * Decides what a job removes. It prunes only its own timeline and those that it follows, and the last state of each
 * history stays.
 */
export function planRetention(succession: Succession, options: RetentionOptions): Pruning[] {
  const { own, runMs, damaged } = options;
  const cutoffMs = cutoffOf(options);
  const base = usableSnapshots(own, damaged).findLast((snapshot) => snapshot.runMs <= cutoffMs);
  const needless = needlessFiles(own, runMs - replacedMs);
  const ofOwn = {
    timeline: own,
    base,
    expired: filesBefore(own, base),
    needless,
    reason: 'they are older than the retention',
  };
  const ofEarlier = succession.predecessorsOf(own).map((entry): Pruning => {
    const timeline = succession.timelines.find(({ id }) => id === entry.timeline) as Timeline;
    const isOver = entry.sinceRunMs <= cutoffMs || runMs - entry.sinceRunMs + entry.pausedMs >= 2 * options.retentionMs;
    if (isOver) return pruneEnded(timeline, entry, succession, options);
    const isSettled = runMs - entry.sinceRunMs >= replacedMs;
    return { timeline, expired: [], needless: isSettled ? needlessFiles(timeline, Infinity) : [], reason: '' };
  });
  return [ofOwn, ...ofEarlier];
}

/** Keeps more than planned: the moments from an earlier base on, or all without a base. */
export function withBase(pruning: Pruning, base: Snapshot | undefined): Pruning {
  return { ...pruning, base, expired: filesBefore(pruning.timeline, base) };
}

/** Returns the run time up to which moments have expired. */
function cutoffOf({ own: { snapshots }, runMs, retentionMs }: RetentionOptions): number {
  let ageMs = 0;
  for (let i = snapshots.length - 1; i > 0; i--) {
    const [earlier, later] = [snapshots[i - 1], snapshots[i]] as [Snapshot, Snapshot];
    const pauseMs = isSameProcess(earlier.job, later.job)
      ? 0
      : believedPauseMs(later.timeMs - earlier.timeMs, retentionMs);
    if (pauseMs === undefined || earlier.runMs > later.runMs || later.runMs === Infinity) break;
    ageMs += Math.max(later.runMs - earlier.runMs, pauseMs);
    if (ageMs >= 2 * retentionMs) return Math.max(runMs - retentionMs, earlier.runMs);
  }
  return runMs - retentionMs;
}

export function usableSnapshots(timeline: Timeline, damaged: RetentionOptions['damaged']): Snapshot[] {
  return periodsOf(withArchivedFiles(timeline, damaged)).flatMap(({ snapshots }) => snapshots);
}

function pruneEnded(
  timeline: Timeline,
  { continuedBy }: Predecessor,
  { timelines }: Succession,
  { damaged }: RetentionOptions,
): Pruning {
  const successor = timelines.find(({ id }) => id === continuedBy);
  const usable = usableSnapshots(timeline, damaged);
  if (usable.length > 0 && (successor === undefined || periodsOf(successor).length === 0)) {
    const base = usable.findLast(({ isSuspect }) => !isSuspect) ?? usable[0];
    const reason =
      'the timeline has ended a retention ago; its last state stays, because no timeline continues its history';
    return {
      timeline,
      base,
      expired: filesBefore(timeline, base),
      needless: needlessFiles(timeline, Infinity),
      reason,
    };
  }
  const { stored, hashes, manifestFiles } = timeline;
  // The manifest goes first, so that an interrupted removal does not look like a loss.
  const expired = namesOf([...manifestFiles, ...stored.snapshots, ...hashes, ...stored.segments]);
  // Snapshots without their segments are still of use to etcd's own tools.
  if (usable.length === 0 && stored.snapshots.length > 0 && successor === undefined) {
    return { timeline, expired: [], needless: [], reason: '' };
  }
  return {
    timeline,
    successor,
    expired,
    needless: [],
    reason: 'the timeline has ended a retention ago, and nothing shows that the later one has another history',
  };
}

function filesBefore({ stored, hashes, segments }: Timeline, base: Snapshot | undefined): string[] {
  if (base === undefined) return [];
  const isKept = (snapshot: Snapshot) => compareSnapshots(snapshot, base) >= 0;
  const low = Math.min(...stored.snapshots.filter(isKept).map((snapshot) => snapshot.low));
  const isEarlierForPreviewBuild = ({ last, untilMs }: SegmentFile) => last < low || untilMs < base.timeMs - marginMs;
  const isEarlier = (segment: SegmentFile) =>
    isFromPreviewBuild(segment) ? isEarlierForPreviewBuild(segment) : segment.runMs < base.runMs - marginMs;
  // The next job continues after the last segment.
  const lastName = lastSegmentOf(segments)?.name;
  return namesOf([
    ...stored.snapshots.filter((snapshot) => !isKept(snapshot)),
    ...hashes.filter(({ revision }) => revision < base.high),
    ...stored.segments.filter((segment) => segment.last <= low && isEarlier(segment) && segment.name !== lastName),
  ]);
}

/** Returns the parts of segments that were merged by a run time, and all hashes but the last one for each snapshot. */
function needlessFiles({ replaced, hashes, snapshots }: Timeline, mergedByRunMs: number): string[] {
  const isSuperseded = (revision: number, next: number | undefined) =>
    next !== undefined && !snapshots.some(({ high }) => revision <= high && high < next);
  return namesOf([
    ...replaced.filter(({ by }) => by.runMs <= mergedByRunMs).map(({ file }) => file),
    ...hashes.filter(({ revision }, i) => isSuperseded(revision, hashes[i + 1]?.revision)),
  ]);
}
