import { CodedError, hasCode, messageOf } from '@quorate/base';
import { Database } from '@quorate/bbolt';
import { hashKeys } from '@quorate/state-machine';
import { newestOf, type Period, periodsOf, spanOf, type Timeline } from '../catalog.ts';
import { damaged } from '../errors.ts';
import type { HashFile, SnapshotFile } from '../format/names.ts';
import type { RestoreDeps } from './contract.ts';
import { replay } from './replay.ts';
import { withStore } from './with-store.ts';
import { writeDatabase } from './write-database.ts';

export interface Verdict {
  readonly timeline: string;
  readonly firstRevision: number;
  readonly lastRevision: number;
  /** The revision at which the hash was compared. Without it only checksums were. */
  readonly hashRevision?: number;
  readonly problem?: string;
}

/**
 * Restores snapshots into the file at `path`, compares each with the last hash that the cluster gave after it, and reads the segments up to
 * the next one. It also reports the revisions that the timelines have lost.
 * @param isAll checks everything, not only the newest snapshot
 */
export async function* verify(
  deps: RestoreDeps,
  timelines: readonly Timeline[],
  isAll: boolean,
  path: string,
): AsyncGenerator<Verdict> {
  const newest = newestOf(timelines);
  for (const timeline of timelines.filter((one) => isAll || one === newest)) {
    const periods = periodsOf(timeline);
    // A job that was stopped during its first snapshot has lost nothing.
    if (timeline !== newest && timeline.snapshots.length + timeline.hashes.length === 0) continue;
    yield* gapsOf(timeline, periods);
    for (const [i, { firstRevision: revision }] of periods.entries()) {
      if (periods[i - 1]?.lastRevision !== revision - 1) continue;
      const problem = 'a segment is missing, and only a snapshot has this revision';
      yield { timeline: timeline.id, firstRevision: revision, lastRevision: revision, problem };
    }
    for (const period of isAll ? periods : periods.slice(-1)) {
      for (const [i, snapshot] of period.snapshots.entries()) {
        const next = period.snapshots[i + 1];
        if (isAll || next === undefined) yield await verifySnapshot(deps, period, snapshot, next, path);
      }
    }
  }
}

/** Returns the revisions after the first snapshot that no period has. */
export function gapsOf(timeline: Timeline, periods: readonly Period[]): Verdict[] {
  const span = spanOf(timeline);
  if (periods.length === 0) {
    const { firstRevision, lastRevision } = span;
    return [{ timeline: timeline.id, firstRevision, lastRevision, problem: 'there is no usable snapshot' }];
  }
  const starts = [...periods.map(({ firstRevision }) => firstRevision), span.lastRevision + 1];
  const ends = [(timeline.snapshots[0]?.high ?? 0) - 1, ...periods.map(({ lastRevision }) => lastRevision)];
  return starts.flatMap((start, i) => {
    const [firstRevision, lastRevision] = [(ends[i] as number) + 1, start - 1];
    if (firstRevision > lastRevision) return [];
    return [{ timeline: timeline.id, firstRevision, lastRevision, problem: 'a segment is missing' }];
  });
}

async function verifySnapshot(
  deps: RestoreDeps,
  period: Period,
  snapshot: SnapshotFile,
  next: SnapshotFile | undefined,
  path: string,
): Promise<Verdict> {
  const lastRevision = next?.high ?? period.lastRevision;
  const range = { timeline: period.timeline.id, firstRevision: snapshot.high, lastRevision };
  const hash = period.timeline.hashes.findLast(
    ({ revision, timeMs }) => timeMs >= snapshot.timeMs && revision >= snapshot.high && revision <= lastRevision,
  );
  const revision = hash?.revision ?? snapshot.high;
  try {
    await writeDatabase(deps, { period, snapshot, revision }, path);
    await checkStructure(deps, snapshot, path);
    if (hash !== undefined) await compareHash(deps, hash, path);
    // The first of them has ended the restore above, so that the check of their continuity leaves no place out.
    const rest = period.segments.filter(({ after, last }) => last >= revision && after <= lastRevision);
    await replay(deps, rest, { change() {} });
    return hash === undefined ? range : { ...range, hashRevision: revision };
  } catch (error) {
    if (!['backup/damaged', 'backup/diverged', 'backup/hash'].some((code) => hasCode(error, code))) throw error;
    return { ...range, problem: messageOf(error) };
  }
}

async function checkStructure(deps: RestoreDeps, { name }: SnapshotFile, path: string): Promise<void> {
  const database = await Database.open(deps, path, { readOnly: true });
  const { errors } = await database.check().finally(() => database.close());
  if (errors.length > 0) throw damaged(name, errors[0] as string);
}

/** The hash depends on the compacted revision, so the database is compacted as the member's was. */
async function compareHash(
  deps: RestoreDeps,
  { revision, compactRevision, hash }: HashFile,
  path: string,
): Promise<void> {
  const own = await withStore(deps, path, async (store) => {
    if (compactRevision > 0) await store.compact(compactRevision).physical;
    // With a revision, the store could return the hash that it has computed before the compaction.
    return hashKeys(store, 0);
  });
  if (typeof own !== 'string' && (own.hash === hash || own.otherHash === hash)) return;
  const found = typeof own === 'string' ? own : own.hash;
  throw new CodedError(
    'backup/hash',
    `the hash at revision ${revision} is ${found}, but that of the cluster was ${hash}`,
  );
}
