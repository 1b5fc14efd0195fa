/*
 * The names of the files and the manifests tell enough to plan a restore and the retention, so that neither needs a
 * key. Revisions have 16 digits. Times are milliseconds since 1970 on the wall clock of the job. A run time has 15
 * digits: it counts the milliseconds for which jobs have written the timeline, on their monotonic clocks.
 *
 *     20261226T045127Z-CLUSTER-RANDOM/snapshots/LOW-HIGH-TIME-USERS-JOB.db[.age]
 *                                    /changes/AFTER-LAST-FROM-UNTIL-JOB-FIRSTRUN-LASTRUN.seg
 *                                    /hashes/REVISION-COMPACTED-TIME-HASH.hash
 *                                    /manifests/RUN-JOB.json
 *     restores/REVISION-BUMP-RESTORE-MEMBER.json
 */

import { formatTime } from '@quorate/text-formats';
import type { StoredFile } from '../backup-store.ts';
import { previewBuildRunMs } from './preview-builds.ts';

export const dataFolders = ['snapshots', 'changes', 'hashes'] as const;
export const restoresFolder = 'restores';

export interface SnapshotFields {
  /** etcd does not tell the revision of a snapshot. It is at least `low` and at most `high`. */
  readonly low: number;
  readonly high: number;
  readonly timeMs: number;
  /** It changes with the users and roles. */
  readonly users: string;
  readonly job: string;
  readonly isEncrypted: boolean;
}

export interface SegmentFields {
  /** The segment has the revisions after this one, up to `last`. It may have none. */
  readonly after: number;
  readonly last: number;
  /** The time of its first probe. */
  readonly fromMs: number;
  /** The cluster had no revision after `last` at this time. */
  readonly untilMs: number;
  /** A job has a random id, and adds one to it when its wall clock jumps. */
  readonly job: string;
  /** A job numbers its segments by the run time. A merged segment replaces all segments in its range of numbers. */
  readonly firstNumber: number;
  readonly lastNumber: number;
}

/** The response of the cluster to HashKV. */
export interface HashFields {
  readonly revision: number;
  /** It is 0 before the first compaction. */
  readonly compactRevision: number;
  readonly timeMs: number;
  readonly hash: number;
}

/** A member that was restored from the target. */
export interface RestoreFields {
  readonly revision: number;
  readonly bump: number;
  /** These checksums tell the restores and their members apart. */
  readonly restore: string;
  readonly member: string;
}

export type SnapshotFile = StoredFile & SnapshotFields;
/** The segments of preview builds have {@link previewBuildRunMs}. */
export type SegmentFile = StoredFile & SegmentFields & { readonly runMs: number };
export type ManifestFile = StoredFile & { readonly runMs: number };
export type HashFile = StoredFile & HashFields;

const timelinePattern = /^\d{8}T\d{6}Z-([0-9a-f]{1,16})-[0-9a-f]{8}$/;
const snapshotPattern = /\/snapshots\/(\d{16})-(\d{16})-(\d{1,15})-([0-9a-f]{8})-([0-9a-f]{8})\.db(\.age)?$/;
const segmentPattern = /\/changes\/(\d{16})-(\d{16})-(\d{1,15})-(\d{1,15})-([0-9a-f]{8})-(\d{1,15})-(\d{1,15})\.seg$/;
const hashPattern = /\/hashes\/(\d{16})-(\d{16})-(\d{1,15})-(\d{1,10})\.hash$/;
const manifestPattern = /\/manifests\/(\d{15})-[0-9a-f]{8}\.json$/;
const restorePattern = /^restores\/(\d{1,16})-(\d{1,16})-([0-9a-f]{8})-([0-9a-f]{8})\.json$/;
const runDigits = 15;
/** The ids of one process differ by less than this. */
const jumpsMax = 2 ** 20;

const paddedRun = (runMs: number): string => String(runMs).padStart(runDigits, '0');
const padded = (revision: number): string => String(revision).padStart(16, '0');

export const hex32 = (value: number): string => value.toString(16).padStart(8, '0');

