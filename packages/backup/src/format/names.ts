/*
 * The names of the files tell enough to plan a restore and the retention, so that neither needs a key. Revisions have 16 digits, and times
 * are milliseconds since 1970.
 *
 *     20261226T045127Z-CLUSTER-RANDOM/snapshots/LOW-HIGH-TIME-USERS-JOB.db[.age]
 *                                    /changes/AFTER-LAST-FROM-UNTIL-JOB-FIRST-LAST.seg
 *                                    /hashes/REVISION-COMPACTED-TIME-HASH.hash
 */
import { formatTime } from '@quorate/infrastructure';
import type { StoredFile } from '../backup-store.ts';

export const folders = ['snapshots', 'changes', 'hashes'] as const;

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
  readonly job: string;
  /** A job numbers its segments. A merged one replaces all from its first number to its last one. */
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

export type SnapshotFile = StoredFile & SnapshotFields;
export type SegmentFile = StoredFile & SegmentFields;
export type HashFile = StoredFile & HashFields;

const timelinePattern = /^\d{8}T\d{6}Z-([0-9a-f]{1,16})-[0-9a-f]{8}$/;
const snapshotPattern = /\/snapshots\/(\d{16})-(\d{16})-(\d{1,15})-([0-9a-f]{8})-([0-9a-f]{8})\.db(\.age)?$/;
const segmentPattern = /\/changes\/(\d{16})-(\d{16})-(\d{1,15})-(\d{1,15})-([0-9a-f]{8})-(\d{1,15})-(\d{1,15})\.seg$/;
const hashPattern = /\/hashes\/(\d{16})-(\d{16})-(\d{1,15})-(\d{1,10})\.hash$/;

const padded = (revision: number): string => String(revision).padStart(16, '0');

export const hex32 = (value: number): string => value.toString(16).padStart(8, '0');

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
  return `${timeline}/changes/${[padded(after), padded(last), fromMs, untilMs, job, firstNumber, lastNumber].join('-')}.seg`;
}

export function hashName(timeline: string, { revision, compactRevision, timeMs, hash }: HashFields): string {
  return `${timeline}/hashes/${padded(revision)}-${padded(compactRevision)}-${timeMs}-${hash}.hash`;
}

export function parseSnapshot({ name, bytes }: StoredFile): SnapshotFile | undefined {
  const [found, low, high, timeMs, users = '', job = '', age] = snapshotPattern.exec(name) ?? [];
  if (found === undefined) return undefined;
  const isEncrypted = age !== undefined;
  return { name, bytes, low: Number(low), high: Number(high), timeMs: Number(timeMs), users, job, isEncrypted };
}

export function parseSegment({ name, bytes }: StoredFile): SegmentFile | undefined {
  const match = segmentPattern.exec(name);
  if (match === null) return undefined;
  const [, after = 0, last = 0, fromMs = 0, untilMs = 0, , firstNumber = 0, lastNumber = 0] = match.map(Number);
  return { name, bytes, after, last, fromMs, untilMs, job: match[5] as string, firstNumber, lastNumber };
}

export function parseHash({ name, bytes }: StoredFile): HashFile | undefined {
  const [found, revision = 0, compactRevision = 0, timeMs = 0, hash = 0] = hashPattern.exec(name)?.map(Number) ?? [];
  return found === undefined ? undefined : { name, bytes, revision, compactRevision, timeMs, hash };
}

/** Tells whether a job has chosen this name. */
export function isBackupName(name: string): boolean {
  const [timeline = '', ...rest] = name.split('/');
  if (rest.length !== 2 || clusterIdOf(timeline) === undefined) return false;
  return [snapshotPattern, segmentPattern, hashPattern].some((pattern) => pattern.test(name));
}
