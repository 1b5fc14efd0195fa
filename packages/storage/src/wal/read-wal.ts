import { assert, findDamage, hasCode, messageOf } from '@quorate/base';
import { copyFile } from '../backup-file.ts';
import type { DataDirectoryLayout } from '../datadir/layout.ts';
import { decodeEntry, decodeHardState, decodeWalMetadata, decodeWalSnapshot } from './raft-codec.ts';
import { RecordType } from './record-encoder.ts';
import { type ReadEnd, RecordReader, type RecordView } from './record-reader.ts';
import { searchSegment } from './segment-name.ts';
import {
  type Entry,
  emptyHardState,
  type HardState,
  type WalDeps,
  type WalMetadata,
  type WalSnapshot,
} from './types.ts';
import {
  ContentCollector,
  closeAll,
  collect,
  dataOf,
  listSegments,
  openSegments,
  selectSegments,
  type WalContent,
} from './wal-content.ts';
import { walError } from './wal-error.ts';

type ReadDeps = Pick<WalDeps, 'disk' | 'clock' | 'logger'>;

/** The copy of a torn segment takes no more than this fraction of the free space. */
const copyShareMax = 1 / 4;

/** Tells whether the directory contains a log: at least one name ends in `.wal`. */
export async function walExists({ disk }: Pick<WalDeps, 'disk'>, directory: string): Promise<boolean> {
  if (!(await disk.exists(directory))) return false;
  return (await disk.list(directory)).some((name) => name.endsWith('.wal'));
}

/**
 * Tells whether a member has used the directory before: a log exists. The configured initial cluster is ignored then.
 */
export function hasMemberData(deps: Pick<WalDeps, 'disk'>, layout: DataDirectoryLayout): Promise<boolean> {
  return walExists(deps, layout.wal);
}

/**
 * Reads the log after `snapshot` without locking or changing it, even while a member writes it. The log ends at a torn
 * record.
 * @throws WalError also `wal/snapshot-not-found`
 */
export async function readWal(deps: ReadDeps, directory: string, snapshot: WalSnapshot): Promise<WalContent> {
  const segments = await selectSegments(deps, directory, snapshot.index);
  const files = await openSegments(deps.disk, directory, segments);
  try {
    const collector = new ContentCollector(snapshot);
    const end = await collect(files, deps.clock, collector);
    throwIfDamaged(end);
    if (!collector.snapshotFound) throw walError('wal/snapshot-not-found', 'wal: snapshot not found');
    return collector;
  } finally {
    await closeAll(files);
  }
}

/** A record of the log. Checksums are not visible. */
export type WalRecord =
  | { readonly kind: 'metadata'; readonly metadata: WalMetadata }
  | { readonly kind: 'entry'; readonly entry: Entry }
  | { readonly kind: 'state'; readonly state: HardState }
  | { readonly kind: 'snapshot'; readonly snapshot: WalSnapshot };

/**
 * Visits the records in the order in which they were written, from the last segment on that begins at or before
 * `fromIndex`. An entry replaces all earlier entries with the same or a higher index.
 * @param pause is called every few milliseconds. The reader continues when the promise resolves.
 * @throws WalError after all records before the damage. With `wal/unexpected-eof` the end of the log is torn, as a
 * crash can leave it.
 */
export async function visitWal(
  deps: ReadDeps,
  directory: string,
  fromIndex: number,
  visit: (record: WalRecord) => void,
  pause?: () => Promise<void>,
): Promise<void> {
  const segments = await listSegments(deps, directory);
  const files = await openSegments(
    deps.disk,
    directory,
    segments.slice(Math.max(0, searchSegment(segments, fromIndex))),
  );
  const visitView = (view: RecordView): void => {
    const record = recordOf(view);
    if (record !== undefined) visit(record);
  };
  try {
    const { error } = await new RecordReader(files, deps.clock).readAll(visitView, pause);
    if (error !== undefined) throw error;
  } finally {
    await closeAll(files);
  }
}

/**
 * Returns the entries after an index as far as they can be read without a gap, and the reason if that is not the end of
 * the log.
 */
export async function salvageEntries(
  deps: ReadDeps,
  directory: string,
  index: number,
): Promise<{ readonly entries: readonly Entry[]; readonly damage?: string }> {
  const entries: Entry[] = [];
  const visit = (view: RecordView): void => {
    if (view.type !== RecordType.entry) return;
    const entry = decodeEntry(view.bytes, view.start, view.end);
    const offset = entry.index - index - 1;
    if (offset > entries.length) throw walError('wal/corrupt', `the entries before ${entry.index} are missing`);
    entries.length = Math.max(0, offset);
    if (offset >= 0) entries.push(entry);
  };
  try {
    const files = await openSegments(deps.disk, directory, await selectSegments(deps, directory, index));
    const { error } = await new RecordReader(files, deps.clock).readAll(visit).finally(() => closeAll(files));
    if (error !== undefined && error.code !== 'wal/unexpected-eof') throw error;
    return { entries };
  } catch (error) {
    if (findDamage(error) === undefined && !hasCode(error, 'disk/not-found')) throw error;
    return { entries, damage: messageOf(error) };
  }
}

