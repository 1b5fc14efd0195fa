import { hasCode } from '@quorate/base';
import type { BackupStore } from '../backup-store.ts';
import { mergeManifests } from '../format/manifest.ts';
import { isSameProcess, type SegmentFile } from '../format/names.ts';
import { loadSegment } from '../format/segment.ts';
import { compareMarks, hasSameUsers, isInSpan, type Mark, type UsersSpan } from '../format/users.ts';
import type { Period } from './periods.ts';
import { lastSegmentOf, type Snapshot, type Timeline } from './timeline.ts';

/** A job that works confirms the users more often than this. */
const silenceMs = 15_000;
const readsMax = 8;

/** Revisions and times for which no snapshot provably has the users and roles. */
export interface UsersGap {
  readonly firstRevision: number;
  readonly lastRevision: number;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly reason: string;
  /** The gap reaches the end of its period. */
  readonly isOpen: boolean;
}

/** Reads the spans whose users a usable snapshot has, in the order of their beginnings. This needs no key. */
export async function loadUsersSpans(store: BackupStore, timeline: Timeline): Promise<UsersSpan[]> {
  const { manifest, segments, snapshots } = timeline;
  const byNumber = segments.toSorted((a, b) => a.lastNumber - b.lastNumber);
  const lastOfJobs = [...new Map(byNumber.map((file) => [file.job, file])).values()];
  const users: UsersSpan[] = [];
  for (let i = 0; i < lastOfJobs.length; i += readsMax) {
    const found = await Promise.all(lastOfJobs.slice(i, i + readsMax).map((file) => spanIn(store, file)));
    users.push(...found.filter((span) => span !== undefined));
  }
  const hasDiverged = ({ job, revision }: Mark) =>
    manifest.diverged.some((other) => other.job === job && revision > other.after);
  return mergeManifests(manifest, { users })
    .users.filter((span) => !hasDiverged(span.until) && snapshots.some((snapshot) => isInSpan(snapshot, span)))
    .sort((a, b) => (a.from && b.from ? compareMarks(a.from, b.from) : Number(!b.from) - Number(!a.from)));
}

/** Returns each snapshot that has other users or roles than the snapshot before it. */
export const usersChangesOf = ({ snapshots }: Timeline): Snapshot[] =>
  snapshots.filter((one, i) => !hasSameUsers(one, snapshots[i - 1] ?? one));

/** A segment that cannot be read confirms nothing. */
async function spanIn(store: BackupStore, file: SegmentFile): Promise<UsersSpan | undefined> {
  try {
    return (await loadSegment(store, file)).header.users;
  } catch (error) {
    if (['backup/damaged', 'backup/not-found', 'backup/version'].some((code) => hasCode(error, code))) return undefined;
    throw error;
  }
}

/** The wall clock adds the time in which no job ran. If it is wrong, a restore only asks needlessly. */
const isLongAfter = (until: Mark, timeMs: number, runMs: number): boolean =>
  Math.max(timeMs - until.timeMs, runMs - until.runMs) > silenceMs;

/**
 * Tells whether a span has the users with which a revision ended. For the last revision of a period, these are the
 * users of the job's last poll.
 */
export function hasUsersOfRevision(span: UsersSpan, period: Period, revision: number): boolean {
  const { from, until, end } = span;
  if ((from?.revision ?? 0) > revision || until.revision < revision) return false;
  if (until.revision > revision) return true;
  if (revision < period.lastRevision || end !== undefined) return false;
  const [snapshot, segment] = [period.snapshots.at(-1), lastSegmentOf(period.segments)];
  if (snapshot !== undefined && !isInSpan(snapshot, span) && snapshot.runMs >= until.runMs) return false;
  if (segment === undefined || segment.runMs <= until.runMs) return true;
  return isSameProcess(until.job, segment.job) && !isLongAfter(until, segment.untilMs, segment.runMs);
}

/** Says why the users are unknown after a span, or without any span. */
export function reasonAfter(span: UsersSpan | undefined): string {
  if (span === undefined) return 'the backup has no record of their changes';
  if (span.end === 'changed') return 'they have changed';
  return span.end === 'denied' ? "the cluster has rejected the job's user or password" : 'no job has read them';
}

/**
 * Returns the times of a period without saved users. It leaves out the few seconds between two polls, at which only a
 * restore stops.
 */
export function usersGapsOf(period: Period, spans: readonly UsersSpan[]): UsersGap[] {
  const gaps: UsersGap[] = [];
  let before: UsersSpan | undefined;
  const add = (lastRevision: number, untilMs: number, isOpen: boolean) => {
    const until = before !== undefined && before.until.revision >= period.firstRevision ? before.until : undefined;
    const firstRevision = until?.revision ?? period.firstRevision;
    const fromMs = until?.timeMs ?? period.fromMs;
    const ends = { lastRevision: Math.max(firstRevision, lastRevision), untilMs: Math.max(fromMs, untilMs) };
    gaps.push({ firstRevision, fromMs, ...ends, reason: reasonAfter(before), isOpen });
  };
  for (const span of spans) {
    const { from } = span;
    if (from !== undefined && from.revision > period.lastRevision) break;
    if (from !== undefined && from.revision >= period.firstRevision && isGap(before, from, period)) {
      add(from.revision - 1, from.timeMs, false);
    }
    if (before === undefined || compareMarks(span.until, before.until) > 0) before = span;
  }
  const isConfirmed = spans.some((span) => hasUsersOfRevision(span, period, period.lastRevision));
  const runMs = lastSegmentOf(period.segments)?.runMs ?? 0;
  const isRecent =
    before !== undefined && before.end === undefined && !isLongAfter(before.until, period.untilMs, runMs);
  if (!isConfirmed && !isRecent) add(period.lastRevision, period.untilMs, true);
  return gaps;
}

function isGap(before: UsersSpan | undefined, from: Mark, { firstRevision }: Period): boolean {
  if (before === undefined) return from.revision > firstRevision;
  if (compareMarks(from, before.until) <= 0) return false;
  if (before.end === 'denied') return true;
  const hasRevisions = from.revision > Math.max(firstRevision, before.until.revision);
  return hasRevisions && isLongAfter(before.until, from.timeMs, from.runMs);
}
