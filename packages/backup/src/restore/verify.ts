import { CodedError, hasCode, messageOf } from '@quorate/base';
import { Database } from '@quorate/bbolt';
import { hashKeys } from '@quorate/state-machine';
import { type Gap, gapsOf, lostFilesOf, segmentProblems } from '../catalog/gaps.ts';
import { type Period, periodsOf } from '../catalog/periods.ts';
import { Succession } from '../catalog/succession.ts';
import type { Snapshot, Timeline } from '../catalog/timeline.ts';
import { damaged } from '../errors.ts';
import { isTrustedHash } from '../format/hash.ts';
import type { HashFile, SnapshotFile } from '../format/names.ts';
import type { RestoreDeps } from './contract.ts';
import { replay } from './replay.ts';
import { withStore } from './with-store.ts';
import { writeDatabase } from './write-database.ts';

export interface Verdict extends Omit<Gap, 'problem'> {
  /** The revision at which the hash was compared. Without it only checksums were. */
  readonly hashRevision?: number;
  readonly problem?: string;
  /** A doubt that the check could not settle. */
  readonly warning?: string;
}

/**
 * Restores snapshots into the file at `path`, compares each with the last hash that the cluster gave after it, and
 * reads the segments up to the next one. It also reports the revisions that the timelines have lost.
 * @param isAll checks everything, not only the newest snapshot of the latest timelines
 */
export async function* verify(
  deps: RestoreDeps,
  timelines: readonly Timeline[],
  isAll: boolean,
  path: string,
): AsyncGenerator<Verdict> {
  const succession = new Succession(timelines);
  for (const timeline of isAll ? succession.timelines : succession.latest) {
    const periods = periodsOf(timeline);
    const { stored, hashes, lostSnapshots } = timeline;
    const hadSnapshot = stored.snapshots.length + hashes.length + lostSnapshots.length > 0;
    // A job that was stopped during its first snapshot has lost nothing.
    if (!hadSnapshot && !succession.latest.includes(timeline)) continue;
    const losses = [...gapsOf(timeline, periods), ...lostFilesOf(timeline, periods)];
    yield* losses.filter((gap) => periods.length === 0 || !isAheadOfSegments(timeline, gap));
    const trusted: HashFile[] = [];
    for (const hash of hashes) if (await isTrustedHash(deps.store, timeline.manifest, hash)) trusted.push(hash);
    for (const period of isAll ? periods : periods.slice(-1)) {
      for (const [i, snapshot] of period.snapshots.entries()) {
        const next = period.snapshots[i + 1];
        if (isAll || next === undefined) yield await verifySnapshot(deps, { period, snapshot, next, trusted }, path);
      }
    }
  }
}

/** A running job may save a snapshot before the segments that lead to it. It saves a hash only after them. */
function isAheadOfSegments(
  { stored, snapshots, hashes }: Timeline,
  { firstRevision, lastRevision, problem }: Gap,
): boolean {
  if (!segmentProblems.some((one) => one === problem) || stored.segments.some(({ last }) => last >= firstRevision))
    return false;
  return snapshots.some(({ high }) => high >= lastRevision) && hashes.every(({ revision }) => revision < firstRevision);
}

interface Subject {
  readonly period: Period;
  readonly snapshot: Snapshot;
  readonly next: Snapshot | undefined;
  readonly trusted: readonly HashFile[];
}

async function verifySnapshot(
  deps: RestoreDeps,
  { period, snapshot, next, trusted }: Subject,
  path: string,
): Promise<Verdict> {
  const lastRevision = next?.high ?? period.lastRevision;
  const range = { timeline: period.timeline.id, firstRevision: snapshot.high, lastRevision };
  const later = trusted.filter(({ revision }) => revision >= snapshot.high && revision <= period.lastRevision);
  // The hash of a sound member shows whether a suspect snapshot is older than the corruption.
  const hash =
    later.findLast(({ revision }) => revision <= lastRevision) ?? (snapshot.isSuspect ? later[0] : undefined);
  const revision = hash?.revision ?? snapshot.high;
  try {
    await writeDatabase(deps, { period, snapshot, revision }, path);
    await checkStructure(deps, snapshot, path);
    const isCompared = hash !== undefined && (await compareHash(deps, hash, path));
    // The first of them has ended the restore above, so that the check of their continuity leaves no place out.
    const rest = period.segments.filter(({ after, last }) => last >= revision && after <= lastRevision);
    await replay(deps, rest, { change() {} });
    if (isCompared) return { ...range, hashRevision: revision };
    return snapshot.isSuspect ? { ...range, warning: 'their member had a CORRUPT alarm later' } : range;
  } catch (error) {
    if (!['backup/damaged', 'backup/diverged', 'backup/hash'].some((code) => hasCode(error, code))) throw error;
    const cause =
      snapshot.isSuspect && hasCode(error, 'backup/hash') ? 'the snapshot is that of a corrupt member: ' : '';
    return { ...range, problem: cause + messageOf(error) };
  }
}

async function checkStructure(deps: RestoreDeps, { name }: SnapshotFile, path: string): Promise<void> {
  const database = await Database.open(deps, path, { readOnly: true });
  const { errors } = await database.check().finally(() => database.close());
  if (errors.length > 0) throw damaged(name, errors[0] as string);
}

/**
 * The hash depends on the compacted revision, so the database is compacted as the member's was.
 * @returns false if the snapshot is compacted further @throws CodedError backup/hash
 */
async function compareHash(
  deps: RestoreDeps,
  { revision, compactRevision, hash }: HashFile,
  path: string,
): Promise<boolean> {
  const own = await withStore(deps, path, async (store) => {
    if (store.compactRevision > compactRevision) return undefined;
    if (compactRevision > 0) await store.compact(compactRevision).physical;
    // With a revision, the store could return the hash that it has computed before the compaction.
    return hashKeys(store, 0);
  });
  if (own === undefined) return false;
  if (typeof own !== 'string' && (own.hash === hash || own.otherHash === hash)) return true;
  const found = typeof own === 'string' ? own : own.hash;
  throw new CodedError(
    'backup/hash',
    `the hash at revision ${revision} is ${found}, but that of the cluster was ${hash}`,
  );
}
