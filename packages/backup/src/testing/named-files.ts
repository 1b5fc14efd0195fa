import type { StoredFile } from '../backup-store.ts';
import { type Period, periodsOf } from '../catalog/periods.ts';
import { type Timeline, timelineOf } from '../catalog/timeline.ts';
import { emptyManifest, type Manifest, type SnapshotEntry } from '../format/manifest.ts';
import {
  hashName,
  type SegmentFields,
  type SnapshotFields,
  segmentName,
  snapshotName,
  timelineName,
} from '../format/names.ts';
import type { Mark } from '../format/users.ts';

// These files have only names. By default, revision N has happened after N seconds of the wall clock and the run time.

export const timelineId = timelineName(0, 'a', 1);
/** `jumped` is the id of the first job after a jump of its clock. */
export const jobs = { first: '10000000', jumped: '10000001', second: '20000000', third: '30000000' } as const;

export type NamedFile = StoredFile & { readonly entry?: SnapshotEntry };

export function segment(after: number, last: number, more: Partial<SegmentFields> = {}): NamedFile {
  const { untilMs = last * 1000, lastNumber = untilMs } = more;
  const usual = { after, last, fromMs: after * 1000, untilMs, job: jobs.first, firstNumber: lastNumber, lastNumber };
  return { name: segmentName(timelineId, { ...usual, ...more }), bytes: 1 };
}

/** A preview build has counted its segments. */
export function previewBuildSegment(after: number, last: number, more: Partial<SegmentFields> = {}): NamedFile {
  const { name } = segment(after, last, { lastNumber: last, ...more });
  return { name: name.replace(/-0+(\d+)-0+(\d+)\.seg$/, '-$1-$2.seg'), bytes: 1 };
}

export function snapshot(high: number, more: Partial<SnapshotFields & SnapshotEntry> = {}): NamedFile {
  const { timeMs = high * 1000, runMs = timeMs, members = ['1'], span } = more;
  const usual = { low: high, high, timeMs, users: '0000000a', job: jobs.first, isEncrypted: false };
  const name = snapshotName(timelineId, { ...usual, ...more });
  return { name, bytes: 1, entry: { name, high, runMs, bytes: 1, members, span } };
}

export const hash = (revision: number, compactRevision = 0, timeMs = revision * 1000): NamedFile => ({
  name: hashName(timelineId, { revision, compactRevision, timeMs, hash: 1 }),
  bytes: 1,
});

export const mark = (revision: number, timeMs = revision * 1000, more: Partial<Mark> = {}): Mark => ({
  revision,
  timeMs,
  runMs: timeMs,
  job: jobs.first,
  ...more,
});

/** The manifest has the entries of the snapshots, unless the change replaces them. */
export function timelineWith(files: readonly NamedFile[], change: Partial<Manifest> = {}, id = timelineId): Timeline {
  const snapshots = files.flatMap(({ entry }) => entry ?? []);
  return timelineOf(id, files, { ...emptyManifest, snapshots, ...change });
}

export const periodWith = (...files: readonly NamedFile[]): Period => periodsOf(timelineWith(files))[0] as Period;