/** Returns the name of a file without its folders, as the flags of a restore take it. */
export const baseNameOf = ({ name }: { readonly name: string }): string => name.slice(name.lastIndexOf('/') + 1);

/** Tells whether two ids are those of one process, the second one the same or after jumps of its clock. */
export const isSameProcess = (first: string, second: string): boolean =>
  (Number.parseInt(second, 16) - Number.parseInt(first, 16)) >>> 0 < jumpsMax;

export function timelineName(wallMs: number, clusterId: string, random: number): string {
  return `${formatTime(wallMs - (wallMs % 1000)).replace(/[-:]/g, '')}-${clusterId}-${hex32(random)}`;
}

/** @returns undefined if the name is not that of a timeline */
export const clusterIdOf = (timeline: string): string | undefined => timelinePattern.exec(timeline)?.[1];

export function snapshotName(timeline: string, { low, high, timeMs, users, job, isEncrypted }: SnapshotFields): string {
  return `${timeline}/snapshots/${padded(low)}-${padded(high)}-${timeMs}-${users}-${job}.db${isEncrypted ? '.age' : ''}`;
}

export function segmentName(timeline: string, fields: SegmentFields): string {
  const { after, last, fromMs, untilMs, job, firstNumber, lastNumber } = fields;
  const parts = [padded(after), padded(last), fromMs, untilMs, job, paddedRun(firstNumber), paddedRun(lastNumber)];
  return `${timeline}/changes/${parts.join('-')}.seg`;
}

export function hashName(timeline: string, { revision, compactRevision, timeMs, hash }: HashFields): string {
  return `${timeline}/hashes/${padded(revision)}-${padded(compactRevision)}-${timeMs}-${hash}.hash`;
}

export const manifestName = (timeline: string, runMs: number, job: string): string =>
  `${timeline}/manifests/${paddedRun(runMs)}-${job}.json`;

export function parseSnapshot(file: StoredFile): SnapshotFile | undefined {
  const [found, low, high, timeMs, users = '', job = '', age] = snapshotPattern.exec(file.name) ?? [];
  if (found === undefined) return undefined;
  const isEncrypted = age !== undefined;
  return { ...file, low: Number(low), high: Number(high), timeMs: Number(timeMs), users, job, isEncrypted };
}

export function parseSegment(file: StoredFile): SegmentFile | undefined {
  const match = segmentPattern.exec(file.name);
  if (match === null) return undefined;
  const [, after = 0, last = 0, fromMs = 0, untilMs = 0, , firstNumber = 0, lastNumber = 0] = match.map(Number);
  const runMs = match[7]?.length === runDigits ? lastNumber : previewBuildRunMs;
  return { ...file, after, last, fromMs, untilMs, job: match[5] as string, firstNumber, lastNumber, runMs };
}

export function parseHash(file: StoredFile): HashFile | undefined {
  const [found, revision = 0, compactRevision = 0, timeMs = 0, hash = 0] =
    hashPattern.exec(file.name)?.map(Number) ?? [];
  return found === undefined ? undefined : { ...file, revision, compactRevision, timeMs, hash };
}

export function parseManifestName(file: StoredFile): ManifestFile | undefined {
  const runMs = manifestPattern.exec(file.name)?.[1];
  return runMs === undefined ? undefined : { ...file, runMs: Number(runMs) };
}

export function parseRestore({ name }: StoredFile): RestoreFields | undefined {
  const [found, revision, bump, restore = '', member = ''] = restorePattern.exec(name) ?? [];
  return found === undefined ? undefined : { revision: Number(revision), bump: Number(bump), restore, member };
}

/** Tells whether a job or a restore has chosen this name. */
export function isBackupName(name: string): boolean {
  const [timeline = '', ...rest] = name.split('/');
  if (rest.length !== 2 || clusterIdOf(timeline) === undefined) return restorePattern.test(name);
  return [snapshotPattern, segmentPattern, hashPattern, manifestPattern].some((pattern) => pattern.test(name));
}
