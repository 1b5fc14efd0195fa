import { type Clock, CodedError, type Damage, type Disk, findDamage, hasCode, type Logger } from '@quorate/base';
import { checksumPathOf, readSavedIndex } from '@quorate/bbolt';
import { LogStatusFile } from '@quorate/replica/core';
import {
  type BackendView,
  type DataDirectoryLayout,
  findUnfinishedRestore,
  hasMemberData,
  inspectDatabase,
  readInstanceRecord,
  scanWal,
  segmentName,
} from '@quorate/storage';
import { checkDatabase, lostFilesError, staleLogError } from './damage-errors.ts';
import { type Join, type Progress, RecoveryFile, type RecoveryRecord } from './recovery-file.ts';
import { RepairHistory } from './repair-history.ts';
import { TolerantDisk } from './tolerant-disk.ts';

export interface InspectionDeps {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Throws if a newer release has written the database. Such a database is not damaged. */
  readonly checkDatabaseVersion?: ((content: BackendView) => void) | undefined;
}

/** What a data directory contains. `join` is there from a recovery until the member has joined. */
export type DirectoryState =
  | { readonly kind: 'empty'; readonly join?: Join | undefined }
  /** A program is changing the directory, or was interrupted. No member starts on it. */
  | {
      readonly kind: 'incomplete';
      readonly program: 'restore' | 'autopilot' | 'recover';
      readonly error: CodedError;
      readonly progress?: Progress;
    }
  /** Without `error`, only the autopilot has marked the files. */
  | { readonly kind: 'damaged'; readonly damage: Damage; readonly error?: CodedError; readonly hasLog: boolean }
  /** A restore has written the files, and no leader has added to them. */
  | { readonly kind: 'restored' }
  /** The member was made the only one of its cluster, and no other member has joined since. */
  | { readonly kind: 'forced' }
  | { readonly kind: 'complete'; readonly join?: Join | undefined };

/** Tells whether a member can try to start with the log in the directory. */
export const hasLog = (state: DirectoryState): boolean =>
  state.kind === 'damaged' ? state.hasLog : state.kind !== 'empty' && state.kind !== 'incomplete';

/** A crash during the first start can leave a database of up to this size half written. */
const newDatabaseBytes = 16 * 1024;
/** The entries with which a new or a restored cluster begins have this term. No leader has it. */
export const bootstrapTerm = 1;

/**
 * Finds out what a data directory contains. It takes no lock, changes nothing, and reads only a few blocks. Damage
 * deeper in the files shows when a member opens them, or in `readContents`.
 */
export async function inspectDirectory(deps: InspectionDeps, layout: DataDirectoryLayout): Promise<DirectoryState> {
  const { disk } = deps;
  const recovery = await new RecoveryFile(disk, layout).load();
  if (recovery !== undefined && recovery.kind !== 'joining') return interruptedState(layout, recovery);
  const restoreError = await findUnfinishedRestore(deps, layout);
  if (restoreError !== undefined) return { kind: 'incomplete', program: 'restore', error: restoreError };
  const repairs = await new RepairHistory(deps, layout).load();
  const hasLog = await hasMemberData(deps, layout);
  const error = hasLog
    ? await findStaleLog(disk, layout)
    : ((await findDatabaseWithoutLog(deps, layout)) ?? (await findLostFiles(disk, layout)));
  const damage = repairs.damage ?? findDamage(error);
  if (damage !== undefined) return { kind: 'damaged', damage, hasLog, ...(error && { error }) };
  if (!hasLog) return { kind: 'empty', join: recovery };
  const record = await readInstanceRecord(disk, layout);
  // A founder with a small --snapshot-count has such a log too. A record with an id may be left from the data before.
  const isFounding = record?.instance.origin === 'founded' && record.instance.id === undefined;
  if (!isFounding && recovery === undefined && (await endsWithRestore(deps, layout))) return { kind: 'restored' };
  const isForced = record?.instance.origin === 'forced' && record.confirmedIds.length === 0 && recovery === undefined;
  return isForced ? { kind: 'forced' } : { kind: 'complete', join: recovery };
}

function interruptedState(
  { root }: DataDirectoryLayout,
  record: Exclude<RecoveryRecord, { kind: 'joining' }>,
): DirectoryState {
  const incomplete = (program: 'autopilot' | 'recover', text: string) =>
    ({ kind: 'incomplete', program, error: new CodedError('datadir/unfinished-recovery', text) }) as const;
  const state = incomplete(
    'recover',
    `a recovery of ${root} is running or was interrupted: run \`quorate recover\` again`,
  );
  if (record.kind === 'unreadable') return state;
  const { work } = record;
  if (work.kind !== 'replace') return { ...state, progress: { ...record, work } };
  return incomplete('autopilot', `a repair of ${root} was interrupted: add --autopilot, or run \`quorate recover\``);
}

async function findStaleLog(disk: Disk, layout: DataDirectoryLayout): Promise<CodedError | undefined> {
  const { kind } = await new LogStatusFile(disk, layout).load();
  return kind === 'stale' ? staleLogError('an earlier start has found that the log is too short.') : undefined;
}

/**
 * A member creates the checksum file after its database and its log, so the file proves that both have existed. If an
 * empty database is there, the file counts only if it records an applied entry.
 */
async function findLostFiles(disk: Disk, { database }: DataDirectoryLayout): Promise<CodedError | undefined> {
  const path = checksumPathOf(database);
  const isLost = (await disk.exists(database)) ? (await readSavedIndex(disk, database)) > 0 : await disk.exists(path);
  return isLost ? lostFilesError(path) : undefined;
}

async function findDatabaseWithoutLog(
  deps: InspectionDeps,
  { database: path }: DataDirectoryLayout,
): Promise<CodedError | undefined> {
  if (!(await deps.disk.exists(path))) return undefined;
  const file = await deps.disk.open(path);
  const isSmall = file.size() <= newDatabaseBytes;
  await file.close();
  let index = 0;
  try {
    index = (await inspectDatabase(deps, path, deps.checkDatabaseVersion, 0)).consistentIndex;
    checkDatabase(path, index, 0, 0);
    return undefined;
  } catch (error) {
    // The start waits for the lock of the database, and checks it again.
    if (hasCode(error, 'bbolt/timeout')) return undefined;
    if (!(error instanceof CodedError) || findDamage(error) === undefined) throw error;
    return isSmall && index === 0 ? undefined : error;
  }
}

/** etcdutl restores too, so only the log tells: it has the first entries of a cluster, their snapshot, and no more. */
async function endsWithRestore(deps: InspectionDeps, { wal }: DataDirectoryLayout): Promise<boolean> {
  const segments = (await deps.disk.list(wal)).filter((name) => name.endsWith('.wal'));
  if (segments[0] !== segmentName(0, 0)) return false;
  const hasGrown = new Error('the log has grown');
  let snapshotIndex = 0;
  let lastIndex = 0;
  try {
    // Damage can hide the entries of a leader, so the search continues after it.
    await scanWal({ ...deps, disk: new TolerantDisk(deps.disk) }, wal, (record) => {
      if (record.kind !== 'entry' && record.kind !== 'snapshot') return;
      const { index, term } = record.kind === 'entry' ? record.entry : record.snapshot;
      if (term > bootstrapTerm) throw hasGrown;
      if (record.kind === 'entry') lastIndex = index;
      else snapshotIndex = index;
    });
  } catch (error) {
    if (error === hasGrown) return false;
    // The start reports the damage.
    if (findDamage(error) === undefined) throw error;
  }
  return snapshotIndex > 0 && lastIndex <= snapshotIndex;
}
