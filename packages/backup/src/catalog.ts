import type { BackupStore, StoredFile } from './backup-store.ts';
import {
  clusterIdOf,
  folders,
  type HashFile,
  parseHash,
  parseSegment,
  parseSnapshot,
  type SegmentFile,
  type SnapshotFile,
} from './format/names.ts';

/** The files of one history of one cluster. A revision has the same meaning in all of them. */
export interface Timeline {
  readonly id: string;
  readonly clusterId: string;
  /** The oldest is the first, as in the other lists. */
  readonly snapshots: readonly SnapshotFile[];
  /** Those of two jobs may overlap. */
  readonly segments: readonly SegmentFile[];
  readonly hashes: readonly HashFile[];
  /** A merged segment has the content of these. */
  readonly replaced: readonly { readonly file: SegmentFile; readonly by: SegmentFile }[];
}

/** Revisions and times, with both ends. */
export interface Span {
  readonly firstRevision: number;
  readonly lastRevision: number;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** A span in which every revision can be restored. */
export interface Period extends Span {
  readonly timeline: Timeline;
  readonly snapshots: readonly SnapshotFile[];
  readonly segments: readonly SegmentFile[];
}

/** Lists the timelines of a target, the oldest first. It ignores foreign files, and those in `excluded`. */
export async function loadCatalog(store: BackupStore, excluded?: ReadonlySet<string>): Promise<Timeline[]> {
  const timelines: Timeline[] = [];
  for (const id of (await store.list('')).folders.filter((name) => clusterIdOf(name) !== undefined).sort()) {
    const lists = await Promise.all(folders.map((folder) => store.list(`${id}/${folder}`)));
    const files = lists.flatMap((list) => list.files).filter(({ name }) => !excluded?.has(name));
    const timeline = timelineOf(id, files);
    if (timeline.snapshots.length + timeline.segments.length + timeline.hashes.length > 0) timelines.push(timeline);
  }
  return timelines;
}

export function timelineOf(id: string, files: readonly StoredFile[]): Timeline {
  const parse = <File>(parser: (file: StoredFile) => File | undefined) => files.flatMap((file) => parser(file) ?? []);
  const byNumber = parse(parseSegment).sort((a, b) => a.firstNumber - b.firstNumber || b.lastNumber - a.lastNumber);
  const segments: SegmentFile[] = [];
  const replaced: { file: SegmentFile; by: SegmentFile }[] = [];
  const lastOfJob = new Map<string, SegmentFile>();
  for (const file of byNumber) {
    const by = lastOfJob.get(file.job);
    if (by !== undefined && by.lastNumber >= file.lastNumber) replaced.push({ file, by });
    else {
      segments.push(file);
      lastOfJob.set(file.job, file);
    }
  }
  return {
    id,
    clusterId: clusterIdOf(id) ?? '',
    snapshots: parse(parseSnapshot).sort((a, b) => a.high - b.high || a.timeMs - b.timeMs),
    segments: segments.sort((a, b) => a.after - b.after || a.last - b.last || a.untilMs - b.untilMs),
    hashes: parse(parseHash).sort((a, b) => a.revision - b.revision || a.timeMs - b.timeMs),
    replaced,
  };
}

/** Segments without a gap between them. */
interface Run {
  readonly after: number;
  last: number;
  untilMs: number;
  readonly segments: SegmentFile[];
  readonly snapshots: SnapshotFile[];
}

/** Returns what can be restored, in the order of the revisions. */
export function periodsOf(timeline: Timeline): Period[] {
  const runs: Run[] = [];
  for (const segment of timeline.segments) {
    const { after, last, untilMs } = segment;
    const run = runs.at(-1);
    if (run === undefined || after > run.last) runs.push({ after, last, untilMs, segments: [segment], snapshots: [] });
    else {
      run.last = Math.max(run.last, last);
      run.untilMs = Math.max(run.untilMs, untilMs);
      run.segments.push(segment);
    }
  }
  for (const snapshot of timeline.snapshots) {
    const { low, high } = snapshot;
    const run = runs.find(({ after, last }) => after <= low && high <= last);
    if (run !== undefined) run.snapshots.push(snapshot);
    else if (low === high) runs.push({ after: low, last: low, untilMs: 0, segments: [], snapshots: [snapshot] });
  }
  const periods = runs.flatMap(({ last, untilMs, segments, snapshots }): Period[] => {
    const [first] = snapshots;
    if (first === undefined) return [];
    const times = { fromMs: first.timeMs, untilMs: Math.max(untilMs, ...snapshots.map(({ timeMs }) => timeMs)) };
    return [{ timeline, firstRevision: first.high, lastRevision: last, ...times, snapshots, segments }];
  });
  return periods.sort((a, b) => a.firstRevision - b.firstRevision);
}

/** Returns all that the files of a timeline tell of, whether it can be restored or not. */
export function spanOf({ snapshots, segments, hashes }: Timeline): Span {
  const span = { firstRevision: Infinity, lastRevision: 0, fromMs: Infinity, untilMs: 0 };
  const add = (first: number, last: number, fromMs: number, untilMs: number) => {
    span.firstRevision = Math.min(span.firstRevision, first);
    span.lastRevision = Math.max(span.lastRevision, last);
    span.fromMs = Math.min(span.fromMs, fromMs);
    span.untilMs = Math.max(span.untilMs, untilMs);
  };
  for (const { low, timeMs } of snapshots) add(low, low, timeMs, timeMs);
  for (const { after, last, fromMs, untilMs } of segments) add(after, last, fromMs, untilMs);
  for (const { revision, timeMs } of hashes) add(revision, revision, timeMs, timeMs);
  return span;
}

/** Returns the timeline that was written last. */
export function newestOf(timelines: readonly Timeline[]): Timeline | undefined {
  const ends = timelines.map((timeline) => ({ timeline, untilMs: spanOf(timeline).untilMs }));
  return ends.sort((a, b) => a.untilMs - b.untilMs).at(-1)?.timeline;
}
