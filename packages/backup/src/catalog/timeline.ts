import type { History } from '@quorate/api';
import type { StoredFile } from '../backup-store.ts';
import { comparePlaces, emptyManifest, isSuspect, type Manifest } from '../format/manifest.ts';
import {
  clusterIdOf,
  type HashFile,
  type ManifestFile,
  parseHash,
  parseManifestName,
  parseSegment,
  parseSnapshot,
  type SegmentFile,
  type SnapshotFile,
} from '../format/names.ts';

export interface Snapshot extends SnapshotFile {
  /** It is Infinity until a job has entered the snapshot in the manifest. */
  readonly runMs: number;
  /** Its member had a CORRUPT alarm later. */
  readonly isSuspect: boolean;
  /** The id of the span whose users it has. */
  readonly span?: string | undefined;
}

/** The files of one history of one cluster. A revision has the same meaning in all of them. */
export interface Timeline {
  readonly id: string;
  readonly clusterId: string;
  readonly manifest: Manifest;
  readonly manifestFiles: readonly ManifestFile[];
  /** A restore can use these. The oldest is the first, as in the other lists. */
  readonly snapshots: readonly Snapshot[];
  /** Those of two jobs may overlap. */
  readonly segments: readonly SegmentFile[];
  readonly hashes: readonly HashFile[];
  /** A merged segment has the content of these. */
  readonly replaced: readonly { readonly file: SegmentFile; readonly by: SegmentFile }[];
  /** The timeline should have these, but a restore cannot use them. */
  readonly lostSnapshots: readonly (Snapshot & { readonly reason: string; readonly isMissing: boolean })[];
  /** All that the target holds, usable or not. */
  readonly stored: { readonly snapshots: readonly Snapshot[]; readonly segments: readonly SegmentFile[] };
  /** The latest run time in its names. It is 0 if only preview builds have written the timeline. */
  readonly runMs: number;
}

/** The wall clock decides only between the segments of preview builds. */
const comparePreviewBuildEnds = (a: SegmentFile, b: SegmentFile): number => a.untilMs - b.untilMs;

/** Orders segments by their ends. */
export const compareEnds = (a: SegmentFile, b: SegmentFile): number =>
  a.last - b.last || a.runMs - b.runMs || comparePreviewBuildEnds(a, b);

export const compareSnapshots = (a: Snapshot, b: Snapshot): number => comparePlaces(a, b) || a.timeMs - b.timeMs;

export const lastSegmentOf = (segments: readonly SegmentFile[]): SegmentFile | undefined =>
  segments.reduce<SegmentFile | undefined>((a, b) => (a !== undefined && compareEnds(a, b) > 0 ? a : b), undefined);

/** A job that was killed at once leaves only a manifest. */
export const hasData = ({ stored, hashes }: Timeline): boolean =>
  stored.snapshots.length + stored.segments.length + hashes.length > 0;

/**
 * Sorts the files of a timeline, and ignores foreign ones.
 * @param damaged the names of files that a restore has found unusable
 */
export function timelineOf(
  id: string,
  files: readonly StoredFile[],
  manifest = emptyManifest,
  damaged: ReadonlySet<string> = new Set(),
): Timeline {
  const parse = <File>(parser: (file: StoredFile) => File | undefined) => files.flatMap((file) => parser(file) ?? []);
  const entries = new Map(manifest.snapshots.map((entry) => [entry.name, entry]));
  const placed = (file: SnapshotFile): Snapshot => {
    const { runMs = Infinity, members = [], span } = entries.get(file.name) ?? {};
    return { ...file, runMs, span, isSuspect: isSuspect(manifest, members, entries.has(file.name) ? runMs : 0) };
  };
  const belongs = (job: string, revision: number) =>
    !manifest.diverged.some((other) => other.job === job && revision > other.after);
  const problemOf = ({ name, bytes, isArchived }: StoredFile) => {
    if (isArchived) return 'is archived';
    return damaged.has(name) || bytes !== (entries.get(name)?.bytes ?? bytes) ? 'is damaged' : undefined;
  };
  const stored = { snapshots: parse(parseSnapshot).map(placed).sort(compareSnapshots), segments: parse(parseSegment) };
  const names = new Set(stored.snapshots.map(({ name }) => name));
  const missing = manifest.snapshots.flatMap(({ name, bytes }) =>
    names.has(name) ? [] : (parseSnapshot({ name, bytes }) ?? []),
  );
  const lostSnapshots = [...stored.snapshots, ...missing.map(placed)].sort(compareSnapshots).flatMap((snapshot) => {
    const isMissing = !names.has(snapshot.name);
    const reason = isMissing ? 'is missing' : problemOf(snapshot);
    const isExpected = comparePlaces(snapshot, manifest.keptFrom) >= 0 && belongs(snapshot.job, snapshot.high);
    return reason !== undefined && isExpected ? [{ ...snapshot, reason, isMissing }] : [];
  });
  const manifestFiles = parse(parseManifestName);
  return {
    id,
    clusterId: clusterIdOf(id) ?? '',
    manifest,
    manifestFiles,
    snapshots: stored.snapshots.filter((file) => problemOf(file) === undefined && belongs(file.job, file.high)),
    ...withoutReplaced(stored.segments.filter((file) => problemOf(file) === undefined && belongs(file.job, file.last))),
    hashes: parse(parseHash).sort(
      (a, b) => a.revision - b.revision || a.compactRevision - b.compactRevision || a.timeMs - b.timeMs,
    ),
    lostSnapshots,
    stored,
    runMs: [...stored.segments, ...manifestFiles].reduce((ms, { runMs }) => Math.max(ms, runMs), 0),
  };
}

/** Returns the timeline as it is when its archived files are brought back. @param damaged see {@link timelineOf} */
export function withArchivedFiles(
  { id, stored, hashes, manifestFiles, manifest }: Timeline,
  damaged?: ReadonlySet<string>,
): Timeline {
  const files = [...stored.snapshots, ...stored.segments, ...hashes, ...manifestFiles];
  return timelineOf(
    id,
    files.map(({ name, bytes }) => ({ name, bytes })),
    manifest,
    damaged,
  );
}

function withoutReplaced(all: SegmentFile[]): Pick<Timeline, 'segments' | 'replaced'> {
  const segments: SegmentFile[] = [];
  const replaced: { file: SegmentFile; by: SegmentFile }[] = [];
  const lastOfJob = new Map<string, SegmentFile>();
  for (const file of all.sort((a, b) => a.firstNumber - b.firstNumber || b.lastNumber - a.lastNumber)) {
    const by = lastOfJob.get(file.job);
    if (by !== undefined && by.lastNumber >= file.lastNumber) replaced.push({ file, by });
    else {
      segments.push(file);
      lastOfJob.set(file.job, file);
    }
  }
  return { segments: segments.sort((a, b) => a.after - b.after || compareEnds(a, b)), replaced };
}

/** Returns what a timeline has recorded about its cluster. */
export const historyOfTimeline = ({ clusterId, manifest }: Pick<Timeline, 'clusterId' | 'manifest'>): History => ({
  clusterId,
  instance: manifest.instance,
  descent: manifest.descent,
});