/** @internal */
export function recordOf(view: RecordView): WalRecord | undefined {
  switch (view.type) {
    case RecordType.metadata:
      return { kind: 'metadata', metadata: decodeWalMetadata(dataOf(view)) };
    case RecordType.entry:
      return { kind: 'entry', entry: decodeEntry(view.bytes, view.start, view.end) };
    case RecordType.state:
      return { kind: 'state', state: decodeHardState(dataOf(view)) };
    case RecordType.snapshot:
      return { kind: 'snapshot', snapshot: decodeWalSnapshot(dataOf(view)) };
    default:
      return undefined;
  }
}

/**
 * Checks the frames and checksums, that the log contains the snapshot, and that the records after it are consistent.
 * @returns the last hard state.
 * @throws WalError
 */
export async function verifyWal(deps: ReadDeps, directory: string, snapshot: WalSnapshot): Promise<HardState> {
  const { hardState } = await readWal(deps, directory, snapshot);
  return hardState;
}

/**
 * Returns the snapshot records of the whole log that the commit index of the last hard state covers, in log order. When
 * a snapshot file has no such record, the member stopped while it was saving that snapshot.
 * @throws WalError
 */
export async function validSnapshotEntries(deps: ReadDeps, directory: string): Promise<WalSnapshot[]> {
  const { snapshots } = await lastSnapshotEntries(deps, directory, Number.POSITIVE_INFINITY);
  return snapshots;
}

/**
 * Does the same as {@link validSnapshotEntries} for the last segments of the log. `isWhole` tells whether it has no
 * others.
 */
export async function lastSnapshotEntries(
  deps: ReadDeps,
  directory: string,
  segmentsMax: number,
): Promise<{ snapshots: WalSnapshot[]; isWhole: boolean }> {
  const segments = await listSegments(deps, directory);
  const last = segments.slice(-segmentsMax);
  const files = await openSegments(deps.disk, directory, last);
  try {
    const snapshots: WalSnapshot[] = [];
    let state = emptyHardState;
    const visit = (view: RecordView): void => {
      if (view.type === RecordType.snapshot) snapshots.push(decodeWalSnapshot(dataOf(view)));
      else if (view.type === RecordType.state) state = decodeHardState(dataOf(view));
    };
    throwIfDamaged(await new RecordReader(files, deps.clock).borrowAll(visit));
    const valid = snapshots.filter(({ index }) => index <= state.commit);
    return { snapshots: valid, isWhole: last.length === segments.length };
  } finally {
    await closeAll(files);
  }
}

/**
 * Cuts off a torn record at the end of the last segment, which a crash can leave, and keeps a copy of the damaged file
 * as `NAME.broken` if the disk has room for it.
 * @returns false when the segment has other damage, which cutting does not repair.
 */
export async function repairWal(deps: ReadDeps, directory: string): Promise<boolean> {
  const last = (await listSegments(deps, directory)).slice(-1);
  const [file] = await openSegments(deps.disk, directory, last, { write: true });
  assert(file !== undefined, 'one segment opened');
  try {
    deps.logger.info('repairing', { path: file.path });
    const { error, position } = await new RecordReader([file], deps.clock).readAll(() => {});
    if (error === undefined) return true;
    if (error.code !== 'wal/unexpected-eof') {
      deps.logger.warn('failed to repair', { path: file.path, error: error.message });
      return false;
    }
    await keepCopy(deps, file.path, file.size());
    await deps.disk.syncDirectory(directory);
    await file.truncate(position);
    await file.sync();
    deps.logger.info('repaired', { path: file.path, position });
    return true;
  } finally {
    await file.close();
  }
}

/** No start needs the copy, so it must neither stop a start nor take the space that the member needs. */
async function keepCopy({ disk, logger }: ReadDeps, path: string, sizeBytes: number): Promise<void> {
  const copy = `${path}.broken`;
  const space = await disk.space?.(path);
  try {
    if (space === undefined || sizeBytes <= copyShareMax * space.availableBytes)
      return await copyFile(disk, path, copy);
  } catch (error) {
    if (!hasCode(error, 'disk/no-space')) throw error;
    await disk.removeAll(copy);
  }
  logger.warn('the disk has no room for a copy of the segment with the torn record', { path });
  // An empty file takes no block, and still tells `quorate recover` that the log was cut.
  await disk.open(copy, { write: true, create: true }).then(
    (file) => file.close(),
    (error: unknown) => {
      if (!hasCode(error, 'disk/no-space')) throw error;
    },
  );
}

function throwIfDamaged({ error }: ReadEnd): void {
  if (error !== undefined && error.code !== 'wal/unexpected-eof') throw error;
}
